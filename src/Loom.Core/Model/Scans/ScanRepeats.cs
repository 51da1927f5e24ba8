namespace Loom.Core.Model;

/// <summary>Makes a query meet each record once, although an index of a list has an entry for each of its elements.</summary>
internal static class ScanRepeats
{
    /// <summary>
    /// Returns whether an entry is the lowest of its record in the ranges. That is computed from the record, so a scan needs
    /// no memory of the records that it has met.
    /// </summary>
    /// <param name="index">The index.</param>
    /// <param name="ranges">The ranges of the scan, which are sorted in either direction.</param>
    /// <param name="position">The position of the entry.</param>
    /// <param name="evaluator">Has the stored form of the entry's record.</param>
    public static bool IsFirstEntry(
        IndexDefinition index,
        ScanRange[] ranges,
        ReadOnlyMemory<byte> position,
        Evaluator evaluator
    )
    {
        (ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> id) = index.Split(position);
        ReadOnlySpan<byte> prefix = position.Span[..MapKeys.EntryPrefixLength(position.Span)];
        foreach (ReadOnlyMemory<byte> value in new SelectorRun(evaluator).ValuesOf(index.Selector))
        {
            if (
                value.Span.SequenceCompareTo(own.Span) < 0
                && Contain(ranges, [.. prefix, .. value.Span, 0, .. id.Span])
            )
            {
                return false;
            }
        }

        return true;
    }

    private static bool Contain(ScanRange[] ranges, ReadOnlySpan<byte> position)
    {
        bool isAscending = ranges[0].Start.AsSpan().SequenceCompareTo(ranges[^1].Start) <= 0;
        for (int low = 0, high = ranges.Length - 1; low <= high; )
        {
            int middle = (low + high) / 2;
            bool isBelow = position.SequenceCompareTo(ranges[middle].Start) < 0;
            if (!isBelow && position.SequenceCompareTo(ranges[middle].End) < 0)
            {
                return true;
            }

            if (isBelow == isAscending)
            {
                high = middle - 1;
            }
            else
            {
                low = middle + 1;
            }
        }

        return false;
    }
}
