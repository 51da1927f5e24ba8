using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The loop that drives a member. Each step takes all events from the inbox and passes them to
/// <see cref="ReplicaCore"/>. It then hands the results to the log writer, the connections, the applier and the
/// callers.
/// </summary>
/// <remarks>
/// The loop has a thread of its own (rule N1), but a thread that delivers an event may run a step too
/// (<see cref="LoopRunner"/>). Only one step runs at a time.
/// </remarks>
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

    /// <summary>Starts the other threads, and runs the loop until the member closes.</summary>
    public void Run()
    {
        running.Writer.Start();
        running.Applier.Start();
        running.Snapshots.Start();
        DirectoryWatch files = new(context, running);
        files.Start();
        LoopRunner runner = context.Runner;
        Step();
        runner.Open(Step);
        while (!context.IsStopping)
        {
            dueSince = runner.Sleep(now);
            runner.RunOwn(StepInTime);
        }
        files.Stop();
        runner.Close();
        // The stop flag may have been set before the Closing event was taken. That event's step tells each caller what
        // is known about its write, so run one more step (rule P3).
        ReplicaEffects effects = replica.Step(now(), CollectionsMarshal.AsSpan(context.Inbox.TakeAll(spare)));
        CallCompletion.GiveAll(effects);
        Discard(effects);
    }

    private void StepInTime()
    {
        NoteStall(now() - dueSince);
        Step();
    }

    /// <summary>
    /// Runs one step of the member's loop: it passes all waiting events to the replica, and carries out the results.
    /// Any thread may run it, but only one at a time (<see cref="LoopRunner"/>).
    /// </summary>
    private void Step()
    {
        List<ReplicaEvent> events = context.Inbox.TakeAll(spare);
        long began = now();
        // The timers come after the messages, so that a process which was paused reads its leader's heartbeats before
        // it suspects that leader.
        events.Add(Awake.Instance);
        ReplicaEffects effects = replica.Step(began, CollectionsMarshal.AsSpan(events));
        CarryOut(effects, began);
        board.SteppedAt = began;
        events.Clear();
        spare = events;
        context.Writes.IsStepComing =
            effects.Failure is null && running.Log.DurableSequence < running.Log.WriteSequence;
        context.Reads.IsStepComing = replica.IsAskingForReads;
        context.Runner.DueAt = Math.Min(effects.NextWake, statusAt + 10 * StatusInterval);
        NoteStall(now() - began);
    }

    private void CarryOut(ReplicaEffects effects, long at)
    {
        // Start the slowest work first: the disk, then the network, then the applier.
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
        if (effects.HasResigned)
        {
            Resigned();
        }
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
                RaftEvents.LeaderUnfit,
                "This leader has fallen behind the majority, or its data differs, so another member becomes the leader. Unless the log names another cause, check the load of this machine and the disk of {Directory}",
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
        // Publish before any caller gets its result, so that a caller finds its own write in the status.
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

    /// <summary>
    /// Logs when the part named <paramref name="what"/> starts or stops waiting for disk space, once each.
    /// <paramref name="before"/> and <paramref name="now"/> are the previous and the current reason for the pause, or
    /// null without one. Without that, the member would look healthy.
    /// </summary>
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

    /// <summary>Drops what this former leader has not sent yet, so that the others notice at once that it has gone.</summary>
    private void Resigned()
    {
        running.Peers.Transport.ResetControlChannels();
        log.LogWarning(
            RaftEvents.LeaderUnfit,
            "This leader steps down, because writes pile up on its links to the other members. Check the bandwidth out of its datacenter, and the load of this machine. If the next leader says the same, more is written than the links carry"
        );
    }

    /// <summary>
    /// Logs when writes get stuck or resume. It skips a lost quorum and a full disk, which are logged elsewhere.
    /// </summary>
    private void LogStall(RaftNodeStatus status, Configuration members, long at)
    {
        bool isStalled = at >= status.Wait?.OverdueAt;
        bool isExplained = status.Leader.IsNone || status.SpacePause is not null;
        if (isStalled && !isStallLogged && !isExplained && writeStallLine.TryTake(at))
        {
            isStallLogged = true;
            string why = status.Wait!.Describe(at, members.Find(status.Leader)?.Label ?? "the leader");
            log.LogWarning(RaftEvents.WritesStalled, "Writes of this member are stuck. {Reason}", why);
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
        LogStall(status, status.Listed!, at);
        board.Publish(status, configuration);
        if (status.Leader != last.Leader)
        {
            running.Applier.Feed?.Thread.Wake();
        }
    }

    /// <summary>
    /// Tells the state machine that its state differs from the majority's (rule S5). This runs on the loop, because
    /// nothing of that state may be served from now on, and the file that records it is small.
    /// </summary>
    private void Condemn(long index)
    {
        condemned = true;
        log.LogCritical(
            RaftEvents.DataDiffers,
            "The data of this member differs from that of the majority at entry {Index}. It serves no reads and takes no writes until it has copied the data of another member. Copy its data directory now if you want to find the cause. {Versions}",
            index,
            replica.VersionConflict ?? ""
        );
        running.Marks.Withdraw();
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
