using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Observers;

/// <summary>
/// The logic of an observer, which is a replica without a log and without a vote. It applies the entries that one
/// member, its source, sends to it.
/// </summary>
/// <remarks>
/// Its writes and reads work as a member's do, with the source in the place of the leader (rules O3 and O4). It has no
/// threads, tasks or sockets. A driver passes events to <see cref="Step"/> and carries out the returned effects, so
/// that the simulator can run the same code (rule T2).
/// </remarks>
internal sealed class ObserverCore
{
    private const int TimeoutsWithoutSource = 3;

    private readonly ReplicaOptions options;
    private readonly ReplicaEffects effects = new();
    private readonly SeededRandom random;
    private readonly Forwarder forwarder;
    private readonly Proposer proposer;
    private readonly ReadBarrier reads;
    private readonly List<Pending> none = [];
    private readonly ProgressTimer writes;
    private StallCause lastCause = StallCause.Quorum;
    private SourceView view;
    private ulong clusterId;
    private long lostAt;
    private bool noQuorum;
    private bool isCutOff;
    private bool isStopped;
    private string? applyPause;

    public ObserverCore(ReplicaOptions options, long now)
    {
        this.options = options;
        lostAt = now;
        random = new SeededRandom(options.Seed ^ options.Incarnation);
        Fed = new FedEntries(options, effects);
        forwarder = new Forwarder(options, Fed, effects.Forward, random.Next());
        proposer = new Proposer(options, forwarder, effects.Proposals, random.Next());
        reads = new ReadBarrier(options, effects.Reads);
        writes = new(2 * options.ElectionTimeout, 20 * options.ElectionTimeout);
    }

    public FedEntries Fed { get; }

    /// <summary>The member that feeds this observer, or None.</summary>
    public MemberId Source { get; private set; }

    /// <summary>
    /// The id of the request for a read index that the driver must send to the source after the last step, or 0 if
    /// there is none.
    /// </summary>
    public ulong Round { get; private set; }

    /// <summary>
    /// The index at which this observer's state was found to differ from the source's, or 0 if it was not. A state that
    /// differs must serve no reads.
    /// </summary>
    public long DivergedAt { get; private set; }

    /// <inheritdoc cref="Proposer.Unsettled"/>
    public long Unsettled => proposer.Unsettled;

    /// <summary>What this observer's pending writes are waiting for, or null if none is pending (rule N7).</summary>
    public WriteStall? Wait => writes.Stall(lastCause);

    private long NoQuorumAt =>
        Source.IsNone ? lostAt + (TimeoutsWithoutSource * options.ElectionTimeout) : long.MaxValue;

    /// <summary>
    /// When an observer without a source counts as cut off. Another source would have responded by then, so callers
    /// should try another server.
    /// </summary>
    private long CutOffAt => Source.IsNone ? lostAt + options.ElectionTimeout : long.MaxValue;

    private RaftErrorCode Refusal =>
        effects.Failure is RaftException { Code: RaftErrorCode.NewHistory } ? RaftErrorCode.NewHistory
        : effects.Failure is not null ? RaftErrorCode.Failed
        : isStopped ? RaftErrorCode.Stopped
        : noQuorum ? RaftErrorCode.NoQuorum
        : 0;

    public RaftNodeStatus CaptureStatus() =>
        new()
        {
            ClusterId = clusterId,
            MemberId = options.Id,
            Role =
                effects.Failure is not null ? ReplicaRole.Failed
                : isStopped ? ReplicaRole.Stopped
                : clusterId == 0 ? ReplicaRole.Forming
                : ReplicaRole.Observer,
            Source = Source,
            Term = view.Term,
            Leader = Source.IsNone ? MemberId.None : view.Leader,
            IsElecting = view.Term > 0 && (Source.IsNone || view.Leader.IsNone),
            LastIndex = Fed.State.Index,
            CommitIndex = Math.Max(view.Applied, Fed.State.Index),
            FeatureLevel = Fed.Members?.Configuration.FeatureLevel ?? FeatureLevel.First,
            AppliedIndex = Fed.State.Index,
            ClusterTime = Fed.State.ClusterTime,
            LogTime = Math.Max(view.LogTime, Fed.State.ClusterTime),
            ApplyHash = Fed.State.ApplyHash,
            NoQuorum = noQuorum,
            IsCutOff = isCutOff,
            Wait = Wait,
            Failure = effects.Failure?.Message,
            ApplyPause = applyPause,
        };

    /// <summary>
    /// Handles the events in order, and returns what the driver must do. The result is valid until the next call.
    /// </summary>
    public ReplicaEffects Step(long now, ReadOnlySpan<ReplicaEvent> events)
    {
        effects.Clear();
        Round = 0;
        foreach (ReplicaEvent one in events)
        {
            // Handle each event even after a failure, because callers must get a result, and snapshots must be
            // released.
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
            Advance(now);
        }
        catch (Exception error)
        {
            Fail(error);
        }

        return effects;
    }

    private void Take(long now, ReplicaEvent one)
    {
        switch (one)
        {
            case ProposalRequested e:
                proposer.Submit(now, e.Request, RefusalOf(e.Request));
                break;
            case ProposalAbandoned e:
                proposer.Abandon(e.Request, e.Part);
                break;
            case ReadRequested e:
                reads.Submit(now, e.Request, Refusal, term: 0);
                break;
            case ReadAbandoned e:
                reads.Abandon(e.Request);
                break;
            case CaptureRequested e when effects.Failure is null && !isStopped:
                effects.Captures.Add(e);
                break;
            case CaptureRequested e:
                e.Done(null);
                break;
            case StateCaptured e:
                e.Done(Describe(e.State));
                break;
            case SnapshotCollected e:
                Fed.Add(e);
                break;
            case IntakeStopped:
                isStopped = effects.StatusChanged = true;
                break;
            case Closing:
                isStopped = true;
                End(RaftErrorCode.Stopped);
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
            case SourceChanged e:
                OnSource(now, e.Source);
                break;
            case FeedBatch e:
                OnBatch(now, e);
                break;
            case PeerForward { Message: ForwardReceipts receipts }:
                foreach (ProposalResponse response in receipts.Responses)
                {
                    proposer.OnReceipt(now, response);
                }

                break;
            case ReadIndexReceived e:
                reads.OnResponse(now, e.Response, Fed.State.Index);
                break;
            case BatchApplied e:
                OnApplied(e.Batch);
                break;
            case SnapshotInstalled e:
                InstallWork work = Fed.Installed(e.Opened);
                clusterId = work.Manifest.ClusterId;
                proposer.OnJump(e.Opened.Index, e.Opened.Term, work.Inquiry, e.Responses);
                reads.OnApplied(e.Opened.Index);
                effects.StatusChanged = true;
                break;
            case ApplyPaused e:
                applyPause = e.Reason;
                effects.StatusChanged = true;
                break;
            case HostFailed e:
                Fail(e.Error);
                break;
        }
    }

    private RaftErrorCode RefusalOf(ProposalRequest request) =>
        Refusal != 0 ? Refusal
        : view.Applied - Fed.State.Index > options.MaxForwardLag ? RaftErrorCode.Overloaded
        : 0;

    private void OnSource(long now, MemberId source)
    {
        proposer.OnDisconnected(Source);
        Source = source;
        lostAt = now;
        effects.StatusChanged = true;
        if (!source.IsNone)
        {
            noQuorum = false;
            forwarder.Connected(source);
            reads.OnLeaderChanged(now);
        }
    }

    private void OnBatch(long now, FeedBatch batch)
    {
        if (!batch.Source.Leader.IsNone && (batch.Source.Leader, batch.Source.Term) != (view.Leader, view.Term))
        {
            proposer.OnLeaderChanged();
            reads.OnLeaderChanged(now);
        }

        effects.StatusChanged |= batch.Source != view;
        view = batch.Source;
        if (batch.Entries.Count > 0)
        {
            Fed.Add(batch);
        }
    }

    private void OnApplied(AppliedBatch batch)
    {
        effects.StatusChanged = true;
        if (!Fed.Applied(batch))
        {
            DivergedAt = batch.LastIndex;
            throw RaftException.Corruption(
                $"the data of this observer differs from that of its source at entry {batch.LastIndex}. Restart this process: it then copies the data again"
            );
        }

        foreach (LocalOutcome outcome in batch.Local)
        {
            proposer.OnOutcome(outcome);
        }

        proposer.OnApplied(batch.LastIndex);
        reads.OnApplied(batch.LastIndex);
    }

    private void Advance(long now)
    {
        if (effects.Failure is not null)
        {
            Fed.Discard();
            return;
        }

        if (!noQuorum && now >= NoQuorumAt)
        {
            noQuorum = effects.StatusChanged = true;
        }

        effects.StatusChanged |= isCutOff != now >= CutOffAt;
        isCutOff = now >= CutOffAt;

        RaftErrorCode expired = noQuorum ? RaftErrorCode.NoQuorum : RaftErrorCode.DeadlineExceeded;
        if (now >= proposer.SweepAt)
        {
            proposer.Sweep(now, expired);
        }

        if (now >= reads.SweepAt)
        {
            reads.Sweep(now, expired);
        }

        Fed.HandOver(proposer);
        proposer.Pump();
        forwarder.Flush(now, view.Leader.IsNone ? MemberId.None : Source, none);
        if (effects.Forward.Count > 0)
        {
            proposer.NoticeSent(now);
        }

        writes.Tick(now, proposer.Unsettled > 0, proposer.AppliedWrites);
        lastCause = proposer.Oldest is { } oldest ? CauseOf(oldest) : lastCause;
        Round = Source.IsNone ? 0 : reads.NextRound(now);
        long changesAt =
            !isCutOff ? CutOffAt
            : !noQuorum ? NoQuorumAt
            : long.MaxValue;
        effects.NextWake = Math.Min(Math.Min(proposer.SweepAt, reads.SweepAt), changesAt);
    }

    private StallCause CauseOf(Pending write) =>
        Source.IsNone || view.Leader.IsNone ? StallCause.Quorum
        : write.State != PendingState.Appended ? StallCause.LinkToLeader
        : write.Index > view.Applied ? StallCause.Quorum
        : StallCause.Apply;

    /// <summary>
    /// Turns a captured state of this observer into a snapshot by adding its description (the manifest), or returns
    /// null if the capture cannot be used. The applier has reported all earlier work, so the configuration known here
    /// is that of the state.
    /// </summary>
    private CapturedSnapshot? Describe(IStateSnapshot? state)
    {
        if (state is null || effects.Failure is not null || Fed.Members is not { } members)
        {
            state?.Dispose();
            return null;
        }

        long term = Math.Max(view.Term, state.At.Term);
        return new(
            new SnapshotManifest(random.Next() | 1, clusterId, options.Id, term, state.At, members, default),
            state
        );
    }

    private void Fail(Exception error)
    {
        if (effects.Failure is null)
        {
            effects.Failure = error;
            effects.StatusChanged = true;
            effects.NextWake = long.MaxValue;
            effects.Forward.Clear();
            effects.Apply.Clear();
            End(Refusal);
        }
    }

    private void End(RaftErrorCode code)
    {
        proposer.ConcludeAll(code);
        reads.FailAll(code);
        Fed.Discard();
    }
}
