using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>What a query reads: a range of the records of a map, or of the entries of one of its indexes.</summary>
/// <param name="Writer">Where a delete of these records goes.</param>
/// <param name="Map">The map.</param>
/// <param name="Index">The index, or null for the order of the keys.</param>
internal sealed record Selection<TKey, TValue>(Writer Writer, MapLayout<TKey, TValue> Map, IndexLayout? Index)
{
    public Reader Reader { get; init; } = new(Writer.Store);

    public string Prefix => Index is null ? Map.RecordPrefix : $"{Map.Name}/i/{Index.Id}/";

    public RangeSource Source => Index is null ? RangeSource.Keys : RangeSource.Index;

    public KeyRange Range { get; init; }

    public bool IsDescending { get; init; }

    /// <summary>The predicate that a record must pass, or null if all records of the range count.</summary>
    public Func<TValue, bool>? Filter { get; init; }

    public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The revision to read. The default reads the newest one that <see cref="Consistency"/> allows.</summary>
    public Revision At { get; init; }

    /// <summary>
    /// The consistency for the query's first page, which decides the revision of all pages. Under a read lease, a read
    /// waits only for writes to its own keys (rule G7), so a linearizable first page names all keys that later pages
    /// may read.
    /// </summary>
    public ReadConsistency FirstStepConsistency
    {
        get
        {
            if (At.Number > 0)
            {
                return ReadConsistency.AtLeast(At);
            }

            return Consistency.IsLinearizable ? Consistency with { Scope = Scope } : Consistency;
        }
    }

    /// <summary>
    /// All keys that the query may read. For an index they are all records, because a record may change while its
    /// entry stays the same.
    /// </summary>
    private KeyRange[] Scope => Index is null ? [Range] : [Map.Indexes.Keys.Records];

    /// <summary>Returns the range read for the first page of this query, which reads at most this many keys.</summary>
    public RangeQuery Query(int keys) =>
        new(Range)
        {
            Revision = At,
            Limit = keys,
            Source = Source,
            SortOrder = IsDescending ? SortOrder.Descend : SortOrder.None,
        };
}
