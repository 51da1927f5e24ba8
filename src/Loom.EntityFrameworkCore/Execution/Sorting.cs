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

    /// <summary>By how many of the first keys an index has sorted the rows, so that only their ties are sorted here.</summary>
    public int SortedKeys { get; init; }

    /// <summary>Whether a key may have another value each time, so that it must be computed only once for a row.</summary>
    public bool IsRandom { get; init; }

    public IEnumerable<bool> Rows(PlanRun run)
    {
        long wanted = Wanted?.Invoke(run) ?? long.MaxValue;
        object?[] keys = new object?[Keys.Length];
        object?[] inputRow = new object?[Slots.Length];
        object?[]? worst = null;
        Batch batch = new(this, run);
        try
        {
            foreach (bool _ in Input(run))
            {
                if (worst is not null && IsNoBetter(run, worst))
                {
                    continue;
                }

                run.Evaluate(Keys, keys);
                bool endsTie = batch.Keys.Count > 0 && !Ties(keys, batch.Keys);
                if (endsTie || batch.Keys.Count / 2 > Math.Max(wanted, 32))
                {
                    // The input has not moved meanwhile, so the rows that it has lent are still valid afterwards.
                    Exchange(run, inputRow);
                    Batch rest = new(this, run);
                    foreach (int row in batch.Best(wanted))
                    {
                        if (endsTie)
                        {
                            yield return true;
                        }
                        else
                        {
                            object?[] kept = batch.Keys.Of(row);
                            rest.Add(kept);
                            worst = SortedKeys > 0 || IsRandom ? null : kept;
                        }
                    }

                    batch.Dispose();
                    batch = rest;
                    Exchange(run, inputRow);
                }

                batch.Add(keys);
            }

            foreach (int _ in batch.Best(wanted))
            {
                yield return true;
            }
        }
        finally
        {
            batch.Dispose();
        }
    }

    private bool Ties(object?[] keys, SortKeys waiting)
    {
        for (int i = 0; i < SortedKeys; i++)
        {
            if (Values.Compare(keys[i], waiting[0, i]) != 0)
            {
                return false;
            }
        }

        return true;
    }

    private void Exchange(PlanRun run, object?[] row)
    {
        for (int i = 0; i < Slots.Length; i++)
        {
            (row[i], run.Slots[Slots[i]]) = (run.Slots[Slots[i]], row[i]);
        }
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

    /// <summary>The rows that wait to be sorted.</summary>
    private sealed class Batch : IDisposable
    {
        private readonly QueryMeter meter;
        private readonly Holding memory;
        private readonly SavedRows rows;

        public Batch(Sorting sorting, PlanRun run)
        {
            meter = run.Meter;
            memory = new(meter);
            rows = new(run, sorting.Slots, memory);
            Keys = new(sorting.Ascends, memory);
        }

        public SortKeys Keys { get; }

        /// <summary>Saves the present row.</summary>
        public void Add(object?[] keys)
        {
            Keys.Add(keys);
            rows.Add();
        }

        /// <summary>Puts the first rows of the order into the slots, one after the other, and returns their numbers.</summary>
        public IEnumerable<int> Best(long wanted)
        {
            int[] order = Keys.Sort(meter);
            for (int i = 0; i < Math.Min(order.Length, wanted); i++)
            {
                rows.Restore(order[i]);
                yield return order[i];
            }
        }

        public void Dispose() => memory.Dispose();
    }
}
