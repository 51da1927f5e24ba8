using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Folds rows into groups. A group keeps its first row, from which all but the aggregates is computed.</summary>
/// <param name="Input">The rows.</param>
/// <param name="Slots">Their slots.</param>
/// <param name="Keys">The values to group by. Without any there is one group, even of no rows.</param>
/// <param name="Aggregates">What is computed for each group.</param>
internal sealed record Grouping(Cursor Input, int[] Slots, Eval[] Keys, Aggregate[] Aggregates)
{
    public IEnumerable<bool> Rows(PlanRun run) => Keys.Length == 0 ? Fold(run) : Groups(run);

    private static void Add(PlanRun run, Total[] totals)
    {
        run.RowsUsed++;
        foreach (Total total in totals)
        {
            total.Add(run);
        }
    }

    /// <summary>A subquery may run this for each outer row, so it keeps neither a table nor a row.</summary>
    private IEnumerable<bool> Fold(PlanRun run)
    {
        using Holding memory = new(run.Meter);
        Total[] totals = NewTotals(memory);
        foreach (bool _ in Input(run))
        {
            Add(run, totals);
        }

        foreach (int slot in Slots)
        {
            run.Slots[slot] = null;
        }

        SetResults(run, totals);
        yield return true;
    }

    private IEnumerable<bool> Groups(PlanRun run)
    {
        using Holding memory = new(run.Meter);
        SavedRows firsts = new(run, Slots, memory);
        OrderedDictionary<object, Total[]> groups = new(ValueEquality.Instance);
        object?[] key = new object?[Keys.Length];
        foreach (bool _ in Input(run))
        {
            run.Evaluate(Keys, key);
            if (!groups.TryGetValue(key, out Total[]? totals))
            {
                groups[key.Clone()] = totals = NewTotals(memory);
                firsts.Add();
                memory.Add(96 + (128L * Aggregates.Length) + Values.Weigh(key));
            }

            Add(run, totals);
        }

        for (int group = 0; group < groups.Count; group++)
        {
            firsts.Restore(group);
            SetResults(run, groups.GetAt(group).Value);
            yield return true;
        }
    }

    private void SetResults(PlanRun run, Total[] totals)
    {
        for (int i = 0; i < totals.Length; i++)
        {
            run.Slots[Aggregates[i].Slot] = totals[i].Result(run);
        }
    }

    private Total[] NewTotals(Holding memory) =>
        Array.ConvertAll(Aggregates, aggregate => new Total(aggregate, memory));
}
