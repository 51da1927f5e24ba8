using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Folds rows into groups. A group keeps its first row, from which all but the aggregates is computed.</summary>
/// <param name="Input">The rows.</param>
/// <param name="Slots">Their slots.</param>
/// <param name="Keys">The values to group by. Without any there is one group, even of no rows.</param>
/// <param name="Aggregates">What is computed for each group.</param>
internal sealed record Grouping(Cursor Input, int[] Slots, Eval[] Keys, Aggregate[] Aggregates)
{
    public IEnumerable<bool> Rows(PlanRun run)
    {
        using Holding memory = new(run.Meter);
        OrderedDictionary<object, (object?[] First, Total[] Totals)> groups = new(ValueEquality.Instance);
        object?[] key = new object?[Keys.Length];
        foreach (bool _ in Input(run))
        {
            run.RowsUsed++;
            run.Evaluate(Keys, key);
            if (!groups.TryGetValue(key, out (object?[] First, Total[] Totals) group))
            {
                groups[key.Clone()] = group = (run.Save(Slots), NewTotals(memory));
                memory.Add(96 + (96L * Aggregates.Length) + Values.Weigh(key) + Values.Weigh(group.First));
            }

            foreach (Total total in group.Totals)
            {
                total.Add(run);
            }
        }

        if (Keys.Length == 0 && groups.Count == 0)
        {
            groups[key] = (new object?[Slots.Length], NewTotals(memory));
        }

        foreach ((object?[] first, Total[] totals) in groups.Values)
        {
            run.Restore(Slots, first);
            for (int i = 0; i < totals.Length; i++)
            {
                run.Slots[Aggregates[i].Slot] = totals[i].Result(run);
            }

            yield return true;
        }
    }

    private Total[] NewTotals(Holding memory) =>
        Array.ConvertAll(Aggregates, aggregate => new Total(aggregate, memory));
}
