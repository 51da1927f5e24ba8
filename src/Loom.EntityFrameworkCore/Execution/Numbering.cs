using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Computes ROW_NUMBER, with which EF Core takes the first children of each parent.</summary>
/// <param name="Partitions">The values by which rows are counted apart.</param>
/// <param name="Keys">The values that give their order.</param>
/// <param name="Ascends">The direction of each key.</param>
/// <param name="Slot">The slot for the number.</param>
internal sealed record Numbering(Eval[] Partitions, Eval[] Keys, bool[] Ascends, int Slot)
{
    /// <summary>Returns the rows of the input in their order, each with its number.</summary>
    /// <param name="run">The run.</param>
    /// <param name="input">The rows.</param>
    /// <param name="slots">Their slots, which include <see cref="Slot"/>.</param>
    public IEnumerable<bool> Rows(PlanRun run, Cursor input, int[] slots)
    {
        using Holding memory = new(run.Meter);
        List<object?[]> all = [];
        Dictionary<object, List<SortItem>> partitions = new(ValueEquality.Instance);
        foreach (bool _ in input(run))
        {
            object?[] key = run.Evaluate(Partitions);
            if (!partitions.TryGetValue(key, out List<SortItem>? items))
            {
                memory.Add(128 + Values.Weigh(key));
                partitions[key] = items = [];
            }

            items.Add(new(run.Evaluate(Keys), all.Count, run.Save(slots)));
            all.Add(items[^1].Saved);
            memory.Add(32 + items[^1].Bytes);
        }

        int place = Array.IndexOf(slots, Slot);
        foreach (List<SortItem> items in partitions.Values)
        {
            Sorting.Sort(items, Ascends, run.Meter);
            for (int i = 0; i < items.Count; i++)
            {
                items[i].Saved[place] = i + 1L;
            }
        }

        foreach (object?[] saved in all)
        {
            run.Restore(slots, saved);
            yield return true;
        }
    }
}
