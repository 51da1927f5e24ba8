using Loom.Raft.Consensus;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Opens the state that belongs to a log, and builds all parts of a replica from the two. It starts no thread.
/// </summary>
internal sealed class ReplicaOpening(
    HostContext context,
    MemberDirectory directory,
    MemberPeers peers,
    StatusBoard board,
    IReplicatedStateMachine machine
)
{
    /// <summary>A server with a slow firmware and updates to install is back within this time, in ns.</summary>
    private const long RebootTime = 15 * 60_000_000_000;

    /// <summary>The log for missing members gives way this far before the disk counts as low.</summary>
    private const long DiskMarginBytes = 256L << 20;

    private readonly MemberIdentity identity = directory.Identity;
    private readonly ulong incarnation = context.Settings.Seed | 1;

    /// <summary>True if the application has asked for a shorter log than usual, and so prefers snapshots.</summary>
    private bool WantsShortLog =>
        context.Options.SnapshotCatchUpEntries < RaftOptionTable.SnapshotCatchUpEntries.Default;

    /// <summary>
    /// Opens the state that belongs to a recovered log, and builds the replica, which takes over that log. If that
    /// fails, the log and the state are closed.
    /// </summary>
    public RunningReplica Open(RecoveredLog from)
    {
        bool isOpen = false;
        try
        {
            Applier apply = new(machine, context.Sessions) { MarkPeriod = StateExchange.Interval };
            OpenedState opened = OpenState(apply, from.Log);
            isOpen = true;
            CheckState(opened, from.Log);
            from.Applied?.Demand(apply, directory.Path);
            return Build(from, apply, opened);
        }
        catch
        {
            if (isOpen && !context.TryClose("state machine", machine.Close))
            {
                directory.StayLocked();
            }
            _ = context.TryClose("log", from.Log.Dispose);
            throw;
        }
    }

    /// <summary>
    /// Opens the state from which the log continues. If there is none, the member keeps its id and its log, still
    /// votes, and fetches a snapshot from another member (rule S4).
    /// </summary>
    private OpenedState OpenState(Applier apply, DurableLog log)
    {
        StateOrigin origin = new(identity.ClusterId, identity.Id, log.BaseIndex, log.LastIndex);
        try
        {
            return apply.Open(origin);
        }
        catch (SnapshotNeededException e) when (!peers.IsAlone)
        {
            context.Log.LogWarning(
                RaftEvents.StateReplaced,
                "{Reason}. The member asks the others for one, and puts its own state aside",
                e.Message
            );
            return apply.Open(origin with { StartOver = true });
        }
    }

    /// <summary>
    /// Checks that the state fits the log. A state that is ahead of the log shows that the log has lost acknowledged
    /// entries. The state machine is already open, so the directory is only marked, and the next start replaces it.
    /// </summary>
    private void CheckState(OpenedState opened, DurableLog log)
    {
        try
        {
            opened.Check(log);
        }
        catch (SnapshotNeededException e) when (!peers.IsAlone)
        {
            context.Log.LogWarning(RaftEvents.StateNeeded, "{Reason}. The member asks the others for one", e.Message);
        }
        catch (CorruptionException damage) when (!peers.IsAlone)
        {
            directory.MarkForgotten(damage.Message);
            throw;
        }
    }

    private RunningReplica Build(RecoveredLog from, Applier apply, OpenedState opened)
    {
        ReplicationLoad load = new(context.Now);
        SnapshotExchange snapshots = new(context, identity, peers, machine, board, load);
        RaftCore core = NewCore(from, opened);
        LogWriterThread writer = new(context, from.Log);
        AppliedFile marks = directory.OpenMarks(machine.Stored?.BuildId ?? 0);
        return new RunningReplica
        {
            Replica = NewReplica(core, from.Log, opened),
            History = new EntryHistory(identity.Id, core, from.Log),
            Log = from.Log,
            Marks = marks,
            Machine = machine,
            Writer = writer,
            Renewal = new LogRenewal(context, from.Log, writer),
            Applier = new ApplierThread(context, apply, opened.CheckpointIndex, snapshots.Settled) { Marks = marks },
            Snapshots = snapshots,
            Load = load,
            Directory = directory,
            Peers = peers,
            Board = board,
        };
    }

    private RaftCore NewCore(RecoveredLog from, OpenedState opened) =>
        new(
            new RaftCoreOptions
            {
                Self = identity.Id,
                Incarnation = incarnation,
                Seed = context.Settings.Seed ^ 0x5DEECE66D,
                LeaderNote = new LeaderNote(
                    incarnation,
                    LeaderNote.ProofOf(InitialConfiguration.TokenHash(identity.Token))
                ).Encode(),
                HeartbeatNanoseconds = context.Options.HeartbeatInterval.Ticks * 100,
                ElectionTimeoutNanoseconds = context.Options.ElectionTimeout.Ticks * 100,
                RoundTripTo = peers.Transport.RoundTripTo,
                PreferredDatacenters = context.Options.PreferredDatacenters,
                LeaseScopeTest = Proposals.EntryScope.TestOf(context.Options.ParseLeaseScope),
                MayVote = identity.MayVoteIn(from.Configurations[^1].Configuration),
                FoundNoLeader = peers.Formation.FoundNoLeader,
            },
            from.Log,
            from.HardState,
            // All that the checkpoint holds was committed, even if the hint is older (rule L9).
            Math.Max(from.CommitHint, opened.Index),
            from.Configurations,
            from.LastClusterTime,
            context.Now()
        );

    private ReplicaCore NewReplica(RaftCore core, DurableLog log, OpenedState opened) =>
        new(
            new ReplicaOptions
            {
                Id = identity.Id,
                Incarnation = incarnation,
                Seed = context.Settings.Seed ^ 0xB5026F5AA96619E9,
                ClusterId = identity.ClusterId,
                HeartbeatInterval = context.Options.HeartbeatInterval.Ticks * 100,
                LevelOf = peers.Formation.LevelOf,
                IdleReportInterval = StateExchange.Interval,
                ElectionTimeout = context.Options.ElectionTimeout.Ticks * 100,
                MaxProposalBytes = context.Options.MaxProposalBytes,
                SnapshotCatchUpEntries = context.Options.SnapshotCatchUpEntries,
                RebootTime = WantsShortLog ? 0 : RebootTime,
                SpareDiskBytes = Math.Min(context.Options.MinFreeDiskBytes, long.MaxValue / 2) + DiskMarginBytes,
                DeadAfter = Math.Max(context.Settings.Silence.Ticks, 2 * context.Options.ElectionTimeout.Ticks) * 100,
            },
            core,
            log,
            opened
        );
}
