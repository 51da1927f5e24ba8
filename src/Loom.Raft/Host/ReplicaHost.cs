using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Runs one member in this process, from opening to closing. Its loop thread first waits until the cluster has formed
/// (<see cref="MemberStart"/>), and then runs the replica (<see cref="ReplicaLoop"/>). It also puts what the transport
/// receives into the inbox.
/// </summary>
/// <remarks>
/// A failure of any thread ends the replica, and never the process. The error appears in
/// <see cref="RaftNodeStatus.Failure"/>, and every caller gets it.
/// </remarks>
internal sealed class ReplicaHost : RaftHost, IPeerEvents
{
    private const int Running = 0;
    private const int Left = 1;
    private const int Abandoned = 2;

    private const string NoSource =
        "this member needs the state of another one, and no member that responds has it. Start the members that are down. "
        + "If all run, stop them, and join what their directories have with loom recover";

    private readonly MemberStart start;
    private readonly Thread loop;
    private readonly PeerRpc peerRpc;
    private readonly BulkGate bulk;

    /// <summary>
    /// The running replica, or null until the cluster has formed and this member has opened its state.
    /// </summary>
    private volatile RunningReplica? running;
    private int loopExit = Running;

    /// <summary>
    /// Opens all that can fail at once: the directory, the identity, the log and the listening address. Nothing runs
    /// until <see cref="Start"/>.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption. The message says what to do.</exception>
    public ReplicaHost(HostSettings settings, IReplicatedStateMachine machine)
        : base(settings)
    {
        Feed = new ObserverFeed(this, Context);
        loop = Context.NewThread("loom loop", Run);
        try
        {
            start = new MemberStart(Context, machine, this);
        }
        catch
        {
            Context.Metrics.Dispose();
            throw;
        }
        peerRpc = new PeerRpc(() => start.Peers.Transport, peer => start.Peers.ProblemOf(peer));
        Rpc = new MemberRpc(Handlers, () => (Board.Status.MemberId, Board.Listed), peerRpc.CallAsync);
        _ = Rpc.Handle(LogCopies.Topic, (request, _) => ValueTask.FromResult(start.RespondWithEntries(request.Span)));
        ObserverLevel.Serve(Rpc, () => Feed.Thread.Level);
        AppliedBarrier barrier = new(this);
        bulk = new BulkGate(barrier.FindLaggardAsync, () => Board.Status.AppliedIndex, Context.Now, Context.Log);
        BulkGate.Serve(Rpc, bulk);
    }

    public override StatusBoard Board => start.Board;

    public override MemberRpc Rpc { get; }

    public RpcHandlers Handlers { get; } = new();

    public ObserverFeed Feed { get; }

    public CommittedLog Committed => new(Feed.Tail, () => Lineage, start.FindEntries);

    /// <inheritdoc cref="IFeedMember.IsBusy"/>
    public bool IsBusy => running?.Load.IsHigh == true;

    IObserverGate IPeerEvents.Observers => Feed;

    public override string? Problem => start.Peers.Formation.Problem;

    public override bool IsFormed => running is not null;

    public override Model.Lineage Lineage => running?.Applier.Lineage ?? Model.Lineage.Empty;

    /// <summary>The timings of recent entries, or null until the cluster has formed.</summary>
    public override EntryHistory? History => running?.History;

    /// <inheritdoc cref="MemberStart.FormedAt"/>
    public override long FormedAt => start.FormedAt;

    /// <inheritdoc cref="MemberStart.ListenTime"/>
    public override long ListenTime => start.ListenTime;

    /// <inheritdoc cref="MemberStart.Token"/>
    public override string Token => start.Token;

    /// <inheritdoc cref="MemberStart.RestoreKind"/>
    public RestoreKind RestoreKind => start.RestoreKind;

    /// <inheritdoc cref="MemberStart.RecoveredCommit"/>
    public override long RecoveredCommit => start.RecoveredCommit;

    public override ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken) =>
        bulk.AskAsync(cancellationToken);

    /// <summary>
    /// Starts the threads. A formed member first asks the others whether its directory is as up to date as they
    /// remember, and waits at most an election timeout for that (rule E1).
    /// </summary>
    /// <exception cref="RaftException">Corruption: the directory is damaged or out of date, and the other members
    /// cannot do without it now.</exception>
    public override void Start(CancellationToken cancellationToken)
    {
        try
        {
            Context.Metrics.Observe(Status, () => Board.LeaderChanges, () => Calls.Proposals.Count);
            if (start.Resume(cancellationToken) is { } formed)
            {
                Enter(formed);
            }
            loop.Start();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns this member's read lease if it is valid now, or null. The read must have started before this call
    /// (rule G4).
    /// </summary>
    public override ReadLease? TakeReadLease(string scope = "") =>
        running?.Replica.Lease.Take(scope) is { } lease && Now < lease.Until ? lease : null;

    /// <summary>Returns the member's status, including the state of its connections and its observers.</summary>
    public override RaftNodeStatus Status()
    {
        RaftNodeStatus status = start.Peers.Complete(Board.Status, running?.Snapshots.Progress);
        bool lacksSource = running?.Snapshots.LacksSource == true;
        string? tooLarge = running?.Snapshots.TooLarge;
        return status with
        {
            Observers = Feed.Thread.Observers,
            LacksSource = lacksSource,
            StateTooLarge = tooLarge,
            HasLostFiles = Board.LostFiles is not null,
            WriteDelay = Math.Max(status.WriteDelay, (Now - (LoopWait(status) ?? status.Wait)?.Since) ?? 0),
            Stall = Board.LostFiles
                ?? Describe(status.Wait, status.Leader)
                ?? Describe(LoopWait(status), status.Leader),
            IsCheckingList = Board.IsCheckingList,
            OtherCluster = Board.OtherCluster,
            Problem = Board.OtherCluster ?? status.Problem ?? tooLarge ?? (lacksSource ? NoSource : null),
            ObserverLevel = Feed.Thread.Level is < int.MaxValue and int level ? level : 0,
            ObserverClocks = Feed.Thread.Clocks,
            RefusedCluster = Feed.Visits.RefusedCluster,
            NewerObservers = Feed.Visits.Newer,
        };
    }

    /// <summary>
    /// Returns a stall if the loop has not taken a step for too long, or null. A healthy loop steps at least once a
    /// second.
    /// </summary>
    private WriteStall? LoopWait(RaftNodeStatus status)
    {
        long last = Board.SteppedAt;
        long limit = Math.Max(3_000_000_000, 3 * Context.Options.ElectionTimeout.Ticks * 100);
        bool runs = last != 0 && status.Role is not (ReplicaRole.Stopped or ReplicaRole.Failed);
        return runs && Now - last >= limit ? new(StallCause.Loop, last, last + limit) : null;
    }

    /// <inheritdoc cref="LogRenewal.RequestAsync"/>
    public override Task RenewLogAsync() => running?.Renewal.RequestAsync() ?? Task.CompletedTask;

    void IPeerEvents.Received(Message message, int bytes) => Context.Inbox.AddWaiting(new PeerMessage(message), bytes);

    void IPeerEvents.Received(ForwardMessage message, int bytes) =>
        Context.Inbox.AddWaiting(new PeerForward(message), bytes);

    void IPeerEvents.Settled() => Context.Runner.Run(LoopRunner.MostSteps);

    void IPeerEvents.Heard(MemberId peer) => Context.Inbox.PostHeard(peer);

    void IPeerEvents.ChannelChanged(MemberId peer, ChannelKind channel, bool up)
    {
        PeerChannel kind = channel == ChannelKind.Control ? PeerChannel.Control : PeerChannel.Forward;
        Post(up ? new PeerConnected(peer, kind) : new PeerDisconnected(peer, kind));
    }

    // A member that is still opening its state has no snapshot to give.
    void IPeerEvents.Serve(BulkConnection connection) => running?.Snapshots.Serve(connection);

    void IPeerEvents.Respond(BulkConnection connection) => Handlers.Serve(connection);

    void IPeerEvents.Failed(Exception error) => Post(new HostFailed(error));

    public override Task LeaveAsync() =>
        Context.Options.LeaveOnStop && IsFormed && Board.Configuration.Members.Count > 1
            ? new Leaving(Context, Board, Rpc).RunAsync()
            : Task.CompletedTask;

    /// <summary>
    /// Stops accepting calls, transfers leadership if another member can take it, and waits briefly for the running
    /// calls.
    /// </summary>
    public override Task DrainAsync()
    {
        BeginClosing();
        Feed.Thread.Close();
        return IsFormed && !Board.HasFailed ? Draining.RunAsync(Context, Board, Calls) : Task.CompletedTask;
    }

    /// <summary>
    /// Ends the threads and closes the files. It blocks, and is safe to call after a start that has failed halfway.
    /// </summary>
    public override void Dispose()
    {
        if (!IsClosing)
        {
            BeginClosing();
        }
        Feed.Thread.Close();
        if (IsFormed)
        {
            Post(Closing.Instance);
        }
        Context.Stop();
        bool loopEnded = loop.ThreadState.HasFlag(ThreadState.Unstarted) || loop.Join(Remaining());
        CloseInbox();
        peerRpc.Dispose();
        // Close the transport even if the loop hangs, so that no member takes this one for alive, and the port is free
        // for the next process.
        start.Peers.Transport.Dispose();
        PublishEnd();
        if (loopEnded || Interlocked.Exchange(ref loopExit, Abandoned) == Left)
        {
            Release();
        }
        else
        {
            Context.Log.LogError(
                RaftEvents.LoopDidNotEnd,
                "The loop did not end in time; its files stay open and the directory stays locked until it does"
            );
        }
    }

    /// <summary>The body of the loop's thread.</summary>
    private void Run()
    {
        try
        {
            if (!IsFormed && start.AwaitCluster() is { } formed)
            {
                Enter(formed);
            }
            if (running is { } replica)
            {
                new ReplicaLoop(Context, replica, Rpc).Run();
            }
        }
        catch (Exception e)
        {
            // The replica itself never throws, so this is a bug in the host or a failed start. The loop has ended, so
            // the callers must be failed here.
            MemberFailure.Tell(e, Board, start.Peers, Context.Log);
            Calls.FailAll(CallErrors.Failed(e, WriteOutcome.Unknown), CallErrors.Failed(e, WriteOutcome.NotApplied));
        }
        finally
        {
            LeaveLoop();
        }
    }

    /// <summary>
    /// Makes the replica available to callers. The status is published last, because it wakes the callers that wait for
    /// formation, and they must then find the replica.
    /// </summary>
    private void Enter(RunningReplica formed)
    {
        Feed.Tail.Restart(formed.Replica.Applied);
        formed.Applier.Feed = Feed;
        running = formed;
        Board.Publish(formed.Replica.CaptureStatus(), formed.Replica.Core.Configuration);
    }

    /// <summary>
    /// Ends the loop's thread. If Dispose has given up waiting for it, this closes the files that only the loop could
    /// still use.
    /// </summary>
    private void LeaveLoop()
    {
        if (Interlocked.CompareExchange(ref loopExit, Left, Running) != Abandoned)
        {
            return;
        }
        // Dispose has already returned, so the other threads get a new deadline.
        BeginClosing();
        Release();
        Context.Log.LogInformation(RaftEvents.LoopEndedLate, "The loop has ended late; the files are closed");
    }

    /// <summary>
    /// Closes the transport, the replica and the directory. It runs once, after the loop has ended or if it never ran.
    /// </summary>
    private void Release()
    {
        start.Peers.Transport.Dispose();
        Context.Metrics.Dispose();
        if (running is { } replica)
        {
            new ReplicaClosing(Context, replica, Feed.Thread, Remaining).Run();
        }
        start.Dispose();
    }
}
