using System.Runtime.InteropServices;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The loop of a replica: it takes all that has arrived, steps once over it, and gives what comes out to the log writer,
/// the connections, the applier and the callers. It has a thread of its own (N1), and runs on the threads that bring
/// news, too (<see cref="LoopTurn"/>).
/// </summary>
internal sealed class ReplicaLoop(HostContext context, RunningReplica running, MemberRpc rpc)
{
    private const long StatusInterval = 100_000_000;

    private readonly Func<long> now = context.Now;
    private readonly ILogger log = context.Log;
    private readonly ReplicaCore replica = running.Replica;
    private readonly StatusBoard board = running.Board;
    private readonly MembershipTasks maintenance = new(context, running, new AutopilotTask(context.Options), rpc);
    private readonly SlowHolderLog slowHolders = new(running.Replica.Core, context.Log);
    private readonly EntryFetcher fetcher = new(context, running);
    private readonly ClockWatch clocks = new(context, running.Replica.Core, running.Peers);
    private List<ReplicaEvent> spare = [];
    private long statusAt;
    private long dueSince;
    private bool condemned;
    private readonly LogThrottle stallLine = new();
    private readonly LogThrottle unfitLine = new();
    private readonly LogThrottle writeStallLine = new();
    private bool isStallLogged;

    /// <summary>Starts the other threads, and returns when the member closes.</summary>
    public void Run()
    {
        running.Writer.Start();
        running.Applier.Start();
        running.Snapshots.Start();
        DirectoryWatch files = new(context, running);
        files.Start();
        LoopTurn turn = context.Turn;
        Step();
        turn.Open(Step);
        while (!context.IsStopping)
        {
            dueSince = turn.Sleep(now);
            turn.RunOwn(StepInTime);
        }
        files.Stop();
        turn.Close();
        // The flag may have come before Closing was taken: it is that step which tells every caller what is known of
        // its write (P3).
        ReplicaEffects effects = replica.Step(now(), CollectionsMarshal.AsSpan(context.Inbox.TakeAll(spare)));
        CallCompletion.GiveAll(effects);
        Discard(effects);
    }

    private void StepInTime()
    {
        NoteStall(now() - dueSince);
        Step();
    }

    /// <summary>On the thread whose turn it is.</summary>
    private void Step()
    {
        List<ReplicaEvent> events = context.Inbox.TakeAll(spare);
        long began = now();
        // The messages that arrived come first, then the look at the clock: a paused process reads its leader's
        // heartbeats before it doubts it.
        events.Add(Awake.Instance);
        ReplicaEffects effects = replica.Step(began, CollectionsMarshal.AsSpan(events));
        CarryOut(effects, began);
        board.SteppedAt = began;
        events.Clear();
        spare = events;
        context.Writes.IsStepComing =
            effects.Failure is null && running.Log.DurableSequence < running.Log.WriteSequence;
        context.Reads.IsStepComing = replica.IsAskingForReads;
        context.Turn.DueAt = Math.Min(effects.NextWake, statusAt + 10 * StatusInterval);
        NoteStall(now() - began);
    }

    private void CarryOut(ReplicaEffects effects, long at)
    {
        // First what others wait for: the disk is the longest way, then the network, then the applier.
        if (effects.LogWork && running.Log.TakeBatch() is { } batch)
        {
            running.Writer.Give(batch);
            running.Load.Written(at);
        }
        if (running.Log.PendingBytes > 0)
        {
            running.Load.Queued(at);
        }
        running.Peers.Transport.Send(effects.Control);
        foreach (ForwardMessage message in effects.Forward)
        {
            running.Peers.Transport.Send(message);
        }
        foreach (ApplyWork work in effects.Apply)
        {
            running.Applier.Give(work);
        }
        if (effects.Install is { } state)
        {
            running.Applier.Give(state);
        }
        foreach (CaptureRequested capture in effects.Captures)
        {
            running.Applier.Give(capture);
        }
        if (effects.SnapshotWanted)
        {
            running.Snapshots.Want(replica.WantedSnapshot);
        }
        Discard(effects);
        if (effects.Failure is { } failure && !board.HasFailed)
        {
            if (failure is LostWritesException)
            {
                _ = running.Directory.Mark(StopMark.LostWrites, failure.Message);
                LostWritesNotice.Send(rpc, board.Status.MemberId);
            }
            MemberFailure.Tell(failure, board, running.Peers, log);
        }
        if (replica.QuarantinedAt > 0 && !condemned)
        {
            Condemn(replica.QuarantinedAt);
        }
        condemned &= replica.QuarantinedAt > 0;
        if (effects.Unfit && unfitLine.TryTake(at))
        {
            log.LogWarning(
                RaftEvents.LeaderDiskHangs,
                "The disk of this leader no longer responds, while a majority continues: another member becomes the leader. Check the disk of {Directory}",
                running.Directory.Path
            );
        }
        if (effects.AcceptedRisk is { } risk)
        {
            log.LogWarning(
                RaftEvents.RiskAccepted,
                "The members change, and less may be lost afterwards. The reason given: {Reason}",
                risk
            );
        }
        clocks.Tick(at);
        // Before any caller has its result: a caller that reads the status finds its own write in it.
        Publish(effects, at);
        running.History.Tick(at);
        CallCompletion.GiveAll(effects, running.History, at);
        slowHolders.Tick(at, running.Log.LastIndex);
        fetcher.Tick(at);
        maintenance.Run(at);
        if (effects.Failure is null)
        {
            running.Renewal.Tick();
        }
    }

    private void Discard(ReplicaEffects effects)
    {
        foreach (DiscardedSnapshot discarded in effects.Discarded)
        {
            log.LogInformation(
                RaftEvents.SnapshotDiscarded,
                "The snapshot that was collected is not installed: {Reason}",
                discarded.Reason
            );
            running.Snapshots.Settled(discarded.Installation);
        }
    }

    /// <summary>Each change once: the member looks well otherwise.</summary>
    private void LogPause(string what, string? before, string? now)
    {
        if (before is null && now is not null)
        {
            log.LogWarning(
                RaftEvents.PausedForSpace,
                "The {What} has no space and waits: {Reason}. Free space on that disk; it then continues by itself",
                what,
                now
            );
        }
        else if (before is not null && now is null)
        {
            log.LogInformation(RaftEvents.ResumedWithSpace, "The {What} goes on: there is space", what);
        }
    }

    /// <summary>A lost quorum and a full disk have lines of their own.</summary>
    private void LogStall(RaftNodeStatus status, Configuration members, long at)
    {
        bool isStalled = at >= status.Wait?.OverdueAt;
        bool isExplained = status.Leader.IsNone || status.SpacePause is not null;
        if (isStalled && !isStallLogged && !isExplained && writeStallLine.TryTake(at))
        {
            isStallLogged = true;
            string why = status.Wait!.Describe(at, members.Find(status.Leader)?.Label ?? "the leader");
            log.LogWarning(RaftEvents.WritesStalled, "This member is not ready. {Reason}", why);
        }
        else if (!isStalled && isStallLogged)
        {
            isStallLogged = false;
            log.LogInformation(RaftEvents.WritesResumed, "No write of this member is stuck any more");
        }
    }

    private void Publish(ReplicaEffects effects, long at)
    {
        RaftNodeStatus last = board.Status;
        if (
            !effects.StatusChanged
            && at < statusAt
            && replica.Applied == last.AppliedIndex
            && replica.Core.Commit == last.CommitIndex
            && ReferenceEquals(replica.Core.Configuration, board.Configuration)
        )
        {
            return;
        }
        statusAt = at + StatusInterval;
        Configuration configuration = replica.Core.Configuration;
        maintenance.Tell(configuration);
        RaftNodeStatus status = replica.CaptureStatus();
        LogPause("log", last.LogPause, status.LogPause);
        LogPause(
            "state machine",
            last.ApplyLacksData ? null : last.ApplyPause,
            status.ApplyLacksData ? null : status.ApplyPause
        );
        LogStall(status, configuration, at);
        board.Publish(status, configuration);
        if (status.Leader != last.Leader)
        {
            running.Applier.Feed?.Thread.Wake();
        }
    }

    /// <summary>
    /// S5. In the loop's own time: nothing of the state may be served from here on, and the file that says so is small.
    /// </summary>
    private void Condemn(long index)
    {
        condemned = true;
        log.LogCritical(
            RaftEvents.DataDiffers,
            "The data of this member differs from that of the majority at entry {Index}. It serves no reads and takes no writes until it has copied the data of another member. Nothing needs to be done. Copy its data directory if you want to find the cause",
            index
        );
        running.Machine.Condemn();
    }

    private void NoteStall(long nanoseconds)
    {
        if (nanoseconds <= context.Options.ElectionTimeout.Ticks * 100 / 4)
        {
            return;
        }
        board.LoopStalls++;
        if (!stallLine.TryTake(now()))
        {
            return;
        }
        log.LogWarning(
            RaftEvents.LoopStalled,
            "This member did not run for {Milliseconds} ms: the machine or the process was held up. That is stall {Stalls} since its start",
            nanoseconds / 1_000_000,
            board.LoopStalls
        );
    }
}
