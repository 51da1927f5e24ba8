using System.Runtime.ExceptionServices;
using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>The values by which some rows are sorted. The rows are numbered from 0.</summary>
/// <param name="ascends">The direction of each key.</param>
/// <param name="memory">Is charged for the values.</param>
internal sealed class SortKeys(bool[] ascends, Holding memory)
{
    /// <summary>From this number of rows on, texts are replaced by their ranks, which compare much faster.</summary>
    private const int ManyRows = 200;

    private readonly Segments<object?> values = new();

    public int Count { get; private set; }

    public object? this[int row, int key] => values[(row * ascends.Length) + key];

    public void Add(ReadOnlySpan<object?> keys)
    {
        long bytes = 16;
        foreach (object? key in keys)
        {
            values.Add(key);
            bytes += 16 + Values.Weigh(key);
        }

        Count++;
        memory.Add(bytes);
    }

    public object?[] Of(int row) => [.. ascends.Select((_, key) => this[row, key])];

    /// <summary>Returns the numbers of the rows in their order. Rows that tie keep theirs.</summary>
    public int[] Sort(QueryMeter meter)
    {
        int[] order = [.. Enumerable.Range(0, Count)];
        if (Count < 2)
        {
            return order;
        }

        int[]?[] ranks = [.. ascends.Select((_, key) => RanksOf(key, meter))];
        try
        {
            order.AsSpan().Sort(Compare);
        }
        catch (InvalidOperationException wrapper) when (wrapper.InnerException is { } cause)
        {
            ExceptionDispatchInfo.Throw(cause);
        }

        return order;

        int Compare(int left, int right)
        {
            meter.Tick();
            for (int key = 0; key < ranks.Length; key++)
            {
                int difference = ranks[key] is { } rank
                    ? rank[left] - rank[right]
                    : Values.Compare(this[left, key], this[right, key]);
                if (difference != 0)
                {
                    return ascends[key] ? difference : -difference;
                }
            }

            return left - right;
        }
    }

    /// <summary>Returns the rank of each row's text, or null if the key is no text.</summary>
    private int[]? RanksOf(int key, QueryMeter meter)
    {
        if (Count < ManyRows || !Enumerable.Range(0, Count).All(row => this[row, key] is null or string))
        {
            return null;
        }

        using Holding encodings = new(meter);
        Dictionary<string, int> numbers = [];
        List<(byte[] Encoded, int Number)> texts = [];
        int[] ranks = new int[Count];
        for (int row = 0; row < Count; row++)
        {
            meter.Tick();
            if (this[row, key] is string text && !numbers.TryGetValue(text, out ranks[row]))
            {
                numbers[text] = ranks[row] = texts.Count + 1;
                texts.Add((TextOrder.Encode(Encoding.UTF8.GetBytes(text)), ranks[row]));
                encodings.Add(96 + texts[^1].Encoded.Length);
            }
        }

        // Null keeps the number 0, and so the first rank.
        texts.Sort(static (left, right) => left.Encoded.AsSpan().SequenceCompareTo(right.Encoded));
        int[] rankOf = new int[texts.Count + 1];
        for (int i = 0; i < texts.Count; i++)
        {
            rankOf[texts[i].Number] = i + 1;
        }

        return Array.ConvertAll(ranks, number => rankOf[number]);
    }
}
