using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Joins one more table to the rows so far, by reading it for each of them.</summary>
/// <param name="Input">The rows so far.</param>
/// <param name="Table">The rows of the table that may match the present row of the input.</param>
/// <param name="Slot">The table's slot.</param>
/// <param name="Matches">The condition of the join, or null.</param>
internal sealed record Join(Cursor Input, Source Table, int Slot, Func<PlanRun, bool>? Matches)
{
    /// <summary>Whether a row of the input stays if nothing matches it.</summary>
    public bool KeepsLeft { get; init; }

    /// <summary>The slots of the input, if a row of the table stays when nothing matches it. Otherwise null.</summary>
    public int[]? KeepsRight { get; init; }

    public IEnumerable<bool> Rows(PlanRun run)
    {
        using Holding? memory = KeepsRight is null ? null : new(run.Meter);
        List<object>? all = memory is null ? null : ReadAll(run, memory);
        HashSet<object>? matched = all is null ? null : new(ReferenceEqualityComparer.Instance);
        foreach (bool _ in Input(run))
        {
            bool hasMatch = false;
            foreach (object row in all ?? Table(run))
            {
                run.Meter.Tick();
                run.RowsRead[Slot]++;
                run.Slots[Slot] = row;
                if (Matches?.Invoke(run) != false)
                {
                    hasMatch = true;
                    matched?.Add(row);
                    yield return true;
                }
            }

            run.Slots[Slot] = null;
            if (!hasMatch && KeepsLeft)
            {
                yield return true;
            }
        }

        foreach (object row in all?.Where(one => !matched!.Contains(one)) ?? [])
        {
            run.Restore(KeepsRight!, new object?[KeepsRight!.Length]);
            run.Slots[Slot] = row;
            yield return true;
        }
    }

    private List<object> ReadAll(PlanRun run, Holding memory)
    {
        List<object> all = [];
        foreach (object row in Table(run))
        {
            all.Add(run.Keep(Slot, row));
            memory.Add(32 + Values.Weigh(all[^1]));
        }

        return all;
    }
}
