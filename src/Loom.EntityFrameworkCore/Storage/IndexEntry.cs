using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>A row with its position in a key or an index.</summary>
internal readonly record struct IndexEntry(ReadOnlyMemory<byte> Position, TableRow Row)
{
    public static Comparer<IndexEntry> Order { get; } =
        Comparer<IndexEntry>.Create(static (left, right) => left.Position.Span.SequenceCompareTo(right.Position.Span));

    /// <summary>Returns the entries of a sorted list that lie in a range.</summary>
    public static IEnumerable<IndexEntry> Within(
        IReadOnlyList<IndexEntry> sorted,
        PositionRange range,
        bool isDescending
    )
    {
        int start = CountBefore(sorted, range.Start);
        int count = CountBefore(sorted, range.End) - start;
        for (int i = 0; i < count; i++)
        {
            yield return sorted[start + (isDescending ? count - 1 - i : i)];
        }
    }

    private static int CountBefore(IReadOnlyList<IndexEntry> sorted, ReadOnlySpan<byte> position)
    {
        int low = 0;
        int high = sorted.Count;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            if (sorted[middle].Position.Span.SequenceCompareTo(position) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
