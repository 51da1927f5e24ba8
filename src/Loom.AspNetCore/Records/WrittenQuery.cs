using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.AspNetCore.Records;

/// <summary>A query that a person has written for <c>loom map find</c> or the dashboard, with the map as it is stored.</summary>
/// <remarks>
/// It runs as a query of the application does, with the stored shape in place of a class. So it cannot run upgrade functions,
/// initializers or converters. It compares what each record stores, and leaves out a record that stores too little.
/// </remarks>
internal sealed class WrittenQuery : IQueriedMap
{
    private const int MaxDepth = 100;
    private const int MaxNamedRecords = 5;
    private const int MaxCountedRecords = 1000;

    private readonly MapState state;

    // A query may meet a record in several passes.
    private readonly HashSet<string> leftOut = [];

    /// <param name="state">The map, at the revision to read.</param>
    /// <param name="filter">The condition, or a blank text for all records.</param>
    /// <param name="order">The sort, or a blank text for the order of the keys.</param>
    /// <exception cref="QueryTextException">One of the texts is malformed, or does not fit the map.</exception>
    public WrittenQuery(MapState state, string? filter, string? order)
    {
        this.state = state;
        MapShape? shape = MapShape.Read(state.Shape.Span);

        // During a deployment two indexes may have one name. The one that is built is of more use.
        StoredIndex[] indexes =
        [
            .. state
                .Indexes.OrderByDescending(index => index.IsBuilt)
                .DistinctBy(index => index.Name)
                .Take(MapIndexes.MaxIndexes),
        ];
        ShapePlaces places = new(shape, indexes);
        KeyParts = places.KeyParts;
        Indexes = IndexesOf(KeyText.Of(state.Keys.Name), Math.Max(1, shape?.WrittenVersion ?? 1), indexes);
        Query = Translate(new QueryBinder(places), filter, order);
    }

    public StoreQuery Query { get; }

    public MapIndexes Indexes { get; }

    public Term[] KeyParts { get; }

    /// <summary>Says that the application may see other values than the query has compared, or is null.</summary>
    public string? VersionNote =>
        Indexes.Version > 1 && Query.Terms.Any(term => term.Has(one => one.Kind == TermKind.Record))
            ? $"The map has version {Indexes.Version}. Any record of an older version is compared as it is stored, without the application's upgrade."
            : null;

    /// <summary>Says which records the runs so far have left out and what to do, or is null if there are none.</summary>
    public string? LeftOut =>
        leftOut.Count == 0
            ? null
            : $"{(leftOut.Count == MaxCountedRecords ? "At least " : "")}{leftOut.Count} records are left out, such as {string.Join(" and ", leftOut.Take(MaxNamedRecords))}. Each lacks a member whose default only the application knows, or stores another type than the query needs";

    /// <summary>Starts a run at the revision of the map's state.</summary>
    public QueryRun Start(ILoomStore store) =>
        new(new QuerySource(Writer.Of(store), this) { At = state.Revision }) { IsTrial = true };

    public ReadOnlyMemory<byte>? AsRead(KeyValue record)
    {
        ReadOnlyMemory<byte> id = state.Keys.IdOf(record.Key);
        ReadOnlyMemory<byte> json = RecordVersion.Split(record.Value).Value;
        if (CanEvaluate(id, json))
        {
            return json;
        }

        if (leftOut.Count < MaxCountedRecords)
        {
            leftOut.Add(RecordKeyText.Show(id.Span));
        }

        return null;
    }

    private static MapIndexes IndexesOf(string name, int version, StoredIndex[] stored)
    {
        MapIndexes map = new(name, TimeSpan.Zero, static id => id)
        {
            Shape = new(name, static () => throw new UnreachableException(), isEnabled: false),
            Version = version,
        };
        foreach (StoredIndex index in stored)
        {
            // This query asks for the stored values, and so needs no proof that upgrades keep them.
            IndexLayout layout = IndexLayout.Of(index.Definition);
            layout.IsVerified = true;
            map.Add(layout);
        }

        return map;
    }

    private static StoreQuery Translate(QueryBinder binder, string? filter, string? order)
    {
        StoreQuery query = new(
            string.IsNullOrWhiteSpace(filter) ? null : binder.ConditionOf(QueryParser.ParseFilter(filter)),
            string.IsNullOrWhiteSpace(order) ? RowOrder.OfKeys : binder.OrderOf(QueryParser.ParseOrder(order))
        );
        if (query.Order.Keys.Length > ScanRequest.MaxColumns || query.Terms.Any(term => DepthOf(term) > MaxDepth))
        {
            throw new QueryTextException("the query is too complex", "use several queries");
        }

        return query.Filter == Term.True ? query with { Filter = null } : query;
    }

    private static int DepthOf(Term term) => 1 + term.Operands.Select(DepthOf).DefaultIfEmpty().Max();

    private bool CanEvaluate(ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> json)
    {
        try
        {
            Evaluator evaluator = new();
            evaluator.Load(id, json);
            if (Query.Filter is null || evaluator.Holds(Query.Filter))
            {
                Array.ForEach(Query.Order.Keys, key => evaluator.Evaluate(key.Term));
            }

            return !evaluator.NeedsApplication;
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            return false;
        }
    }
}
