using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Gives stored records to the <see cref="QueryScan"/> of a caller, as the application would read them.</summary>
/// <remarks>
/// The stored bytes are enough for nearly all records. The others have an older version, lack a member that an initializer
/// supplies, or have a former type in it. Those are deserialized and serialized again, and the query runs on the result.
/// </remarks>
internal sealed class RecordFeed
{
    private readonly IQueriedMap map;
    private readonly StoreQuery query;
    private bool? readsObjects;

    /// <param name="map">The map.</param>
    /// <param name="query">The query.</param>
    public RecordFeed(IQueriedMap map, StoreQuery query)
    {
        this.map = map;
        Evaluator = new() { Checks = query.Checks is { Count: > 0 } checks ? checks : null };
        this.query = query;
    }

    public Evaluator Evaluator { get; }

    /// <summary>Whether each record needs the application's code, so that the store cannot evaluate it.</summary>
    public bool NeedsAllRecords => ReadsObjects || Evaluator.Checks is not null;

    // This is decided at its first use, when the query has checked the map's shape.
    private bool ReadsObjects =>
        readsObjects ??=
            (!map.Indexes.Shape.Defaults.IsEmpty || map.Indexes.Added.Any(index => index.Mismatch is not null))
            && query.Terms.Any(term => term.Has(one => one.Name is { } name && IsReadDifferently(name)));

    /// <param name="scan">The scan, which must use <see cref="Evaluator"/>.</param>
    /// <param name="record">The record.</param>
    /// <param name="index">The index that has led to it, or null.</param>
    /// <exception cref="LoomException">IndexNotBuilt, if an upgrade changes the indexed value, so that the index may lack
    /// other records. The errors of <see cref="IQueriedMap.AsRead"/>.</exception>
    public void Add(QueryScan scan, KeyValue record, IndexLayout? index = null)
    {
        ReadOnlyMemory<byte> id = map.Indexes.Keys.IdOf(record.Key);
        (int version, ReadOnlyMemory<byte> json) = RecordVersion.Split(record.Value);
        if (version < map.Indexes.Version)
        {
            index?.RequireSameValues(record);
        }

        bool? matches = version == map.Indexes.Version && !ReadsObjects ? TryEvaluate(scan, id, json) : null;
        if (!(matches ?? EvaluateAsRead(scan, id, record)))
        {
            return;
        }

        if (scan.HasFailed)
        {
            throw QueryErrors.Failed(scan.Failure, record);
        }

        if (scan.Offer(id.Span))
        {
            bool needsRecord = scan.Failure != ArithmeticFailure.None || (matches is null && query.Columns is not []);
            Scalar[]? columns = needsRecord || scan.KeepsOnlyPlaces ? null : RowColumns.Of(query.Columns, Evaluator);
            scan.Keep(
                id.Span,
                columns,
                columns is null ? record : null,
                new(record.Key.Length + record.Value.Length, record.ModRevision.Number)
            );
        }
    }

    /// <summary>Gives its content to a row that had only its place.</summary>
    public void Fill(Row row, KeyValue record)
    {
        (int version, ReadOnlyMemory<byte> json) = RecordVersion.Split(record.Value);
        if (query.Columns is not null && version == map.Indexes.Version)
        {
            Evaluator.Load(row.Place.Id, json);
            row.Columns = RowColumns.Of(query.Columns, Evaluator);
        }

        row.Record = row.Columns is null ? record : null;
    }

    /// <summary>
    /// Returns whether a term would get another value from a member than the application does. Either the map's shape has another
    /// default for it, or the check of an index has found that a constructor or a setter changes it.
    /// </summary>
    private bool IsReadDifferently(string member) =>
        map.Indexes.Shape.Defaults.Differs(member)
        || map.Indexes.Added.Any(index => index.Mismatch is not null && index.Reads(member));

    private bool? TryEvaluate(QueryScan scan, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> json)
    {
        try
        {
            Evaluator.Load(id, json);
            bool matches = scan.Evaluate();
            return Evaluator.NeedsApplication ? null : matches;
        }
        catch (Exception misfit) when (misfit is not OutOfMemoryException)
        {
            // A check runs the application's converters and getters, which may throw anything.
            Values.ReadMembers.Clear();
            return null;
        }
    }

    private bool EvaluateAsRead(QueryScan scan, ReadOnlyMemory<byte> id, KeyValue record)
    {
        if (map.AsRead(record) is not { } json)
        {
            return false;
        }

        Evaluator.Load(id, json);
        try
        {
            return scan.Evaluate();
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            throw QueryErrors.OtherValue(KeyText.Of(record.Key), misfit);
        }
    }
}
