using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// The Raft algorithm of one member. <see cref="Step"/> takes the time and one event, such as a message or a finished
/// flush, and returns what the member must send.
/// </summary>
/// <remarks>
/// <para>Bugs of consensus hide in rare orders of events, which threads and clocks make impossible to repeat. So the
/// core has no thread, reads no clock and does no I/O. It writes entries to the log's memory, and is told later that
/// they are on disk. The same events always give the same output, so the simulator can run this very code through
/// millions of faults and replay any failure from its seed (decision 0001).</para>
/// <para>The caller, Replica/ConsensusDriver, must give the core:</para>
/// <list type="bullet">
/// <item>a <see cref="Consensus.Wake"/> once <see cref="Output.NextDeadline"/> has passed. Messages that have already
/// arrived come first, so that a process that was paused reads its leader's heartbeats before it doubts the
/// leader;</item>
/// <item>a <see cref="LogFlushed"/> after each flush, and an <see cref="Applied"/> after each applied batch.</item>
/// </list>
/// <para>This class only dispatches events and shows the state. <see cref="MessageRouter"/> passes messages on,
/// <see cref="Leader"/> and <see cref="Follower"/> copy the log, and <see cref="RoleChanges"/> runs elections. All
/// times are nanoseconds of a monotonic clock.</para>
/// </remarks>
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

    /// <summary>
    /// After a long pause of the process, the member has until this time to reconnect before it reports a lost quorum
    /// (rule N5).
    /// </summary>
    private long reconnectsUntil = long.MinValue;

    /// <summary>
    /// Continues from what the log has recovered, as a follower. The first event must be a
    /// <see cref="Consensus.Wake"/>.
    /// </summary>
    /// <param name="options">The member's id, its timeouts and its limits.</param>
    /// <param name="log">The recovered log.</param>
    /// <param name="hardState">The recovered term and vote.</param>
    /// <param name="commitHint">An index that was committed before the restart. The true commit index may be
    /// higher.</param>
    /// <param name="configurations">Every configuration from the one in force at the log's base to the newest in the
    /// log, ascending by index.</param>
    /// <param name="lastClusterTime">The cluster time in the log's last entry, or at the log's base if it is
    /// empty.</param>
    /// <param name="now">The current time.</param>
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

    /// <summary>The leader of the current term, or None if this member does not know one.</summary>
    public MemberId Leader => state.Leader;

    /// <summary>True if this process has heard a leader since its start, or has led.</summary>
    public bool HasHadLeader => !follower.LastLeader.IsNone;

    /// <summary>
    /// The member to which writes should go: the leader, or else the candidate that this member has just voted for. It
    /// is None if there is neither.
    /// </summary>
    public MemberId ExpectedLeader =>
        state.Leader.IsNone && state.Role == RaftRole.Follower && timer.IsSticky ? state.Vote : state.Leader;

    public CoreInputs Inputs => state.Inputs;

    /// <summary>
    /// How long a flush of this log has lately taken. A vote needs a flush, so the timeouts of an election grow with it
    /// (rule E3).
    /// </summary>
    public long FlushTime
    {
        get => state.FlushTime;
        set => state.FlushTime = Math.Min(value, ElectionTimer.LongestFlushTimeouts * state.ElectionTimeout);
    }

    /// <summary>
    /// The times of the last failover that this member has won and completed with a commit, or null if there was none.
    /// </summary>
    public Failover? LastFailover => roles.LastFailover;

    /// <summary>
    /// Who would replace this leader, and how soon. It is null if this member does not lead, or no quorum would survive
    /// it.
    /// </summary>
    public FailoverEstimate? NextFailover => state.Role == RaftRole.Leader ? leader.NextFailover : null;

    /// <summary>
    /// How long a commit would take under the best successor of this leader, in ns. It is null unless messages queue on
    /// this leader's links now, and the other voters could do without it (rule E8).
    /// </summary>
    public long? SuccessorCommitTime => state.Role == RaftRole.Leader ? leader.SuccessorCommitTime : null;

    /// <summary>The bytes of the proposals that this leader has appended and not committed.</summary>
    public long UncommittedBytes => leader.UncommittedBytes;

    /// <summary>The highest index that this member knows to be committed.</summary>
    public long Commit => state.Commit;

    /// <summary>
    /// The members and settings in force. They are those of the newest configuration in the log, committed or not (rule
    /// E4).
    /// </summary>
    public Configuration Configuration => state.Quorum.Configuration;

    /// <summary>The configuration in force at the log's base and each later one, oldest first.</summary>
    public IReadOnlyList<ConfigurationAt> Configurations => state.Configurations.All;

    /// <summary>
    /// The cluster time, by which leases expire (rule T5). A leader returns what it would write into an entry now. Any
    /// other member returns the time in its last entry.
    /// </summary>
    public long ClusterTime =>
        state.Role == RaftRole.Leader ? state.ClusterTime.StampAt(state.Now) : state.ClusterTime.Last;

    /// <summary>
    /// Whether this member may vote and campaign. It may not until the cluster has recorded its data directory, because
    /// a member with a new disk has forgotten its earlier votes (rule E1). The caller sets it between two steps.
    /// </summary>
    public bool MayVote
    {
        get => state.MayVote;
        set
        {
            bool getsVote = value && !state.MayVote && state.Role == RaftRole.Follower && state.Leader.IsNone;
            state.MayVote = value;
            if (getsVote)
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

    /// <inheritdoc cref="Follower.LeaderHolds"/>
    public long LeaderHolds => follower.LeaderHolds;

    /// <summary>
    /// Adds the members that the leader cannot count on to a list. A follower names those of the leader's last
    /// heartbeat (<see cref="Consensus.MissingMembers"/>).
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
    /// Returns whether this member should refuse calls at once, because it has heard no leader for three election
    /// timeouts, or leads and has heard no quorum for that long (rule N5). A sole voter is its own quorum.
    /// </summary>
    public bool NoQuorum(long now) =>
        now - state.LeaderHeardAt > 3 * state.ElectionTimeout
        && now >= reconnectsUntil
        && !WakesFromPause(now)
        && !(state.Role == RaftRole.Leader && state.Quorum.IsSoleVoter(state.Quorum.PositionOf(state.Self)));

    /// <summary>
    /// The time by which a failover should have brought this member a new leader. If it has none by then, it is
    /// probably cut off (rule N5). The value is long.MaxValue while the member leads, or trusts its leader.
    /// </summary>
    public long CutOffAt =>
        state.Role == RaftRole.Leader || (timer.IsSticky && !state.Leader.IsNone)
            ? long.MaxValue
            : Math.Max(state.LeaderHeardAt + state.Suspicions.Timeout, state.PromisedUntil) + timer.ElectionTime;

    /// <summary>True while this member transfers its leadership, and therefore refuses proposals (rule E6).</summary>
    public bool Transferring => leader.Transferring;

    /// <summary>
    /// True if this member leads and has committed an entry of its own term. From then on, each entry of a former
    /// leader is either committed in this log or lost for good.
    /// </summary>
    public bool IsConfirmed => state.Role == RaftRole.Leader && leader.IsConfirmed;

    /// <inheritdoc cref="Replicator.Pins"/>
    public IEnumerable<long> Pins => state.Role == RaftRole.Leader ? leader.Pins : [];

    /// <summary>
    /// This member's read lease. If it has none, the value is a lease that has already ended (rule G4).
    /// </summary>
    public HeldLease ReadLease => state.Role == RaftRole.Leader ? leader.ReadLease : follower.ReadLease;

    /// <summary>
    /// The read leases that this leader has granted. Commits wait for their holders (rule G3). Other members have none.
    /// </summary>
    public IReadOnlyList<GrantedLease> GrantedLeases => state.Role == RaftRole.Leader ? leader.GrantedLeases : [];

    /// <summary>
    /// Returns the index up to which one of the <see cref="GrantedLeases"/> lets this leader commit (rules G3 and G9).
    /// </summary>
    public long CommitLimitOf(GrantedLease lease) => leader.CommitLimitOf(lease);

    /// <summary>
    /// The index that a quorum has flushed. It is ahead of <see cref="Commit"/> while a commit waits for the holder of
    /// a read lease. A member that does not lead returns its commit index.
    /// </summary>
    public long QuorumIndex => state.Role == RaftRole.Leader ? leader.QuorumIndex : state.Commit;

    /// <summary>
    /// Replaces the content of a list with what the leader knows of each other member. A follower leaves it empty.
    /// </summary>
    public void Peers(List<PeerView> into)
    {
        into.Clear();
        if (state.Role != RaftRole.Leader)
        {
            return;
        }

        foreach (Progress member in leader.Members)
        {
            if (member.Id != state.Self)
            {
                into.Add(PeerView.Of(member));
            }
        }
    }

    /// <summary>Runs the Raft algorithm for one event, such as a message, a proposal or a finished flush.</summary>
    /// <returns>What the caller must send and whom it must answer. The next call reuses the object.</returns>
    public Output Step(long now, RaftEvent @event)
    {
        RaftRole roleBefore = state.Role;
        long termBefore = state.Term;
        MemberId leaderBefore = state.Leader;
        state.Output.Clear();
        state.Now = now;
        if (WakesFromPause(now))
        {
            reconnectsUntil = now + (2 * state.ElectionTimeout);
        }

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
        state.Output.StateChanged |=
            roleBefore != state.Role || termBefore != state.Term || leaderBefore != state.Leader;
        return state.Output;
    }

    /// <summary>
    /// Returns whether the process has overslept its deadline by an election timeout, and had a quorum when it stopped.
    /// It has not listened since, so the silence of the others proves nothing.
    /// </summary>
    private bool WakesFromPause(long now) =>
        dueAt < now - state.ElectionTimeout && dueAt - state.LeaderHeardAt <= 3 * state.ElectionTimeout;

    private void Dispatch(RaftEvent @event)
    {
        bool leads = state.Role == RaftRole.Leader;
        switch (@event)
        {
            case MessageReceived received:
                messages.Route(received.Message);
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
                leader.RequestRead(state.Self, state.Options.Incarnation, read.RequestId);
                break;
            case ReadIndexRequested read:
                follower.RequestRead(read.RequestId);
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
            case ResignForLinks:
                if (leads && leader.TryResignForNarrowLinks())
                {
                    roles.StepDown();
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
    /// Tells the core that a term is flushed, so that messages of that term need not wait any more (rule L8). Otherwise
    /// the core would learn it only from the flush of the term's first entry, which is too late on a slow disk.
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
            follower.OnChunk();
        }
    }

    /// <summary>
    /// Handles the failure detector's suspicion that a peer is dead. It only sets timers. The member acts at the next
    /// Wake event, so a heartbeat that is already queued can still end the suspicion of the leader.
    /// </summary>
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
