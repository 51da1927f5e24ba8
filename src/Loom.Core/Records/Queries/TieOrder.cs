using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Says how the entries that tie in a range of an index are sorted, if they are read from their other end.</summary>
/// <remarks>
/// An index ascends in all its parts and in the ids. So a descending sort meets its ties in the wrong order, and would have to
/// read all of them for its first row.
/// </remarks>
/// <param name="EqualParts">The number of leading parts in which the ties are equal.</param>
/// <param name="SortedParts">The number of leading parts that are then equal or sorted. The id counts as the last part.</param>
/// <param name="SortedKeys">The <see cref="ScanRequest.SortedKeys"/> of the ties.</param>
/// <param name="Next">The order of the entries that tie in those keys too, or null.</param>
internal sealed record TieOrder(int EqualParts, int SortedParts, int SortedKeys, TieOrder? Next)
{
    public TieOrder Deepest => Next?.Deepest ?? this;

    /// <summary>Finds how far a sort goes on in one direction, or returns null if it does not.</summary>
    /// <param name="order">The sort.</param>
    /// <param name="key">The number of sort keys that tie.</param>
    /// <param name="parts">The parts of the index.</param>
    /// <param name="equalParts">The number of parts that are equal then.</param>
    /// <param name="descends">The direction.</param>
    public static TieOrder? Of(RowOrder order, int key, Term[] parts, int equalParts, bool descends)
    {
        int part = equalParts;
        for (; key < order.Keys.Length; key++)
        {
            SortKey next = order.Keys[key];
            if (Array.IndexOf(parts, next.Term, 0, part) >= 0)
            {
                continue;
            }

            if (part == parts.Length || !parts[part].Equals(next.Term) || next.IsDescending != descends)
            {
                break;
            }

            part++;
        }

        return key == order.Keys.Length && part == parts.Length && order.IsIdDescending == descends
                ? new(equalParts, part + 1, key + 1, null)
            : part > equalParts ? new(equalParts, part, key, Of(order, key, parts, part, !descends))
            : null;
    }

    /// <summary>Splits what a plan has left of a range into the ties of an entry, and the entries behind those.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="range">The range.</param>
    /// <param name="last">The position of the last entry that was read.</param>
    /// <returns>The plan that reads the ties from their other end, and the rest of the range. Each is null if it is empty.</returns>
    public (QueryPlan? Ties, ScanRange? Behind) Split(QueryPlan plan, ScanRange range, byte[] last)
    {
        int end = MapKeys.EntryPrefixLength(last);
        bool hasCursor = plan.Cursor is not null;
        for (int part = 0; part < EqualParts; part++)
        {
            ReadOnlySpan<byte> value = last.AsSpan(end, last.AsSpan(end).IndexOf((byte)0));
            hasCursor = hasCursor && (plan.Cursor![part] is not { } own || value.SequenceEqual(own));
            end += value.Length + 1;
        }

        ScanRange all = new(last[..end], PartRanges.Behind(last[..(end - 1)]));
        ScanRange unread = plan.IsDescending
            ? range.Before(last).From(all.Start)
            : range.From([.. last, 0]).Before(all.End);
        if (hasCursor)
        {
            byte[] cursor =
            [
                .. all.Start,
                .. plan.Cursor![EqualParts..SortedParts].Aggregate(static (x, y) => [.. x!, 0, .. y!])!,
            ];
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
}
