using Loom.Raft;
using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Store.Watch;

namespace Loom.Simulation.Cluster;

/// <summary>
/// The store's own machine over the in-memory twin of the record store, with the checker between it and the applier.
/// </summary>
internal sealed class SimMachine : IReplicatedStateMachine, IDisposable
{
    private readonly LoomStateMachine machine;
    private readonly PlannedRoom room = new();
    private readonly LocalReads reads;
    private readonly ApplyLog log;
    private readonly int member;
    private readonly SimFollower[] followers;
    private int turns;

    public SimMachine(ApplyLog log, WatchChecker watches, int member, MemoryRecordDirectory records)
    {
        // So little that watches fall behind all the time.
        machine = new LoomStateMachine(
            new KeyIndex(),
            records,
            new WatchLimits(RecentRevisions: 8, RecentBytes: 4096, Queued: 2)
        )
        {
            Room = room,
        };
        room.WhileEmpty = WhileEmpty;
        followers = [new(machine, watches, member, 0), new(machine, watches, member, 1)];
        this.log = log;
        this.member = member;
        reads = new LocalReads(machine);
    }

    /// <summary>A fault of this machine alone: its next entry gets another hash than on all other replicas.</summary>
    public bool GoesWrong { get; set; }

    /// <summary>The entry at which that happened, or 0.</summary>
    public long WrongAt { get; private set; }

    public StateCheckpoint? Open(StateOrigin origin) => machine.Open(origin);

    public void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        machine.ApplyBatch(entries, results);
        for (int i = 0; i < entries.Length; i++)
        {
            log.Applied(member, entries[i], results[i]);
        }

        if (GoesWrong && WrongAt == 0)
        {
            WrongAt = entries[0].Index;
            results[0].Hash++;
        }

        // The dispatcher is late now and then.
        if (++turns % 4 > 0)
        {
            machine.Watches.Dispatch(turns % 7 + 1);
        }

        foreach (SimFollower follower in followers)
        {
            follower.Step();
        }
    }

    /// <summary>Watches read everything that there is.</summary>
    public void FinishWatches()
    {
        while (machine.Watches.Dispatch(1000)) { }

        foreach (SimFollower follower in followers)
        {
            follower.Finish();
        }
    }

    /// <summary>A full disk (S6).</summary>
    public Func<bool> HasSpace { get; init; } = () => true;

    public TurnQueue Turns => machine.Turns;

    public IRecordStore Records => machine.Records;

    public bool LacksData => HasSpace() && machine.LacksData;

    public bool TryReserve(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        obstacle = HasSpace() ? null : "the disk is full";
        return obstacle is null && (Records is not SimRecords || machine.TryReserve(payloads, out obstacle));
    }

    public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed) =>
        machine.BeginCheckpoint(at, completed);

    public IStateSnapshot CaptureSnapshot(StatePosition at) => machine.CaptureSnapshot(at);

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header)
    {
        // Half of all snapshots do not fit beside the old state (S13). The index decides, so that no number is drawn.
        room.Next = new(LoadsAlone: at.Index % 2 == 1);
        return machine.BeginInstall(at, header);
    }

    public void Switch(IStateInstallation installation) => machine.Switch(installation);

    public void Condemn() => machine.Condemn();

    public void Close() => machine.Close();

    public void Dispose() => machine.Dispose();

    /// <summary>Between the old state and the new one, reads must be refused, and watches must miss nothing (S13).</summary>
    private void WhileEmpty()
    {
        foreach (SimFollower follower in followers)
        {
            follower.ReadAll();
        }

        try
        {
            _ = reads.Get("k"u8.ToArray());
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NotInitialized)
        {
            return;
        }

        throw new SimulationFailure("answer", $"n{member} serves a read while it has no state in memory");
    }

    public RangeResult Range(RangeQuery query)
    {
        LoomErrorCode refusal = reads.Range(query, out RangeResult? result);
        return refusal == 0
            ? result!
            : throw new SimulationFailure("answer", $"n{member} refuses {query} with {refusal}");
    }
}
