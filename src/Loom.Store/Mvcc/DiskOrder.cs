using System.Buffers;

namespace Loom.Store.Mvcc;

/// <summary>Sorts the places of many records into the order in which they were written, which is mostly that of the disk.</summary>
/// <remarks>It is a radix sort, because a sort that compares would take half as long as reading the records.</remarks>
internal static class DiskOrder
{
    private const int DigitBits = 11;

    public static void Sort(Span<RecordKey> places)
    {
        long least = long.MaxValue;
        long most = 0;
        int mostSub = 0;
        bool isSorted = true;
        for (int i = 0; i < places.Length; i++)
        {
            least = Math.Min(least, places[i].Main);
            most = Math.Max(most, places[i].Main);
            mostSub = Math.Max(mostSub, places[i].Sub);
            isSorted = isSorted && (i == 0 || places[i - 1].CompareTo(places[i]) < 0);
        }

        if (isSorted)
        {
            return;
        }

        RecordKey[] spare = ArrayPool<RecordKey>.Shared.Rent(places.Length);
        Span<RecordKey> from = places;
        Span<RecordKey> to = spare.AsSpan(0, places.Length);
        int subBits = int.Log2(mostSub) + 1;
        int bits = subBits + (int)long.Log2(most - least) + 1;
        for (int shift = 0; shift < bits; shift += DigitBits)
        {
            Distribute(from, to, new(least, subBits, shift));
            Span<RecordKey> free = from;
            from = to;
            to = free;
        }

        from.CopyTo(places);
        ArrayPool<RecordKey>.Shared.Return(spare);
    }

    private static void Distribute(ReadOnlySpan<RecordKey> from, Span<RecordKey> to, Digit digit)
    {
        Span<int> starts = stackalloc int[(1 << DigitBits) + 1];
        starts.Clear();
        foreach (RecordKey place in from)
        {
            starts[digit.Of(place) + 1]++;
        }

        for (int i = 1; i < starts.Length; i++)
        {
            starts[i] += starts[i - 1];
        }

        foreach (RecordKey place in from)
        {
            to[starts[digit.Of(place)]++] = place;
        }
    }

    /// <summary>Some bits of the number that has a place's distance from the first revision, and below that its sub revision.</summary>
    private readonly record struct Digit(long Least, int SubBits, int Shift)
    {
        public int Of(RecordKey place) =>
            (int)(((((place.Main - Least) << SubBits) | (uint)place.Sub) >>> Shift) & ((1 << DigitBits) - 1));
    }
}
