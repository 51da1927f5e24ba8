using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>One way to find all records that may match a query: ranges of the map's keys, or of one index.</summary>
/// <remarks>A plan only narrows what is read. The whole filter is still evaluated on each record (rule X7).</remarks>
/// <param name="Index">The index, or null for the keys.</param>
/// <param name="Ranges">At least one range, in the order in which they are read.</param>
/// <param name="Served">The conditions of the query that have narrowed the ranges.</param>
internal sealed record QueryPlan(IndexLayout? Index, ScanRange[] Ranges, IReadOnlySet<Term> Served)
{
    public bool IsDescending { get; init; }

    /// <inheritdoc cref="ScanRequest.SortedKeys"/>
    public int SortedKeys { get; init; }

    /// <summary>How records that tie in the <see cref="SortedKeys"/> are sorted in the other direction, or null if they are not.</summary>
    public TieOrder? Ties { get; init; }

    /// <summary>
    /// For <see cref="Ties"/>, the place behind which the query starts: its value in each part that is a sort key,
    /// and then its id. It is null without such a place.
    /// </summary>
    public byte[]?[]? Cursor { get; init; }

    /// <inheritdoc cref="ScanRequest.HasRepeats"/>
    public bool HasRepeats { get; init; }

    /// <summary>Whether the ranges hold each matching record once and nothing else, so that their size is the count.</summary>
    public bool IsExact { get; init; }

    /// <summary>Whether the ranges are made from all conditions, so that nearly each record in them matches.</summary>
    public bool ServesAll { get; init; }

    /// <summary>Whether each record in the ranges matches. A bound such as that of <c>StartsWith</c> also lets others in.</summary>
    public bool HasOnlyMatches { get; init; }

    /// <summary>Whether each range has about one record, because it is a whole key, or a value of a unique index.</summary>
    public bool IsUnique { get; init; }

    public RangeSource Source => Index is null ? RangeSource.Keys : RangeSource.Index;

    /// <summary>The one range that covers all.</summary>
    public KeyRange Hull => IsDescending ? new(Ranges[^1].Start, Ranges[0].End) : new(Ranges[0].Start, Ranges[^1].End);

    /// <summary>The number of sort keys that the plan serves if it turns around in its ties.</summary>
    private int KeysInAnyDirection => Ties?.Deepest.SortedKeys ?? SortedKeys;

    /// <summary>Returns whether all records arrive in the very order of the results.</summary>
    public bool ArrivesIn(RowOrder order) => Ranges.Length == 1 && SortedKeys > order.Keys.Length;

    /// <summary>Returns the read of one of the ranges.</summary>
    public RangeQuery ReadOf(KeyRange range, Revision at) =>
        new(range)
        {
            Source = Source,
            Revision = at,
            SortOrder = IsDescending ? SortOrder.Descend : SortOrder.None,
        };

    /// <summary>Returns whether this plan serves all that another does, and so is no slower on any data.</summary>
    public bool Covers(QueryPlan other) =>
        Served.IsSupersetOf(other.Served)
        && SortedKeys >= other.SortedKeys
        && KeysInAnyDirection >= other.KeysInAnyDirection;
}
