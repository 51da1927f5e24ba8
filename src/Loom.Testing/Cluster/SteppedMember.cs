using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Host;
using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Loom.Raft.Sessions;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Testing.Storage;

namespace Loom.Testing.Cluster;

/// <summary>
/// A member from its start to its crash. It has Loom's real consensus core, log, applier and state machine, but none of
/// the threads of a host (rule T2). Each <see cref="Step"/> does the work of the loop, the log writer and the applier.
/// Use it only under the cluster's lock.
/// </summary>
internal sealed class SteppedMember
{
    private readonly DurableLog log;
    private readonly Applier applier;
    private readonly ReplicaCore replica;
    private readonly List<ReplicaEvent> inbox = [Awake.Instance];

    public SteppedMember(MemberDisk disk, RaftNodeOptions options, LeaseTime time, long now)
    {
        Disk = disk;
        RecoveredLog found = disk.Open();
        log = found.Log;
        applier = new Applier(new StampedMachine(Machine, time), Sessions);
        OpenedState opened = applier.Open(new StateOrigin(MemberDisk.ClusterId, Id, log.BaseIndex, log.LastIndex));

        // The seeds are fixed, so that the same test has the same leaders in every run.
        ulong life = (Id.Value << 32) | disk.Starts;
        RaftCore core = new(
            new RaftCoreOptions
            {
                Self = Id,
                Incarnation = life,
                Seed = life,
                HeartbeatNanoseconds = options.HeartbeatInterval.Ticks * 100,
                ElectionTimeoutNanoseconds = options.ElectionTimeout.Ticks * 100,
            },
            log,
            found.HardState,
            found.CommitHint,
            found.Configurations,
            found.LastClusterTime,
            now
        );
        replica = new ReplicaCore(
            new ReplicaOptions
            {
                Id = Id,
                Incarnation = life,
                Seed = life * 0x9E3779B97F4A7C15,
                ClusterId = MemberDisk.ClusterId,
                HeartbeatInterval = options.HeartbeatInterval.Ticks * 100,
                ElectionTimeout = options.ElectionTimeout.Ticks * 100,
                MaxProposalBytes = options.MaxProposalBytes,
            },
            core,
            log,
            opened
        );
        Board = new StatusBoard(Id, core.Configuration);
    }

    public MemberDisk Disk { get; }

    public SessionTable Sessions { get; } = new();

    public RpcHandlers RpcHandlers { get; } = new();

    public MemberId Id => Disk.Member.Id;

    public LoomStateMachine Machine { get; } = new(new KeyIndex(), new MemoryRecordStore());

    /// <summary>The status that the member has last published. Any thread may read it.</summary>
    public StatusBoard Board { get; }

    public WaitingCalls Calls { get; } = new();

    public bool IsDead { get; private set; }

    public bool Runs => !IsDead && replica.Failure is null;

    /// <summary>
    /// When this simulated member must next be run, in nanoseconds of the time that Raft's timeouts count. It is 0 if
    /// the member has work now.
    /// </summary>
    public long DueAt
    {
        get =>
            IsDead ? long.MaxValue
            : inbox.Count > 0 ? 0
            : field;
        private set;
    }

    public void Post(ReplicaEvent happened)
    {
        if (!IsDead)
        {
            inbox.Add(happened);
        }
    }

    public void Step(long now, MemoryNetwork network)
    {
        ReplicaEvent[] events = [.. inbox, Awake.Instance];
        inbox.Clear();
        ReplicaEffects effects = replica.Step(now, events);
        DueAt = effects.NextWake;
        network.Send(Id, effects);
        CallCompletion.GiveAll(effects);
        try
        {
            CarryOut(effects);
        }
        catch (Exception error)
        {
            // As in a real host, this error stops the member, and every later call reports it.
            Post(new HostFailed(error is NoSpaceException ? MemberDisk.Full(error) : error));
        }
    }

    public void Publish() => Board.Publish(replica.CaptureStatus(), replica.Core.Configuration);

    /// <summary>
    /// Simulates a power loss. The member transfers no leadership, closes no file, and tells no other member.
    /// </summary>
    public void Crash()
    {
        IsDead = true;
        inbox.Clear();
        Board.Publish(Board.Status with { Role = ReplicaRole.Stopped }, Board.Configuration);
    }

    private void CarryOut(ReplicaEffects effects)
    {
        if (effects.LogWork && log.TakeBatch() is { } batch)
        {
            batch.Write();
            batch.Flush();
            Post(new LogBatchCompleted(batch.Sequence, null));
        }

        foreach (ApplyWork work in effects.Apply)
        {
            Post(new BatchApplied(applier.ApplyBatch(work)));
        }

        foreach (CaptureRequested capture in effects.Captures)
        {
            Post(new StateCaptured(applier.Capture(), capture.Done));
        }
    }
}
