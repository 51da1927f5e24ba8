using System.Collections.Immutable;
using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>An immutable set of keys, which finds those of a range without visiting the others.</summary>
internal sealed class SortedKeys
{
    private readonly ImmutableSortedSet<ReadOnlyMemory<byte>> keys;

    private SortedKeys(ImmutableSortedSet<ReadOnlyMemory<byte>> keys) => this.keys = keys;

    public static SortedKeys Empty { get; } = Of([]);

    public static SortedKeys Of(IEnumerable<ReadOnlyMemory<byte>> keys) =>
        new(keys.ToImmutableSortedSet(ByteOrder.Instance));

    public SortedKeys Add(ReadOnlyMemory<byte> key) => new(keys.Add(key));

    public SortedKeys Union(byte[][] others) => new(others.Aggregate(keys, static (set, key) => set.Add(key)));

    public SortedKeys Except(byte[][] others) => new(others.Aggregate(keys, static (set, key) => set.Remove(key)));

    /// <summary>Returns the number of keys in a range, in logarithmic time.</summary>
    public int CountIn(KeyRange range)
    {
        if (range.IsSingle)
        {
            return keys.Contains(range.Start) ? 1 : 0;
        }

        int end = range.IsOpenEnded() ? keys.Count : CountBefore(range.End);
        return Math.Max(0, end - CountBefore(range.Start));
    }

    public IEnumerable<ReadOnlyMemory<byte>> In(KeyRange range, bool isDescending = false)
    {
        int count = CountIn(range);
        int first = count == 0 ? 0 : CountBefore(range.Start);
        for (int i = 0; i < count; i++)
        {
            yield return keys[isDescending ? first + count - 1 - i : first + i];
        }
    }

    private int CountBefore(ReadOnlyMemory<byte> key)
    {
        int position = keys.IndexOf(key);
        return position < 0 ? ~position : position;
    }
}
