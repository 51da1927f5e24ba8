using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// One whole replica as a step function: it takes events, such as a caller's write or a peer's message, and returns
/// what its driver must send, flush and apply.
/// </summary>
/// <remarks>
/// <para>The consensus core only agrees on a log. This class adds the callers (<see cref="ReplicaCalls"/>) and the
/// state (<see cref="ApplierDriver"/>) to it, and runs the core through <see cref="ConsensusDriver"/>. It has no thread,
/// task, socket or clock, so the simulator runs the same code as production (rule T2). Only one thread may call it at a
/// time. It handles all events of a step first, and then lets each part act once, so writes and reads that arrive
/// together share their messages and flushes.</para>
/// <para>A write passes through several steps:</para>
/// <list type="number">
/// <item>A <see cref="ProposalRequested"/> event brings it. The <see cref="Proposer"/> gives it an id and sends it to
/// the leader, which may be this member.</item>
/// <item>The leader appends it and sends it to the others. On each member, <see cref="ReplicaEffects.LogWork"/> tells
/// the driver to take a batch from the log on this thread, and to write and flush it on another. A
/// <see cref="LogBatchCompleted"/> event reports the flush, and only then does the member acknowledge the entry.</item>
/// <item>The leader commits the entry once a quorum has flushed it (<c>Leader.AdvanceCommit</c> has the exact rule),
/// and tells the others.</item>
/// <item>When the entry is committed and also flushed here, <see cref="ReplicaEffects.Apply"/> hands it to the
/// <see cref="Applier"/>.</item>
/// <item>A <see cref="BatchApplied"/> event brings the outcome, and <see cref="ReplicaEffects.Proposals"/> completes
/// the caller.</item>
/// </list>
/// <para>A linearizable read starts with a <see cref="ReadRequested"/> event, and waits in the
/// <see cref="ReadBarrier"/>.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>The applier gets only entries that are both committed and flushed here. So the state never holds an entry that
/// a later leader could replace, or that a crash could take from this log (rule L9).</item>
/// <item>Any exception in a step means that the replica is broken. It then stops for good, and fails all callers
/// (decision 0030).</item>
/// </list>
/// </remarks>
internal sealed class ReplicaCore
{
    private readonly IReplicaLog log;
    private readonly ReplicaEffects effects = new();
    private readonly ConsensusDriver consensus;
    private readonly FailureDetector detector;
    private readonly Forwarder forwarder;
    private readonly Proposer proposer;
    private readonly ReadBarrier reads;
    private readonly CallAdmission gate;
    private readonly ReplicaCalls calls;
    private readonly MembershipRequests changes;
    private readonly ApplyQueue applyQueue;
    private readonly StateExchange exchange;
    private readonly StateSwitch stateSwitch;
    private readonly Checkpoints checkpoints;
    private readonly Captures captures;
    private readonly ApplierDriver state;
    private readonly LeaderHealth leaderHealth;
    private readonly WriteHealth writeHealth;
    private readonly StatusBuilder status;
    private readonly WriteOrigins origins = new();

    /// <summary>Builds the parts of a replica around a recovered log and an opened state.</summary>
    /// <param name="options">The member's id, its timeouts and its limits.</param>
    /// <param name="core">The consensus core, built from the recovered log.</param>
    /// <param name="log">The same log that the core uses.</param>
    /// <param name="opened">What <see cref="Applier.Open"/> has returned. It must have been checked against the
    /// log.</param>
    public ReplicaCore(ReplicaOptions options, RaftCore core, IReplicaLog log, OpenedState opened = default)
    {
        Core = core;
        this.log = log;
        SeededRandom random = new(options.Seed ^ options.Incarnation);
        forwarder = new Forwarder(options, log, effects.Forward, random.Next());
        proposer = new Proposer(options, forwarder, effects.Proposals, random.Next());
        applyQueue = new ApplyQueue(options, log, proposer, effects.Apply, opened);
        reads = new ReadBarrier(options, effects.Reads);
        consensus = new ConsensusDriver(core, log, reads, applyQueue, effects);
        detector = new FailureDetector(options, core, consensus);

        exchange = new StateExchange(options, effects.Control);
        gate = new CallAdmission(options, core, applyQueue, exchange, effects);
        stateSwitch = new StateSwitch(options, consensus, gate, log, applyQueue, effects);
        checkpoints = new Checkpoints(options, core, consensus, log, opened);
        captures = new Captures(options, core, gate, log, random, effects.Captures);
        state = new ApplierDriver(
            core,
            consensus,
            applyQueue,
            exchange,
            stateSwitch,
            checkpoints,
            proposer,
            reads,
            effects
        );

        LeaderIntake intake = new(options.Id, consensus, proposer, origins, effects.Forward);
        Transfers transfers = new(options, core, consensus, effects);
        changes = new MembershipRequests(
            options,
            core,
            consensus,
            new VoterProbe(options, core, consensus, log),
            applyQueue,
            effects
        );
        calls = new ReplicaCalls(
            core,
            consensus,
            gate,
            proposer,
            forwarder,
            intake,
            new ObserverRelay(options, forwarder, intake, effects.Forward),
            reads,
            transfers,
            changes,
            effects.Forward
        );
        Lease = new LeaseReads(options, core, consensus, log, applyQueue, gate);
        leaderHealth = new LeaderHealth(options, core, consensus, log, applyQueue, exchange, transfers, effects);
        writeHealth = new WriteHealth(options, core, log, proposer);
        status = new StatusBuilder(options, core, log, gate, applyQueue, exchange, checkpoints, effects);
        log.AdvanceApplied(opened.Index);
    }

    /// <summary>
    /// The consensus core, for reading its status and for setting <see cref="RaftCore.MayVote"/> (rule E1). Only this
    /// replica may step it.
    /// </summary>
    public RaftCore Core { get; }

    /// <summary>Publishes this member's read lease to readers on any thread.</summary>
    public LeaseReads Lease { get; }

    /// <summary>The index up to which this replica has applied the log.</summary>
    public long Applied => applyQueue.Applied;

    /// <summary>
    /// The index at which this replica's state was found to differ from that of a majority, or 0 if it was not. Such a
    /// replica applies and serves nothing until a snapshot has replaced its state (rule S5).
    /// </summary>
    public long QuarantinedAt => exchange.QuarantinedAt;

    /// <inheritdoc cref="StateExchange.StatesDifferAt"/>
    public long StatesDifferAt => exchange.StatesDifferAt;

    /// <inheritdoc cref="StateExchange.VersionConflict"/>
    public string? VersionConflict => exchange.VersionConflict;

    /// <summary>The index of the newest durable checkpoint of the state, or 0 if there is none.</summary>
    public long CheckpointIndex => checkpoints.Index;

    /// <summary>
    /// The index of the checkpoint before the newest, or 0 if there is none. The log is kept from there on (rule L9).
    /// </summary>
    public long PreviousCheckpointIndex => checkpoints.PreviousIndex;

    /// <summary>
    /// The index that a snapshot from another member must reach at least, or null if this replica needs none (rule S4).
    /// <see cref="ReplicaEffects.SnapshotWanted"/> says when it has changed.
    /// </summary>
    public long? WantedSnapshot => gate.IsClosed ? null : stateSwitch.Wanted;

    /// <summary>The number of writes that this member, as the leader, has taken from each member.</summary>
    public IReadOnlyDictionary<MemberId, long> WriteOrigins => origins.Counts;

    /// <inheritdoc cref="ReadBarrier.IsAsking"/>
    public bool IsAskingForReads => reads.IsAsking;

    /// <summary>The error that has stopped this replica, or null if it has not failed.</summary>
    public Exception? Failure => effects.Failure;

    /// <summary>
    /// Roughly the number of this process's writes whose fate is still open. At zero, the replica can close without
    /// telling any caller <c>Unknown</c>.
    /// </summary>
    public long UnsettledProposals => proposer.Unsettled;

    /// <summary>
    /// Returns the current status of this replica. The host adds what it knows about the connections.
    /// </summary>
    public RaftNodeStatus CaptureStatus() => status.Capture(Lease.Published is not null, writeHealth.Capture());

    /// <summary>Handles events in order, and then does all that they have made possible.</summary>
    /// <param name="now">The time of the monotonic clock, in ns.</param>
    /// <param name="events">What has happened since the last step.</param>
    /// <returns>What the driver must do. The next call reuses the object.</returns>
    public ReplicaEffects Step(long now, ReadOnlySpan<ReplicaEvent> events)
    {
        effects.Clear();
        foreach (ReplicaEvent one in events)
        {
            // Go on after a failure, because the callers of the later events must get a result too.
            try
            {
                Take(now, one);
            }
            catch (Exception error)
            {
                Fail(error);
            }
        }

        try
        {
            if (effects.Failure is null)
            {
                Advance(now);
            }
        }
        catch (Exception error)
        {
            Fail(error);
        }

        return effects;
    }

    /// <summary>Runs a step with a single event.</summary>
    public ReplicaEffects Step(long now, ReplicaEvent one) => Step(now, new ReadOnlySpan<ReplicaEvent>(in one));

    private void Take(long now, ReplicaEvent one)
    {
        switch (one)
        {
            // A replica that has failed still responds to its callers, and does nothing else.
            case CallerEvent e:
                calls.Take(now, e);
                break;
            case CaptureRequested e:
                captures.Take(e);
                break;
            case StateCaptured e:
                captures.Done(e);
                break;
            case SnapshotCollected e:
                stateSwitch.OnCollected(now, e);
                break;
            case IntakeStopped:
                gate.Stop();
                break;
            case Closing:
                gate.Stop();
                calls.ConcludeAll(RaftErrorCode.Stopped);
                break;
            default:
                if (effects.Failure is null)
                {
                    TakeInternal(now, one);
                }

                break;
        }
    }

    /// <summary>
    /// Handles an event from a peer, the log writer or the applier. A replica that has failed ignores these.
    /// </summary>
    private void TakeInternal(long now, ReplicaEvent one)
    {
        switch (one)
        {
            case PeerMessage { Message: StateReport report }:
                exchange.Received(now, report);
                break;
            case PeerMessage e:
                consensus.Step(now, new MessageReceived(e.Message));
                detector.Received(now, e.Message);
                break;
            case PeerForward e:
                calls.Take(now, e.Message);
                break;
            case LogBatchCompleted e:
                OnLogCompleted(now, e);
                break;
            case EntriesFetched e:
                log.Patch(e.Copies);
                if (log.DamagedIndex == e.First)
                {
                    state.OnEntryLost(now, e);
                }

                break;
            case LogPaused e:
                status.LogPause = e.Reason;
                OnPause(now, lacksSpace: e.Reason is not null);
                break;
            case ApplyPaused e:
                status.ApplyPause = e;
                state.LacksData = e.LacksData;
                OnPause(now, lacksSpace: e is { Reason: not null, LacksData: false });
                break;
            case BatchApplied e:
                state.OnApplied(now, e.Batch);
                break;
            case CheckpointTaken e:
                checkpoints.Take(now, e, Applied, mayCut: !exchange.IsQuarantined);
                break;
            case SnapshotInstalled e:
                state.OnInstalled(now, e);
                break;
            case LaterStateNeeded e:
                if (!gate.IsStopped && log.LastIndex < e.Index)
                {
                    consensus.Step(now, AppendNoOp.Instance);
                }

                break;
            case PeerHeard e:
                consensus.Step(now, new Heard(e.Peer));
                detector.Heard(now, e.Peer);
                break;
            case PeerSilent e:
                consensus.Step(now, new PeerSuspected(e.Peer));
                break;
            case PeerConnected { Channel: PeerChannel.Control } e:
                detector.Connected(e.Peer);
                break;
            case PeerDisconnected { Channel: PeerChannel.Control } e:
                detector.Disconnected(now, e.Peer);
                break;
            case PeerConnected { Channel: PeerChannel.Forward } e:
                forwarder.Connected(e.Peer);
                break;
            case PeerDisconnected { Channel: PeerChannel.Forward } e:
                proposer.OnDisconnected(e.Peer);
                break;
            case HostFailed e:
                Fail(e.Error);
                break;
        }
    }

    /// <summary>Handles the start or the end of a pause of the log or the applier.</summary>
    private void OnPause(long now, bool lacksSpace)
    {
        effects.StatusChanged = true;
        if (lacksSpace && !exchange.IsQuarantined)
        {
            checkpoints.FreeSpace(now, Applied);
        }
    }

    /// <summary>
    /// Lets each part of the replica, such as the timers, the calls and the applier's queue, act once on all events of
    /// this step, and works out when the next step is due.
    /// </summary>
    private void Advance(long now)
    {
        detector.Check(now);
        consensus.WakeIfDue(now);
        calls.Advance(now);
        state.Advance(now);
        leaderHealth.Check(now);
        writeHealth.Tick(now);

        // This comes last. The messages of this step may tell the leader that we have received entries, and it may then
        // commit them. So readers must learn of those entries before the messages leave (rule G4).
        Lease.Advance(now);
        effects.LogWork = log.HasWork;
        effects.NextWake = Math.Min(
            Math.Min(Math.Min(consensus.Deadline, detector.NextDeadline), calls.NextDeadline),
            Math.Min(leaderHealth.NextTick, state.NextDeadline)
        );
    }

    /// <summary>
    /// Handles the end of a flush. A failed flush stops the replica without a retry, because the page cache can no
    /// longer be trusted (rule L1).
    /// </summary>
    private void OnLogCompleted(long now, LogBatchCompleted completed)
    {
        Exception? error = completed.Error;
        log.Completed(completed.Sequence, error);
        if (error is not null)
        {
            Fail(error);
            return;
        }

        consensus.Flushed(now);
    }

    /// <summary>
    /// Stops this replica for good, and fails all waiting callers. Nothing more is sent, written, applied or
    /// acknowledged, not even what this step has already prepared (rules L1 and L10, decision 0030).
    /// </summary>
    private void Fail(Exception error)
    {
        if (effects.Failure is not null)
        {
            return;
        }

        effects.Failure = error;
        Lease.Withdraw();
        effects.StatusChanged = true;
        effects.Control.Clear();
        effects.Forward.Clear();
        effects.Apply.Clear();
        effects.Install = null;
        captures.RefuseAll();
        effects.LogWork = false;
        effects.NextWake = long.MaxValue;
        consensus.DropHeld();
        calls.ConcludeAll(effects.FailureCode);
    }
}
