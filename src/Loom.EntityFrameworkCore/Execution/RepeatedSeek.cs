using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Finds the rows with equal values for each outer row, in the way that has turned out to be the cheapest.</summary>
/// <remarks>
/// Loom keeps no statistics, so a plan cannot know how many outer rows will come. It starts with seeks, and remembers the first
/// parents. Once the seeks have cost a part of what a scan costs, it reads the table into a hash table, if that fits.
/// </remarks>
/// <param name="Seek">The seek, which has no other bounds than its equal values.</param>
/// <param name="Own">The columns that those values are compared with.</param>
/// <param name="IsSingle">Whether it finds at most one row.</param>
/// <param name="ExpectsMany">Whether the outer rows come from a whole table, so that the scan will probably pay.</param>
/// <param name="Memo">The memo for its state.</param>
internal sealed record RepeatedSeek(Seek Seek, Eval[] Own, bool IsSingle, bool ExpectsMany, int Memo)
{
    private const long MaxRememberedBytes = 256 << 10;

    // Costs are in rows that a scan reads into a hash table in the same time.
    private const int KeyCost = 3;
    private const int IndexCost = 8;

    /// <summary>For tests: replaces the cost below which no hash table is considered.</summary>
    internal static AsyncLocal<int?> LeastCost { get; } = new();

    public IEnumerable<object> Rows(PlanRun run)
    {
        State state = (State)(run.Memos[Memo] ??= new State(Own.Length));
        object?[] equal = state.Values;
        run.Evaluate(Seek.Equal, equal);
        if (Seek.FindsNothing(equal))
        {
            return [];
        }

        if (state.Hash is null && state.Parents.TryGetValue(equal, out object[]? known))
        {
            return known;
        }

        if (state.Hash is null && state.Cost >= state.NextLook)
        {
            Consider(run, state);
        }

        if (state.Hash is { } hash)
        {
            return hash.Find(equal);
        }

        if (Seek.TryCover(run, equal) is { } covered)
        {
            return covered;
        }

        state.Cost += IsSingle && Seek.Index.IsKey ? KeyCost : IndexCost;
        IEnumerable<object> rows = Seek.Read(run, equal);
        return IsSingle && state.ParentBytes < MaxRememberedBytes ? Remember(run, state, rows) : rows;
    }

    private object[] Remember(PlanRun run, State state, IEnumerable<object> found)
    {
        TableRead read = Seek.Table;
        List<object> rows = new(1);
        foreach (TableRow row in found.Cast<TableRow>())
        {
            rows.Add(read.IsTarget ? row.Owned() : row.Narrowed(read.Columns).Decode(read.Columns));
        }

        object[] kept = [.. rows];
        long bytes = Values.Weigh(state.Values) + Values.Weigh(kept);
        if (!run.Meter.TryHoldSpare(bytes))
        {
            state.ParentBytes = MaxRememberedBytes;
            return kept;
        }

        state.ParentBytes += bytes;
        return state.Parents[state.Values.Clone()] = kept;
    }

    private void Consider(PlanRun run, State state)
    {
        state.NextLook = long.MaxValue;

        // A commit that checks its reads would then depend on the whole table.
        if (run.View.Log is not null)
        {
            return;
        }

        TableIndex key = Seek.Table.Table.Key;
        long rows = run.View.Stored.Count(key, PositionRange.All);
        long worthwhile = ExpectsMany ? rows / 8 : rows;
        if (state.Cost < worthwhile && LeastCost.Value is null)
        {
            state.NextLook = worthwhile;
            return;
        }

        // The children of a parent stay in the order of their keys, as an index gives them.
        ScanOrder order = new(IsDescending: false, IsAny: IsSingle || Seek.Table.IsAnyOrder);
        long held = 0;
        state.Hash = RowHash.Build(
            run,
            _ => run.View.Lend(key, PositionRange.All, order),
            Seek.Table.Slot,
            Own,
            TryHold
        );
        if (state.Hash is null)
        {
            run.Meter.Release(held);
        }

        bool TryHold(long bytes)
        {
            bool fits = run.Meter.TryHoldSpare(bytes);
            held += fits ? bytes : 0;
            return fits;
        }
    }

    private sealed class State(int values)
    {
        /// <summary>The values of the present outer row.</summary>
        public object?[] Values { get; } = new object?[values];

        public Dictionary<object, object[]> Parents { get; } = new(ValueEquality.Instance);

        public long ParentBytes { get; set; }

        public long Cost { get; set; }

        /// <summary>The cost at which to consider a hash table next.</summary>
        public long NextLook { get; set; } = LeastCost.Value ?? 1024;

        public RowHash? Hash { get; set; }
    }
}
