using System.Runtime.ExceptionServices;
using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Sorts rows. Rows that tie keep their order.</summary>
/// <param name="Input">The rows.</param>
/// <param name="Slots">Their slots.</param>
/// <param name="Keys">The values to sort by.</param>
/// <param name="Ascends">The direction of each.</param>
internal sealed record Sorting(Cursor Input, int[] Slots, Eval[] Keys, bool[] Ascends)
{
    /// <summary>How many rows the caller reads at most, so that no others are kept. Null stands for all.</summary>
    public Func<PlanRun, long>? Wanted { get; init; }

    /// <summary>Whether an index gives the rows in the order of the first key, so that only its ties are sorted.</summary>
    public bool IsPresorted { get; init; }

    /// <summary>Sorts items by their keys, and lets the meter end a long sort.</summary>
    public static void Sort(List<SortItem> items, bool[] ascends, QueryMeter meter)
    {
        if (items.Count < 2)
        {
            return;
        }

        using Holding memory = new(meter);
        SortItem[] all = [.. items];
        Comparison<int>[] keys = [.. ascends.Select((_, key) => OrderOf(all, key, memory))];
        int[] order = [.. Enumerable.Range(0, all.Length)];
        try
        {
            order.AsSpan().Sort(CompareItems);
        }
        catch (InvalidOperationException wrapper) when (wrapper.InnerException is { } cause)
        {
            ExceptionDispatchInfo.Throw(cause);
        }

        for (int i = 0; i < order.Length; i++)
        {
            items[i] = all[order[i]];
        }

        int CompareItems(int left, int right)
        {
            meter.Tick();
            for (int i = 0; i < keys.Length; i++)
            {
                if (keys[i](left, right) is not 0 and int difference)
                {
                    return ascends[i] ? difference : -difference;
                }
            }

            return all[left].Arrival.CompareTo(all[right].Arrival);
        }
    }

    /// <summary>Whether a key may have another value each time, so that it must be computed only once for a row.</summary>
    public bool IsRandom { get; init; }

    public IEnumerable<bool> Rows(PlanRun run)
    {
        long wanted = Wanted?.Invoke(run) ?? long.MaxValue;
        using Holding memory = new(run.Meter);
        using IEnumerator<bool> input = Input(run).GetEnumerator();
        List<SortItem> items = [];
        object?[]? worst = null;
        for (long arrival = 0; ; arrival++)
        {
            bool hasRow = wanted > 0 && input.MoveNext();
            if (hasRow && worst is not null && !IsPresorted && !IsRandom && IsNoBetter(run, worst))
            {
                continue;
            }

            object?[]? keys = hasRow ? run.Evaluate(Keys) : null;
            SortItem? next = keys is null ? null : new(keys, arrival, run.Save(Slots));
            if (keys is null || (IsPresorted && items is [var tied, ..] && Values.Compare(keys[0], tied.Keys[0]) != 0))
            {
                KeepBest(items, wanted, memory, run.Meter);
                foreach (SortItem item in items)
                {
                    run.Restore(Slots, item.Saved);
                    yield return true;
                }

                if (next is null)
                {
                    yield break;
                }

                // The input goes on from the row that it has given last.
                run.Restore(Slots, next.Saved);
                items.Clear();
                memory.Dispose();
            }

            if (next is not null)
            {
                memory.Add(next.Bytes);
                items.Add(next);
            }

            if (items.Count / 2 > Math.Max(wanted, 32))
            {
                KeepBest(items, wanted, memory, run.Meter);
                worst = items[^1].Keys;
            }
        }
    }

    /// <summary>Returns the order of some items by one key. Many texts are replaced by their ranks, which compare faster.</summary>
    private static Comparison<int> OrderOf(SortItem[] items, int key, Holding memory)
    {
        const int ManyItems = 200;
        if (items.Length < ManyItems || !Array.TrueForAll(items, item => item.Keys[key] is null or string))
        {
            return (left, right) => Values.Compare(items[left].Keys[key], items[right].Keys[key]);
        }

        string[] texts = [.. items.Select(item => item.Keys[key]).OfType<string>().Distinct()];
        memory.Add(texts.Sum(text => 64L + (2 * text.Length)));
        byte[][] encoded = Array.ConvertAll(texts, text => TextOrder.Encode(Encoding.UTF8.GetBytes(text)));
        encoded.AsSpan().Sort(texts.AsSpan(), static (left, right) => left.AsSpan().SequenceCompareTo(right));
        Dictionary<string, int> rankOf = texts.Index().ToDictionary(one => one.Item, one => one.Index);
        int[] ranks = Array.ConvertAll(items, item => item.Keys[key] is string text ? rankOf[text] : -1);
        return (left, right) => ranks[left] - ranks[right];
    }

    /// <summary>Returns whether the present row sorts behind some keys. Mostly its first key decides that.</summary>
    private bool IsNoBetter(PlanRun run, object?[] worst)
    {
        for (int i = 0; i < Keys.Length; i++)
        {
            if (Values.Compare(Keys[i](run), worst[i]) is not 0 and int order)
            {
                return Ascends[i] == order > 0;
            }
        }

        return true;
    }

    private void KeepBest(List<SortItem> items, long wanted, Holding memory, QueryMeter meter)
    {
        Sort(items, Ascends, meter);
        while (items.Count > wanted)
        {
            memory.Remove(items[^1].Bytes);
            items.RemoveAt(items.Count - 1);
        }
    }
}

/// <summary>A row that waits to be sorted.</summary>
/// <param name="Keys">The values to sort by.</param>
/// <param name="Arrival">Its place in the input.</param>
/// <param name="Saved">Its slots.</param>
internal sealed record SortItem(object?[] Keys, long Arrival, object?[] Saved)
{
    public long Bytes { get; } = 64 + Values.Weigh(Keys) + Values.Weigh(Saved);
}
