using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Says how the keys or the index entries that tie in a range are sorted, if they are read from their other end.</summary>
/// <remarks>
/// Both ascend in all their parts and in the ids. So a descending sort meets its ties in the wrong order, and would have to
/// read all of them for its first row.
/// </remarks>
/// <param name="PartsStart">The number of bytes of a position before its first part.</param>
/// <param name="EqualParts">The number of leading parts in which the ties are equal.</param>
/// <param name="SortedParts">The number of leading parts that are then equal or sorted.</param>
/// <param name="SortedKeys">The <see cref="ScanRequest.SortedKeys"/> of the ties.</param>
internal sealed record TieOrder(int PartsStart, int EqualParts, int SortedParts, int SortedKeys)
{
    /// <summary>Whether the ids are sorted too, so that the ties are in the very order of the results.</summary>
    public bool SortsIds { get; init; }

    /// <summary>The order of the entries that tie in the <see cref="SortedKeys"/> too, or null.</summary>
    public TieOrder? Next { get; init; }

    public TieOrder Deepest => Next?.Deepest ?? this;

    /// <summary>Splits what a plan has left of a range into the ties of an entry, and the entries behind those.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="range">The range.</param>
    /// <param name="last">The position of the last entry that was read.</param>
    /// <returns>The plan that reads the ties from their other end, and the rest of the range. Each is null if it is empty.</returns>
    public (QueryPlan? Ties, ScanRange? Behind) Split(QueryPlan plan, ScanRange range, byte[] last)
    {
        byte[] next = [.. last, 0];
        int end = PartsStart;
        bool hasCursor = plan.Cursor is not null;
        for (int part = 0; part < EqualParts; part++)
        {
            ReadOnlySpan<byte> value = next.AsSpan(end, next.AsSpan(end).IndexOf((byte)0));
            hasCursor = hasCursor && (plan.Cursor![part] is not { } own || value.SequenceEqual(own));
            end += value.Length + 1;
        }

        ScanRange all = new(next[..(end - 1)], PartRanges.Behind(next[..(end - 1)]));
        ScanRange unread = plan.IsDescending ? range.Before(last).From(all.Start) : range.From(next).Before(all.End);
        if (hasCursor)
        {
            byte[] cursor = CursorAmong(all.Start, plan);
            unread = plan.IsDescending ? unread.From(cursor) : unread.Before(PartRanges.Behind(cursor));
        }

        QueryPlan ties = plan with
        {
            Ranges = [unread],
            IsDescending = !plan.IsDescending,
            SortedKeys = SortedKeys,
            Ties = Next,
        };
        ScanRange rest = plan.IsDescending ? range.Before(all.Start) : range.From(all.End);
        return (unread.Keys.IsEmpty() ? null : ties, rest.Keys.IsEmpty() ? null : rest);
    }

    /// <summary>Returns the leading parts of the position that the plan's cursor would have among the ties of some parts.</summary>
    private byte[] CursorAmong(byte[] equal, QueryPlan plan)
    {
        byte[] sorted = plan.Cursor![EqualParts..SortedParts].Aggregate(equal, static (x, y) => [.. x, 0, .. y!]);
        if (!SortsIds)
        {
            return sorted;
        }

        // A key is its own id. That of the cursor may lie in another range, and then says nothing about these ties.
        byte[] whole = plan.Index is null
            ? [.. equal[..PartsStart], .. plan.Cursor[^1]!]
            : [.. sorted, 0, .. plan.Cursor[^1]!];
        return whole.AsSpan().StartsWith([.. sorted, (byte)0]) ? whole : sorted;
    }
}
