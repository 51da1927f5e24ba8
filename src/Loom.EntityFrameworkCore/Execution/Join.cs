using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Joins one more table to the rows so far, by reading it for each of them.</summary>
/// <param name="Input">The rows so far.</param>
/// <param name="Table">The rows of the table that may match the present row of the input.</param>
/// <param name="Slot">The table's slot.</param>
/// <param name="Matches">The condition of the join, or null.</param>
internal sealed record Join(Cursor Input, Source Table, int Slot, Func<PlanRun, bool>? Matches)
{
    private const int BytesPerKey = 128;

    /// <summary>Whether a row of the input stays if nothing matches it.</summary>
    public bool KeepsLeft { get; init; }

    /// <summary>The slots of the input, if a row of the table stays when nothing matches it. Otherwise null.</summary>
    public int[]? KeepsRight { get; init; }

    /// <summary>Finds the only row that may match, or null. It is cheaper than <see cref="Table"/>, but most joins have none.</summary>
    public Eval? Lookup { get; init; }

    /// <summary>For a join that keeps the rows of its table: values of the table and of the input that are equal in each match.</summary>
    public (Eval[] Own, Eval[] Outer) Equal { get; init; } = ([], []);

    public IEnumerable<bool> Rows(PlanRun run) =>
        KeepsRight is not null ? WithAllRows(run)
        : Lookup is not null ? WithOneRow(run)
        : Matching(run, Table, onMatch: null);

    private IEnumerable<bool> WithOneRow(PlanRun run)
    {
        foreach (bool _ in Input(run))
        {
            if (Lookup!(run) is { } row && Offer(run, row))
            {
                yield return true;
            }
            else if (KeepsLeft)
            {
                run.Slots[Slot] = null;
                yield return true;
            }
        }
    }

    private IEnumerable<bool> Matching(PlanRun run, Source table, Action? onMatch)
    {
        foreach (bool _ in Input(run))
        {
            bool hasMatch = false;
            foreach (object row in table(run))
            {
                if (Offer(run, row))
                {
                    hasMatch = true;
                    onMatch?.Invoke();
                    yield return true;
                }
            }

            run.Slots[Slot] = null;
            if (!hasMatch && KeepsLeft)
            {
                yield return true;
            }
        }
    }

    private IEnumerable<bool> WithAllRows(PlanRun run)
    {
        using Holding memory = new(run.Meter);
        SavedRows all = new(run, [Slot], memory);
        List<UInt128> keys = [];
        foreach (object row in Table(run))
        {
            run.Slots[Slot] = row;
            keys.Add(RowHash.KeyOf(run.Evaluate(Equal.Own)));
            all.Add();
            memory.Add(BytesPerKey);
        }

        ILookup<UInt128, int> numbers = Enumerable.Range(0, all.Count).ToLookup(number => keys[number]);
        bool[] isMatched = new bool[all.Count];
        int present = 0;
        foreach (bool row in Matching(run, Again, () => isMatched[present] = true))
        {
            yield return row;
        }

        foreach (int unmatched in Enumerable.Range(0, all.Count).Where(number => !isMatched[number]))
        {
            Array.ForEach(KeepsRight!, slot => run.Slots[slot] = null);
            all.Restore(unmatched);
            yield return true;
        }

        IEnumerable<object> Again(PlanRun same)
        {
            foreach (int number in numbers[RowHash.KeyOf(same.Evaluate(Equal.Outer))])
            {
                present = number;
                all.Restore(present);
                yield return same.Slots[Slot]!;
            }
        }
    }

    private bool Offer(PlanRun run, object row)
    {
        run.Meter.Tick();
        run.RowsRead[Slot]++;
        run.Slots[Slot] = row;
        return Matches?.Invoke(run) != false;
    }
}
