using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// The consensus of one member as a deterministic state machine (decision 0001): <see cref="Step"/> takes the time and
/// an event, writes to the log's memory, and says what to send. No I/O, no threads, no clock, one seeded random.
/// The driver owes it: a <see cref="Consensus.Wake"/> once <see cref="Output.NextDeadline"/> has passed (after the
/// messages that already arrived, so that a paused process reads its leader's heartbeats before it doubts it), a
/// <see cref="LogFlushed"/> after each flush, an <see cref="Applied"/> after each batch.
/// This class takes the events and shows the state. <see cref="MessageRouter"/> takes messages to the roles,
/// <see cref="RoleChanges"/> changes the role, and what a role does stands in <see cref="Follower"/>,
/// <see cref="Candidate"/> and <see cref="Leader"/>.
/// </summary>
internal sealed class RaftCore
{
    private readonly CoreState state;
    private readonly ElectionTimer timer;
    private readonly Follower follower;
    private readonly Leader leader;
    private readonly RoleChanges roles;
    private readonly MessageRouter messages;
    private readonly SnapshotPlacement snapshots;
    private long dueAt = long.MaxValue;

    /// <summary>After a long pause, the member has until then to connect to its peers again (N5).</summary>
    private long reconnectsUntil = long.MinValue;

    /// <summary>Recovers. The driver's first step is a Wake, whose output says when the next is due.</summary>
    /// <param name="options">Settings.</param>
    /// <param name="log">The recovered log.</param>
    /// <param name="hardState">The recovered term and vote.</param>
    /// <param name="commitHint">How far the log was known to be committed; capped by the log's last index.</param>
    /// <param name="configurations">Every configuration from the one in force at the log's base to the newest in the
    /// log, ascending by index (L6).</param>
    /// <param name="lastClusterTime">Stamp of the last entry of the log (of the base when it is empty).</param>
    /// <param name="now">The monotonic clock.</param>
    public RaftCore(
        RaftCoreOptions options,
        IRaftLog log,
        HardState hardState,
        long commitHint,
        IReadOnlyList<ConfigurationAt> configurations,
        long lastClusterTime,
        long now
    )
    {
        state = new CoreState(
            options,
            log,
            hardState,
            new ConfigurationHistory(configurations),
            new ClusterTime(lastClusterTime, options.ElectionTimeoutNanoseconds)
        )
        {
            Now = now,
            LeaderHeardAt = now,
        };
        state.Recover(commitHint);
        state.RecoverPromise();
        timer = new ElectionTimer(state);
        follower = new Follower(state, timer);
        leader = new Leader(state);
        roles = new RoleChanges(state, timer, follower, leader);
        messages = new MessageRouter(state, new VoteHandler(state, timer), roles, follower, leader);
        snapshots = new SnapshotPlacement(state, roles, follower);
        roles.AwaitFirstLeader();
    }

    public MemberId Self => state.Self;

    public RaftRole Role => state.Role;

    public long Term => state.Term;

    /// <summary>The leader of the current term, or None.</summary>
    public MemberId Leader => state.Leader;

    /// <summary>This process has heard a leader, or has led.</summary>
    public bool HasHadLeader => !follower.LastLeader.IsNone;

    /// <summary>The leader, or else the other member that this one has just voted for. None: there is neither.</summary>
    public MemberId ExpectedLeader =>
        state.Leader.IsNone && state.Role == RaftRole.Follower && timer.IsSticky ? state.Vote : state.Leader;

    public CoreInputs Inputs => state.Inputs;

    /// <summary>How long a write to this log has lately waited for its flush, ns. Votes wait as long (E3).</summary>
    public long FlushTime
    {
        get => state.FlushTime;
        set => state.FlushTime = Math.Min(value, ElectionTimer.LongestFlushTimeouts * state.ElectionTimeout);
    }

    /// <summary>The last time that this member replaced a silent leader, from its first commit on. Null: it never has.</summary>
    public Failover? LastFailover => roles.LastFailover;

    /// <summary>On a leader whose death a quorum would survive; elsewhere null.</summary>
    public FailoverEstimate? NextFailover => state.Role == RaftRole.Leader ? leader.NextFailover : null;

    public long Commit => state.Commit;

    /// <summary>The configuration in force (E4).</summary>
    public Configuration Configuration => state.Quorum.Configuration;

    /// <summary>Every configuration back to the base, ascending (E4, L6).</summary>
    public IReadOnlyList<ConfigurationAt> Configurations => state.Configurations.All;

    /// <summary>
    /// On a leader: what an entry appended now would be stamped with (T5); elsewhere the stamp of the last entry.
    /// </summary>
    public long ClusterTime =>
        state.Role == RaftRole.Leader ? state.ClusterTime.StampAt(state.Now) : state.ClusterTime.Last;

    /// <summary>
    /// False: refuses to vote and does not campaign (E1). May be changed between steps, once the incarnation is pinned
    /// or formation is complete (N5).
    /// </summary>
    public bool MayVote
    {
        get => state.MayVote;
        set
        {
            bool starts = value && !state.MayVote && state.Role == RaftRole.Follower && state.Leader.IsNone;
            state.MayVote = value;
            if (starts)
            {
                roles.AwaitFirstLeader();
            }
        }
    }

    /// <inheritdoc cref="Consensus.ClusterTime.Ratio"/>
    public double ClockRatio
    {
        get => state.ClusterTime.Ratio;
        set => state.ClusterTime.Ratio = value;
    }

    /// <summary>
    /// On a follower: up to here the leader of this term surely holds the log, flushed and committed (E1).
    /// </summary>
    public long LeaderHolds => follower.LeaderHolds;

    /// <summary>
    /// Fills a list with the members that the leader cannot count on; on a follower as the leader said last
    /// (<see cref="Consensus.MissingMembers"/>).
    /// </summary>
    public void MissingMembers(List<MemberId> into)
    {
        for (int i = 0; i < state.Quorum.Count && !state.Leader.IsNone; i++)
        {
            if (state.Missing.Contains(state.Quorum.Ids[i]))
            {
                into.Add(state.Quorum.Ids[i]);
            }
        }
    }

    /// <summary>
    /// N5: no leader (a leader: no CommitQuorum) heard for 3E. A single voter that leads is its own quorum, also after a
    /// pause.
    /// </summary>
    public bool NoQuorum(long now) =>
        now - state.LeaderHeardAt > 3 * state.ElectionTimeout
        && now >= reconnectsUntil
        && !WakesFromPause(now)
        && !(state.Role == RaftRole.Leader && state.Quorum.IsSoleVoter(state.Quorum.PositionOf(state.Self)));

    /// <summary>
    /// From this time on, a failover would have brought this member a leader, so it is probably cut off (N5). It never is
    /// while it leads, or while its leader's silence is usual.
    /// </summary>
    public long CutOffAt =>
        state.Role == RaftRole.Leader || (timer.IsSticky && !state.Leader.IsNone)
            ? long.MaxValue
            : Math.Max(state.LeaderHeardAt + state.Suspicions.Timeout, state.PromisedUntil) + timer.ElectionTime;

    /// <summary>A transfer is under way here (E6): proposals are refused until it ends.</summary>
    public bool Transferring => leader.Transferring;

    /// <summary>
    /// This member leads, and an entry of its term is committed: what a former leader appended is in this log, or will
    /// never be committed (E4).
    /// </summary>
    public bool IsConfirmed => state.Role == RaftRole.Leader && leader.IsConfirmed;

    /// <inheritdoc cref="Replicator.Pins"/>
    public IEnumerable<long> Pins => state.Role == RaftRole.Leader ? leader.Pins : [];

    /// <summary>This member's read lease. Where it has none, the lease has ended (G4).</summary>
    public HeldLease ReadLease => state.Role == RaftRole.Leader ? leader.ReadLease : follower.ReadLease;

    /// <summary>On a leader: the leases of other members, for which each commit waits (G3); elsewhere none.</summary>
    public IReadOnlyList<GrantedLease> GrantedLeases => state.Role == RaftRole.Leader ? leader.GrantedLeases : [];

    /// <summary>Returns the index up to which one of the <see cref="GrantedLeases"/> lets this leader commit (G3, G9).</summary>
    public long CommitLimitOf(GrantedLease lease) => leader.CommitLimitOf(lease);

    /// <summary>On a leader: a quorum has flushed up to here, and only holders delay the commit. Elsewhere the commit index.</summary>
    public long QuorumIndex => state.Role == RaftRole.Leader ? leader.QuorumIndex : state.Commit;

    /// <summary>On a leader: fills a view of every other member; elsewhere leaves the list empty.</summary>
    public void Peers(List<PeerView> into)
    {
        into.Clear();
        if (state.Role != RaftRole.Leader)
        {
            return;
        }

        foreach (Progress p in leader.Members)
        {
            if (p.Id != state.Self)
            {
                into.Add(PeerView.Of(p));
            }
        }
    }

    /// <summary>Handles one event at one time. The output is valid until the next call.</summary>
    public Output Step(long now, RaftEvent @event)
    {
        (RaftRole role, long term, MemberId known) = (state.Role, state.Term, state.Leader);
        state.Output.Clear();
        state.Now = now;
        reconnectsUntil = WakesFromPause(now) ? now + (2 * state.ElectionTimeout) : reconnectsUntil;
        if (state.Role == RaftRole.Leader)
        {
            leader.BeginStep();
        }

        Dispatch(@event);
        if (state.Role == RaftRole.Leader)
        {
            leader.EndStep();
            roles.NoteFirstCommit();
        }

        state.Output.SnapshotNeeded = follower.NeededSnapshot;
        dueAt = state.Role == RaftRole.Leader ? leader.NextDeadline : follower.NextDeadline;
        state.Output.NextDeadline = dueAt;
        state.Output.StateChanged |= role != state.Role || term != state.Term || known != state.Leader;
        return state.Output;
    }

    /// <summary>The process was held up while it still took calls. It has not listened, so the silence proves nothing.</summary>
    private bool WakesFromPause(long now) =>
        dueAt < now - state.ElectionTimeout && dueAt - state.LeaderHeardAt <= 3 * state.ElectionTimeout;

    private void Dispatch(RaftEvent @event)
    {
        bool leads = state.Role == RaftRole.Leader;
        switch (@event)
        {
            case MessageReceived received:
                messages.Take(received.Message);
                break;
            case LogFlushed when leads:
                state.LogFlushed();
                leader.Flushed();
                break;
            case LogFlushed:
                state.LogFlushed();
                follower.Flushed();
                break;
            case Propose propose when leads:
                leader.Propose(propose.Items, propose.Senders);
                break;
            case Propose propose:
                RefuseProposals(propose.Items);
                break;
            case ReadIndexRequested read when leads:
                leader.RequestRead(state.Self, state.Options.Incarnation, read.Context);
                break;
            case ReadIndexRequested read:
                follower.RequestRead(read.Context);
                break;
            case ReadLeaseWanted wanted:
                state.WantsReadLease = wanted.IsWanted;
                if (!leads)
                {
                    follower.RenewLease();
                }

                break;
            case Wake:
                OnWake();
                break;
            case Applied applied:
                leader.Applied(applied.Index);
                break;
            case Heard heard:
                OnHeard(heard.Peer);
                break;
            case TransferLeadership transfer:
                if (leads)
                {
                    leader.BeginTransfer(transfer.Target);
                }

                break;
            case AppendNoOp:
                if (leads)
                {
                    leader.AppendNoOp();
                }

                break;
            case ProposeConfiguration change:
                state.Output.ConfigurationAccepted = leads && leader.ProposeConfiguration(change.Configuration);
                break;
            case InstallSnapshot snapshot:
                state.Output.SnapshotAccepted = snapshots.Place(snapshot);
                break;
            case TruncateLog truncate:
                state.Truncate(truncate.Index);
                break;
            case PeerSuspected suspected:
                OnSuspected(suspected);
                break;
            default:
                throw new ArgumentException($"unknown event {@event}", nameof(@event));
        }
    }

    /// <summary>
    /// The driver has seen this term flushed. A follower then responds to heartbeats at once. Otherwise it would wait for the
    /// first entry of the term, and on a slow disk its new leader would hear no quorum in time (L8).
    /// </summary>
    public void NoteTermOnDisk(long term) => state.TermOnDisk = Math.Max(state.TermOnDisk, term);

    private void OnWake()
    {
        if (state.Role == RaftRole.Leader)
        {
            if (!leader.Wake())
            {
                roles.StepDown();
            }
            else if (leader.NeedsNewTerm && state.MayCampaign)
            {
                roles.RenewTerm();
            }

            return;
        }

        follower.Wake();
        roles.CampaignIfDue();
    }

    private void OnHeard(MemberId peer)
    {
        state.Suspicions.Heard(peer);
        if (state.Role == RaftRole.Leader)
        {
            leader.Heard(peer);
        }
        else if (peer == state.Leader)
        {
            roles.Follow(peer);
            follower.HearLeader();
        }
    }

    /// <summary>The member acts at the next Wake. So a message of the leader that waits behind this event comes first.</summary>
    private void OnSuspected(PeerSuspected suspected)
    {
        if (state.Role == RaftRole.Leader)
        {
            leader.Suspect(suspected);
        }
        else if (suspected.Peer == state.Leader && timer.IsSticky)
        {
            follower.SuspectLeader(suspected.IsDisconnected);
        }
    }

    private void RefuseProposals(IReadOnlyList<ProposalItem> items)
    {
        for (int i = 0; i < items.Count; i++)
        {
            state.Output.Proposals.Add(new ProposalResponse(items[i].Tag, ProposalRefusal.NotLeader, 0, 0));
        }
    }
}
