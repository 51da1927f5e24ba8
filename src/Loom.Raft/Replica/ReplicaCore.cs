using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// One replica without threads, tasks or sockets (T2). It takes events, and then lets each part go on once for all of
/// them: the core (<see cref="ConsensusDriver"/>), the callers (<see cref="ReplicaCalls"/>) and the state
/// (<see cref="AppliedState"/>).
/// Single-threaded: its driver calls <see cref="Step(long, ReadOnlySpan{ReplicaEvent})"/>, carries out the effects, and
/// gives the log writer its batches (TakeBatch on this thread when <see cref="ReplicaEffects.LogWork"/>; write and
/// flush elsewhere; <see cref="LogBatchCompleted"/> brings it back).
/// Invariant (L9): applied ≤ handed over ≤ min(commit, durable here). Any exception in here means that the replica is
/// broken: it stops (decision 0030).
/// </summary>
internal sealed class ReplicaCore
{
    private readonly IReplicaLog log;
    private readonly ReplicaEffects effects = new();
    private readonly ConsensusDriver consensus;
    private readonly FailureDetector detector;
    private readonly Forwarder forwarder;
    private readonly Proposer proposer;
    private readonly ReadBarrier reads;
    private readonly CallGate gate;
    private readonly ReplicaCalls calls;
    private readonly MembershipRequests changes;
    private readonly ApplyQueue applyQueue;
    private readonly StateExchange exchange;
    private readonly StateSwitch stateSwitch;
    private readonly Checkpoints checkpoints;
    private readonly Captures captures;
    private readonly AppliedState state;
    private readonly LeaderHealth leaderHealth;
    private readonly WriteHealth writeHealth;
    private readonly StatusBuilder status;
    private readonly WriteOrigins origins = new();

    /// <param name="options">Settings and bounds.</param>
    /// <param name="core">Built from the recovered log.</param>
    /// <param name="log">The same log.</param>
    /// <param name="opened">What <see cref="Applier.Open"/> found, checked against the log.</param>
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

        exchange = new StateExchange(options.Id, effects.Control);
        gate = new CallGate(options, core, applyQueue, exchange, effects);
        stateSwitch = new StateSwitch(options, consensus, gate, log, applyQueue, effects);
        checkpoints = new Checkpoints(options, core, consensus, log, opened);
        captures = new Captures(options, core, gate, log, random, effects.Captures);
        state = new AppliedState(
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
        leaderHealth = new LeaderHealth(options, core, log, applyQueue, exchange, transfers, effects);
        writeHealth = new WriteHealth(options, core, log, proposer);
        status = new StatusBuilder(options, core, log, gate, applyQueue, exchange, checkpoints, effects);
        log.AdvanceApplied(opened.Index);
    }

    /// <summary>
    /// The consensus core, for status and for <see cref="RaftCore.MayVote"/> (E1); its Step belongs to this replica.
    /// </summary>
    public RaftCore Core { get; }

    /// <summary>Where readers on any thread find this member's read lease.</summary>
    public LeaseReads Lease { get; }

    /// <summary>Everything up to here is applied here.</summary>
    public long Applied => applyQueue.Applied;

    /// <summary>
    /// S5: at this index the state here was found to differ from that of a strict majority. Nothing is applied or
    /// served any more until it is replaced. 0: it is not.
    /// </summary>
    public long QuarantinedAt => exchange.QuarantinedAt;

    /// <inheritdoc cref="StateExchange.StatesDifferAt"/>
    public long StatesDifferAt => exchange.StatesDifferAt;

    /// <summary>Index of the newest durable checkpoint of the state; 0: none.</summary>
    public long CheckpointIndex => checkpoints.Index;

    /// <summary>Index of the checkpoint before it (L9). 0: none.</summary>
    public long PreviousCheckpointIndex => checkpoints.PreviousIndex;

    /// <summary>
    /// The least index of a snapshot that this replica needs from another member (S4); null: none.
    /// <see cref="ReplicaEffects.SnapshotWanted"/> says when it changed.
    /// </summary>
    public long? WantedSnapshot => gate.IsClosed ? null : stateSwitch.Wanted;

    /// <summary>Where the writes come from that this leader has taken.</summary>
    public IReadOnlyDictionary<MemberId, long> WriteOrigins => origins.Counts;

    /// <inheritdoc cref="ReadBarrier.IsAsking"/>
    public bool IsAskingForReads => reads.IsAsking;

    /// <summary>Why this replica failed, or null.</summary>
    public Exception? Failure => effects.Failure;

    /// <summary>
    /// Proposals of this process that are not settled; zero when it may close without leaving an Unknown behind.
    /// </summary>
    public long UnsettledProposals => proposer.Unsettled;

    /// <summary>A picture of this replica; the host adds what the connections know.</summary>
    public RaftNodeStatus CaptureStatus() => status.Capture(Lease.Published is not null, writeHealth.Capture());

    /// <summary>Takes events in order and returns what to do about them; valid until the next call.</summary>
    public ReplicaEffects Step(long now, ReadOnlySpan<ReplicaEvent> events)
    {
        effects.Clear();
        try
        {
            foreach (ReplicaEvent one in events)
            {
                Take(now, one);
            }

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

    /// <summary>One event.</summary>
    public ReplicaEffects Step(long now, ReplicaEvent one) => Step(now, new ReadOnlySpan<ReplicaEvent>(in one));

    private void Take(long now, ReplicaEvent one)
    {
        switch (one)
        {
            // A failed or closed replica still responds to its callers, and does nothing else.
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
                effects.StatusChanged = true;
                break;
            case ApplyPaused e:
                status.ApplyPause = e;
                state.LacksData = e.LacksData;
                effects.StatusChanged = true;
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

    /// <summary>Everything that events made possible, once for all of them.</summary>
    private void Advance(long now)
    {
        detector.Check(now);
        consensus.WakeIfDue(now);
        calls.Advance(now);
        state.Advance(now);
        leaderHealth.Check(now);
        writeHealth.Tick(now);

        // Last: it publishes what the messages of this step tell the leader (G4).
        Lease.Advance(now);
        effects.LogWork = log.HasWork;
        effects.NextWake = Math.Min(
            Math.Min(Math.Min(consensus.Deadline, detector.NextDeadline), calls.NextDeadline),
            Math.Min(leaderHealth.NextTick, state.NextDeadline)
        );
    }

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
    /// The end (L1, L10, decision 0030): nothing more is sent, written, applied or acknowledged. Callers are told.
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
