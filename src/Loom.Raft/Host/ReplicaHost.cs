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
/// One member in this process, from its opening to its closing. Its loop thread waits until the cluster has formed
/// (<see cref="MemberStart"/>), and then runs the replica (<see cref="ReplicaLoop"/>).
/// A failure of any thread ends the replica, never the process: it is in <see cref="RaftNodeStatus.Failure"/> and every
/// caller is told.
/// </summary>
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

    /// <summary>Null until the cluster has formed and this member has opened its state.</summary>
    private volatile RunningReplica? running;
    private int loopExit = Running;

    /// <summary>
    /// Opens everything that can be refused now: directory, identity, log, address. Nothing runs before
    /// <see cref="Start"/>.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen or Corruption; the message says what to do.</exception>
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
        peerRpc = new PeerRpc(() => start.Peers.Transport);
        Rpc = new MemberRpc(Handlers, () => (Board.Status.MemberId, Board.Configuration), peerRpc.CallAsync);
        _ = Rpc.Handle(LogCopies.Topic, (request, _) => ValueTask.FromResult(start.RespondWithEntries(request.Span)));
        ObserverLevel.Serve(Rpc, () => Feed.Thread.Level);
    }

    public override StatusBoard Board => start.Board;

    public override MemberRpc Rpc { get; }

    public RpcHandlers Handlers { get; } = new();

    public ObserverFeed Feed { get; }

    /// <inheritdoc cref="IFeedMember.IsBusy"/>
    public bool IsBusy => running?.Load.IsHigh == true;

    IObserverGate IPeerEvents.Observers => Feed;

    public override string? Problem => start.Peers.Formation.Problem;

    public override bool IsFormed => running is not null;

    public override Model.Lineage Lineage => running?.Applier.Lineage ?? Model.Lineage.Empty;

    /// <summary>Null until the cluster has formed.</summary>
    public override EntryHistory? History => running?.History;

    /// <inheritdoc cref="MemberStart.FormedAt"/>
    public override long FormedAt => start.FormedAt;

    /// <inheritdoc cref="MemberStart.ListenTime"/>
    public override long ListenTime => start.ListenTime;

    /// <inheritdoc cref="MemberStart.Token"/>
    public override string Token => start.Token;

    /// <inheritdoc cref="MemberStart.RecoveredCommit"/>
    public override long RecoveredCommit => start.RecoveredCommit;

    /// <summary>
    /// Starts the threads. A formed member asks the others first whether its directory is still what they know of it,
    /// for an election timeout at most (E1).
    /// </summary>
    /// <exception cref="RaftException">Corruption: the directory is damaged or out of date, and the others cannot do
    /// without it now.</exception>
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

    /// <summary>The read lease of this member, if it is valid now. The read must have begun before this call (G4).</summary>
    public override ReadLease? TakeReadLease(string scope = "") =>
        running?.Replica.Lease.Take(scope) is { } lease && Now < lease.Until ? lease : null;

    /// <summary>Status with what the connections know.</summary>
    public override RaftNodeStatus Status()
    {
        RaftNodeStatus status = start.Peers.Complete(Board.Status, Board.Configuration, running?.Snapshots.Progress);
        bool lacksSource = running?.Snapshots.LacksSource == true;
        return status with
        {
            Observers = Feed.Thread.Observers,
            LacksSource = lacksSource,
            Stall = Board.LostFiles
                ?? Describe(status.Wait, status.Leader)
                ?? Describe(LoopWait(status), status.Leader),
            Problem = status.Problem ?? (lacksSource ? NoSource : null),
            ObserverLevel = Feed.Thread.Level is < int.MaxValue and int level ? level : 0,
            ObserverClocks = Feed.Thread.Clocks,
            RefusedCluster = Feed.Visits.RefusedCluster,
            NewerObservers = Feed.Visits.Newer,
        };
    }

    /// <summary>A loop that runs takes a step at least once a second.</summary>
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

    void IPeerEvents.Settled() => Context.Turn.Run(LoopTurn.MostSteps);

    void IPeerEvents.Heard(MemberId peer) => Context.Inbox.PostHeard(peer);

    void IPeerEvents.ChannelChanged(MemberId peer, ChannelKind channel, bool up)
    {
        PeerChannel kind = channel == ChannelKind.Control ? PeerChannel.Control : PeerChannel.Forward;
        Post(up ? new PeerConnected(peer, kind) : new PeerDisconnected(peer, kind));
    }

    // A member that still opens its state has none to give.
    void IPeerEvents.Serve(BulkConnection connection) => running?.Snapshots.Serve(connection);

    void IPeerEvents.Respond(BulkConnection connection) => Handlers.Serve(connection);

    void IPeerEvents.Failed(Exception error) => Post(new HostFailed(error));

    public override Task LeaveAsync() =>
        Context.Options.LeaveOnStop && IsFormed && Board.Configuration.Members.Count > 1
            ? new Leaving(Context, Board, Rpc).RunAsync()
            : Task.CompletedTask;

    /// <summary>
    /// Stops new calls, hands leadership over where another member can take it, and waits a moment for the calls that
    /// run.
    /// </summary>
    public override Task DrainAsync()
    {
        BeginClosing();
        Feed.Thread.Close();
        return IsFormed && !Board.HasFailed ? Draining.RunAsync(Context, Board, Calls) : Task.CompletedTask;
    }

    /// <summary>Ends the threads and closes the files. Blocks; safe after a partial start.</summary>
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
        // Whatever the loop does: no other member shall take this one for alive, and its port is free for the next one.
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

    /// <summary>The loop thread.</summary>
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
            // The replica itself never throws; this is a bug of the host, or the start has failed. The loop has ended,
            // so the callers get their results here.
            MemberFailure.Tell(e, Board, start.Peers, Context.Log);
            Calls.FailAll(CallErrors.Failed(e, WriteOutcome.Unknown), CallErrors.Failed(e, WriteOutcome.NotApplied));
        }
        finally
        {
            LeaveLoop();
        }
    }

    /// <summary>
    /// In this order: callers that wait for formation are woken by the publication, and then find the door open.
    /// </summary>
    private void Enter(RunningReplica formed)
    {
        Feed.Tail.Restart(formed.Replica.Applied);
        formed.Applier.Feed = Feed;
        running = formed;
        Board.Publish(formed.Replica.CaptureStatus(), formed.Replica.Core.Configuration);
    }

    /// <summary>The loop's last act. If Dispose waits for it no more, it closes what only it may still use.</summary>
    private void LeaveLoop()
    {
        if (Interlocked.CompareExchange(ref loopExit, Left, Running) != Abandoned)
        {
            return;
        }
        // Dispose has returned, so the other threads may have their time.
        BeginClosing();
        Release();
        Context.Log.LogInformation(RaftEvents.LoopEndedLate, "The loop has ended late; the files are closed");
    }

    /// <summary>Once; after the loop has ended, or if it never ran.</summary>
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
