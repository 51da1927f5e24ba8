using System.Runtime.ExceptionServices;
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
        try
        {
            items.Sort(
                (left, right) =>
                {
                    meter.Tick();
                    return Compare(left.Keys, right.Keys, ascends) is not 0 and int order
                        ? order
                        : left.Arrival.CompareTo(right.Arrival);
                }
            );
        }
        catch (InvalidOperationException wrapper) when (wrapper.InnerException is { } cause)
        {
            ExceptionDispatchInfo.Throw(cause);
        }
    }

    public IEnumerable<bool> Rows(PlanRun run)
    {
        long wanted = Wanted?.Invoke(run) ?? long.MaxValue;
        using Holding memory = new(run.Meter);
        using IEnumerator<bool> input = Input(run).GetEnumerator();
        List<SortItem> items = [];
        object?[]? worst = null;
        for (long arrival = 0; ; arrival++)
        {
            object?[]? keys = wanted > 0 && input.MoveNext() ? run.Evaluate(Keys) : null;
            SortItem? next =
                keys is null || (!IsPresorted && IsNoBetter(keys, worst)) ? null : new(keys, arrival, run.Save(Slots));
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

    private static int Compare(object?[] left, object?[] right, bool[] ascends)
    {
        for (int i = 0; i < left.Length; i++)
        {
            if (Values.Compare(left[i], right[i]) is not 0 and int order)
            {
                return ascends[i] ? order : -order;
            }
        }

        return 0;
    }

    private bool IsNoBetter(object?[] keys, object?[]? worst) =>
        worst is not null && Compare(keys, worst, Ascends) >= 0;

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
