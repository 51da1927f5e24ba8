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
        SavedRows all = new(run, slots, memory);
        SortKeys keys = new([true, .. Ascends], memory);
        Dictionary<object, object> partitions = new(ValueEquality.Instance);
        foreach (bool _ in input(run))
        {
            object?[] values = run.Evaluate(Partitions);
            if (!partitions.TryGetValue(values, out object? partition))
            {
                memory.Add(64 + Values.Weigh(values));
                partitions[values] = partition = partitions.Count;
            }

            keys.Add([partition, .. run.Evaluate(Keys)]);
            all.Add();
        }

        long[] counts = new long[partitions.Count];
        long[] numbers = new long[all.Count];
        foreach (int row in keys.Sort(run.Meter))
        {
            numbers[row] = ++counts[(int)keys[row, 0]!];
        }

        for (int row = 0; row < all.Count; row++)
        {
            all.Restore(row);
            run.Slots[Slot] = numbers[row];
            yield return true;
        }
    }
}
