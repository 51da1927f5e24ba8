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
        SavedRows firsts = new(run, Slots, memory);
        OrderedDictionary<object, Total[]> groups = new(ValueEquality.Instance);
        object?[] key = new object?[Keys.Length];
        Total[]? totals = null;
        foreach (bool _ in Input(run))
        {
            run.RowsUsed++;
            run.Evaluate(Keys, key);
            if ((totals is null || key.Length > 0) && !groups.TryGetValue(key, out totals))
            {
                groups[key.Clone()] = totals = NewTotals(memory);
                firsts.Add();
                memory.Add(96 + (96L * Aggregates.Length) + Values.Weigh(key));
            }

            foreach (Total total in totals)
            {
                total.Add(run);
            }
        }

        if (Keys.Length == 0 && groups.Count == 0)
        {
            Array.ForEach(Slots, slot => run.Slots[slot] = null);
            groups[key] = NewTotals(memory);
            firsts.Add();
        }

        for (int group = 0; group < groups.Count; group++)
        {
            firsts.Restore(group);
            totals = groups.GetAt(group).Value;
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
