using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Finds the rows with equal values for each outer row, in the way that has turned out to be the cheapest.</summary>
/// <remarks>
/// Loom keeps no statistics, so a plan cannot know how many outer rows will come. It starts with seeks. Once those have cost
/// a part of what a scan costs, it reads the table into a hash table, if that fits.
/// </remarks>
/// <param name="Seek">The seek, which has no other bounds than its equal values.</param>
/// <param name="Own">The key of a row of the table.</param>
/// <param name="Outer">The key that the outer row asks for.</param>
/// <param name="Memo">The memo for its state.</param>
internal sealed record RepeatedSeek(Seek Seek, KeyEval Own, KeyEval Outer, int Memo)
{
    // Costs are in rows that a scan reads into a hash table in the same time.
    private const int KeyCost = 3;
    private const int IndexCost = 10;

    /// <summary>For tests: the cost at which a hash table is built, whatever the size of the table.</summary>
    internal static AsyncLocal<int?> CostOfHash { get; } = new();

    /// <summary>Whether it finds at most one row.</summary>
    public bool IsSingle { get; init; }

    /// <summary>Whether the outer rows come from a whole table, so that the scan will probably pay.</summary>
    public bool ExpectsMany { get; init; }

    /// <summary>Returns the rows. Each is valid until the next.</summary>
    public IEnumerable<object> Rows(PlanRun run)
    {
        if (Outer(run) is not { } key)
        {
            return [];
        }

        State state = StateOf(run);
        return state.Hash?.Find(key) ?? Read(run, state);
    }

    /// <summary>Returns the only row, or null. It needs keys that only equal values share.</summary>
    public object? Find(PlanRun run)
    {
        if (Outer(run) is not { } key)
        {
            return null;
        }

        // The children of one parent mostly follow each other.
        State state = StateOf(run);
        if (state.LastKey != key)
        {
            state.LastRow = state.Hash is { } hash ? hash.First(key) : FirstOf(Read(run, state));
            state.LastKey = key;
        }

        return state.LastRow;
    }

    private static TableRow? FirstOf(IEnumerable<object> rows)
    {
        foreach (object row in rows)
        {
            return ((TableRow)row).Owned();
        }

        return null;
    }

    private State StateOf(PlanRun run)
    {
        State state = (State)(run.Memos[Memo] ??= new State());
        if (state.Cost >= state.NextLook)
        {
            Consider(run, state);
        }

        return state;
    }

    private IEnumerable<object> Read(PlanRun run, State state)
    {
        object?[] equal = run.Evaluate(Seek.Equal);
        IEnumerable<object>? covered = Seek.TryCover(run, equal);
        state.Cost +=
            IsSingle && Seek.Index.IsKey ? KeyCost
            : covered is null ? IndexCost
            : 0;
        return covered ?? Seek.Read(run, equal);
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
        long worthwhile = run.View.Stored.Count(key, PositionRange.All) / (ExpectsMany ? 8 : 1);
        if (state.Cost < worthwhile && CostOfHash.Value is null)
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

    private sealed class State
    {
        public long Cost { get; set; }

        /// <summary>The cost at which to consider a hash table next.</summary>
        public long NextLook { get; set; } = CostOfHash.Value ?? 64;

        public RowHash? Hash { get; set; }

        public UInt128? LastKey { get; set; }

        public object? LastRow { get; set; }
    }
}
