using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// What a member does while it leads: it appends proposals to its log, sends them to the other members, and decides
/// when they are committed.
/// </summary>
/// <remarks>
/// <para>A write may be acknowledged only when no crash and no later election can take it away. An entry is safe in
/// that sense, or <i>committed</i>, once a quorum of the voters has flushed it, or a later entry, and that entry is of
/// the leader's own term: the next leader needs the vote of one of them, and gets that vote only if it has the entry
/// too. <see cref="AdvanceCommit"/> has the exact rule. To follow a write, read <see cref="Propose"/>,
/// <see cref="OnAppendAccepted"/> and then that method.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A leader only adds to its log. It never changes or cuts an entry.</item>
/// <item>Its own copy of an entry counts only once it is flushed, like any other. It sends the entry before that, so
/// all disks write at the same time (rule L8).</item>
/// <item>A leader that hears no quorum steps down, because the others may have replaced it (rule E2).</item>
/// </list>
/// <para>This class only coordinates. <see cref="Replicator"/> tracks what each member has and sends the rest,
/// <see cref="LeaderReads"/> answers reads, and the other fields each own one further task.</para>
/// </remarks>
internal sealed class Leader
{
    private readonly CoreState state;
    private readonly ConfirmationRounds rounds = new();
    private readonly LeaderLog log;
    private readonly LeaderPromises promises;
    private readonly LeaderLeases leases;
    private readonly Counters counters;
    private readonly Replicator replicator;
    private readonly QuorumContact contact;
    private readonly LeaderReads reads;
    private readonly LeadershipTransfer transfer;
    private readonly ProposalBudget budget;
    private readonly LeaderProposals proposals;
    private readonly ConfigurationChanges changes;
    private readonly MissingMembers missing;
    private readonly Successors successors;
    private long nextHeartbeat;

    /// <summary>The commit index at the start of this step. If it has moved by the end, the members are told.</summary>
    private long committedBefore;

    /// <summary>
    /// True if this step has found where a member's log agrees with ours. That member got no commit notices during the
    /// search, so it needs one now even if the commit index has not moved.
    /// </summary>
    private bool isNoticeDue;

    public Leader(CoreState state)
    {
        this.state = state;
        AwaitedEntries awaited = new(state);
        log = new LeaderLog(state, awaited);
        promises = new LeaderPromises(state, log, rounds);
        leases = new LeaderLeases(state, log, promises, awaited);
        counters = new Counters(state, leases);
        replicator = new Replicator(state, rounds, counters, promises);
        contact = new QuorumContact(state, rounds, replicator);
        reads = new LeaderReads(state, log, rounds, replicator, counters);
        transfer = new LeadershipTransfer(state, replicator, reads, leases);
        budget = new ProposalBudget(state.Options.UncommittedBytes);
        proposals = new LeaderProposals(state, log, budget, transfer);
        changes = new ConfigurationChanges(state, log, replicator, transfer, leases);
        missing = new MissingMembers(state);
        successors = new Successors(state);
    }

    /// <inheritdoc cref="RaftCore.Transferring"/>
    public bool Transferring => transfer.IsActive;

    /// <inheritdoc cref="RaftCore.IsConfirmed"/>
    public bool IsConfirmed => state.Commit >= log.FirstOfTerm;

    /// <summary>The time at which <see cref="Wake"/> must be called at the latest.</summary>
    public long NextDeadline =>
        Math.Min(
            Math.Min(nextHeartbeat, Math.Min(reads.NextDeadline, leases.NextDeadline)),
            Math.Min(transfer.Deadline, contact.Deadline)
        );

    /// <summary>
    /// The leader's own read lease. Its reads must see its commit index, and also each entry that a far member may
    /// have committed sooner by its own count (rule E9).
    /// </summary>
    public HeldLease ReadLease => new(leases.UsableUntil, Math.Max(state.Commit, counters.Countable), IsInLog: true);

    /// <inheritdoc cref="RaftCore.GrantedLeases"/>
    public IReadOnlyList<GrantedLease> GrantedLeases => leases.Granted;

    /// <inheritdoc cref="RaftCore.QuorumIndex"/>
    public long QuorumIndex => Math.Min(replicator.MatchReached(), state.Log.LastIndex);

    /// <summary>
    /// True if members want read leases, and this leader may grant none in this term. That follows a failed transfer of
    /// leadership, whose <see cref="TimeoutNow"/> could still arrive and start an election at any moment (rule G5).
    /// </summary>
    public bool NeedsNewTerm =>
        leases is { AreOn: true, AreSuspended: true } && !transfer.IsActive && promises.AreWanted;

    /// <summary>Who would take over if this leader died, and how soon. It is renewed at each heartbeat.</summary>
    public FailoverEstimate? NextFailover { get; private set; }

    /// <inheritdoc cref="RaftCore.SuccessorCommitTime"/>
    public long? SuccessorCommitTime =>
        successors.BestRoundTrip() is { } roundTrip && contact.IsCongested(roundTrip)
            ? roundTrip + state.FlushTime
            : null;

    /// <inheritdoc cref="RaftCore.UncommittedBytes"/>
    public long UncommittedBytes => budget.UncommittedBytes;

    /// <summary>What the leader knows of each member, itself included, by position in the configuration.</summary>
    public ReadOnlySpan<Progress> Members => replicator.Members;

    /// <inheritdoc cref="Replicator.Pins"/>
    public IEnumerable<long> Pins => replicator.Pins;

    /// <summary>
    /// Starts to lead, and appends an empty entry. The leader cannot know which entries of earlier terms are committed
    /// until an entry of its own term is (<see cref="AdvanceCommit"/>), and it must not wait for a client to send one.
    /// </summary>
    /// <param name="votes">The votes that have elected this member. They say where the voters' logs end.</param>
    public void Begin(IReadOnlyList<VoteResponse> votes)
    {
        log.Begin();
        contact.Begin();
        leases.Begin();
        counters.Begin();
        replicator.Begin(votes);
        successors.Rank(replicator);
        budget.Clear();
        transfer.End();
        changes.Begin();
        missing.Begin();
        NextFailover = null;
        nextHeartbeat = state.Now + state.Options.HeartbeatNanoseconds;
        committedBefore = state.Commit;
        AppendNoOp(state.Options.LeaderNote);
    }

    /// <summary>
    /// Stops leading, and refuses the waiting reads. It fails no write, because the next leader may still commit an
    /// entry that this one has appended (rule P3).
    /// </summary>
    public void End()
    {
        reads.RefuseAll();
        transfer.End();
        budget.Clear();
    }

    /// <summary>
    /// Appends proposals to the log and sends them out. <see cref="Output.Proposals"/> gets the index or the refusal of
    /// each.
    /// </summary>
    /// <param name="items">The proposals.</param>
    /// <param name="senders">The other members that wait for some of them. A far one may count the commit itself (rule
    /// E9).</param>
    public void Propose(IReadOnlyList<ProposalItem> items, IReadOnlyList<MemberId> senders)
    {
        if (!proposals.Append(items))
        {
            return;
        }

        for (int i = 0; i < senders.Count; i++)
        {
            if (replicator.Find(senders[i]) is { } sender)
            {
                counters.Proposed(sender, replicator.Members);
            }
        }

        Replicate();
    }

    /// <summary>Appends an entry that changes no state.</summary>
    public void AppendNoOp(ReadOnlyMemory<byte> note = default)
    {
        log.Append(EntryKind.NoOp, note);
        Replicate();
    }

    /// <inheritdoc cref="ConfigurationChanges.TryBegin"/>
    public bool ProposeConfiguration(Configuration wanted)
    {
        if (!changes.TryBegin(wanted))
        {
            return false;
        }

        Replicate();
        return true;
    }

    /// <summary>
    /// Notes how far a member has flushed the log, commits what a quorum now has, and sends the member more.
    /// </summary>
    public void OnAppendAccepted(AppendAccepted accepted)
    {
        if (replicator.Find(accepted.From) is not { } member)
        {
            return;
        }

        NoteResponse(member, accepted.Round);

        // No follower of this term can have more than the leader, so nothing may be built on such a claim.
        if (accepted.Match > state.Log.LastIndex)
        {
            return;
        }

        bool wasProbing = !member.Replicating;
        if (member.Accepted(accepted.Match, state.Log.Log.BaseIndex, accepted.Round))
        {
            AdvanceCommit();
        }

        member.CatchesUp &= member.Match < state.Commit;
        isNoticeDue = wasProbing && member.Replicating;
        replicator.SendAppends(member);
        transfer.OrderCampaign();
    }

    /// <summary>Goes back to where the member's log may agree with this one, and tries again from there.</summary>
    public void OnAppendRefused(AppendRefused refused)
    {
        if (replicator.Find(refused.From) is not { } member)
        {
            return;
        }

        NoteResponse(member, refused.Round);

        // If the hint lies before the first entry that this log still has, the member will need a snapshot.
        long retry =
            refused.HintIndex < state.Log.Log.BaseIndex
                ? refused.HintIndex
                : state.Log.LastWithTermAtMost(refused.HintIndex, refused.HintTerm);
        if (member.Refused(refused.PreviousIndex, retry, refused.Round))
        {
            replicator.SendAppends(member);
            replicator.AskSnapshot(member);
        }
    }

    /// <summary>
    /// Notes that a member has responded to a round of heartbeats, and resends to that member whatever may have been
    /// lost.
    /// </summary>
    public void OnHeartbeatResponse(HeartbeatResponse response)
    {
        if (replicator.Find(response.From) is not { } member)
        {
            return;
        }

        member.Heard(state.Now);
        member.LacksState = response.LacksState;

        // The bits mean other members if the sender does not have this configuration yet.
        member.Hears = member.Match >= state.Configurations.Index ? response.ConnectedBits : 0;
        if (response.Round == HeartbeatResponse.ToChunk)
        {
            // A request is still on its way to the member. To send it again would block the link for even longer.
            return;
        }

        member.Report = response.Report ?? member.Report;
        if (response.PromiseDuration > 0)
        {
            promises.OnPromise(response);
        }

        long roundTrip = rounds.Age(response.Round, state.Now);
        if (member.AckRound(response.Round))
        {
            if (roundTrip >= 0)
            {
                member.ObserveRoundTrip(roundTrip);
            }

            ConfirmRounds();
        }

        ResumeSending(member);
    }

    /// <summary>Takes a request for a read index, from this member or another (<see cref="LeaderReads"/>).</summary>
    public void RequestRead(MemberId from, ulong incarnation, ulong requestId)
    {
        // During a transfer, the successor may lead and acknowledge writes before this member hears of it (rule E6).
        if (transfer.IsActive)
        {
            reads.Respond(from, incarnation, requestId, ReadResponse.Refused);
            return;
        }

        // A sole voter gets no responses, so it confirms its rounds itself: first the open one, then the request's.
        if (replicator.IsSoleVoter)
        {
            ConfirmRounds();
        }

        reads.Request(from, incarnation, requestId);
        if (replicator.IsSoleVoter)
        {
            ConfirmRounds();
        }
    }

    public void OnLeaseRequest(ReadLeaseRequest request)
    {
        leases.OnReceived(request, request.Received);
        if (replicator.Find(request.From) is { } member)
        {
            leases.OnRequest(request, member);
        }

        OnLeasesChanged();
    }

    public void OnLeaseReceipt(ReadLeaseReceipt receipt)
    {
        leases.OnReceived(receipt, receipt.Received);
        OnLeasesChanged();
    }

    public void OnLeaseRelease(ReadLeaseRelease release)
    {
        leases.OnRelease(release);
        OnLeasesChanged();
    }

    /// <inheritdoc cref="LeaderLeases.LimitOf"/>
    public long CommitLimitOf(GrantedLease lease) => leases.LimitOf(lease);

    /// <summary>Notes a sign of life from a peer.</summary>
    public void Heard(MemberId peer) => replicator.Find(peer)?.Heard(state.Now);

    /// <summary>
    /// Tries to raise the commit index after a flush of the leader's own log, which may complete a quorum.
    /// </summary>
    public void Flushed() => AdvanceCommit();

    /// <summary>
    /// Notes that this member has applied up to an index, which makes room for more proposals (rule P5).
    /// </summary>
    public void Applied(long index) => budget.Applied(index);

    /// <summary>
    /// Stops counting a member towards the quorum that this leader hears, because the failure detector suspects it.
    /// That lasts until that member is heard again.
    /// </summary>
    public void Suspect(PeerSuspected suspected)
    {
        if (suspected.Peer == state.Self || replicator.Find(suspected.Peer) is not { } member)
        {
            return;
        }

        contact.Suspect(member);
        if (suspected.IsDisconnected)
        {
            member.ProbeAgain();
        }
    }

    /// <summary>
    /// Returns whether this leader may step down because its links are too narrow. If so, it reports them as slow for a
    /// while, so that no leader makes way for it (rule E8).
    /// </summary>
    public bool TryResignForNarrowLinks()
    {
        // The longest log may have won this member another term. If a second voter has failed too, all links may be narrow.
        bool isHopeless = state.Now < state.SlowLinksUntil && successors.AnyHasSlowLinks;
        if (isHopeless || !contact.TryResign())
        {
            return false;
        }

        state.SlowLinksUntil = state.Now + FailoverReport.SlowLinksFor;
        return true;
    }

    /// <inheritdoc cref="LeadershipTransfer.Begin"/>
    public void BeginTransfer(MemberId target) => transfer.Begin(target);

    /// <summary>
    /// Notes the commit index before each event that the core handles as the leader, so that the members can be told
    /// afterwards if it has moved. A sole voter also confirms its own leadership here.
    /// </summary>
    public void BeginStep()
    {
        committedBefore = state.Commit;
        isNoticeDue = false;
        if (replicator.IsSoleVoter)
        {
            contact.ConfirmAlone();
        }
    }

    /// <summary>
    /// Runs after each event, and tells the members of a new commit index at once. Their callers wait for it.
    /// </summary>
    public void EndStep()
    {
        if (changes.TryLeaveJoint())
        {
            Replicate();
        }

        state.Missing = missing.Find(replicator.Members);
        if (state.Commit >= state.Configurations.Index && committedBefore < state.Configurations.Index)
        {
            // The members that lose their vote by this configuration were not sent it until it was committed (rule E4).
            replicator.SendAppends();
        }

        if (state.Commit > committedBefore || isNoticeDue)
        {
            replicator.SendCommitNotices();
        }
    }

    /// <summary>Handles the deadlines that have passed, and sends the periodic heartbeat if it is due.</summary>
    /// <returns>False if this member must step down: it hears no quorum (rule E2), or a successor has better links
    /// (rule E8).</returns>
    public bool Wake()
    {
        if (contact.IsLost())
        {
            return false;
        }

        transfer.GiveUpIfOverdue();
        if (leases.Expire())
        {
            OnLeasesChanged();
        }

        if (state.Now >= nextHeartbeat)
        {
            if (state.WantsReadLease)
            {
                promises.Want();
            }

            contact.Sample(nextHeartbeat);
            if (TryResignForBetterLinks())
            {
                return false;
            }

            SendPeriodicHeartbeat();
        }

        reads.SendRoundIfDue();
        return true;
    }

    /// <summary>
    /// Raises the commit index as far as it is safe. All earlier entries commit together with the one at that index.
    /// </summary>
    /// <remarks>
    /// <para>An entry commits when all of these hold (rule E5):</para>
    /// <list type="number">
    /// <item>A quorum has flushed it. That is a majority of the voters, and in two datacenters if the cluster asks for
    /// it.</item>
    /// <item>It is of this leader's term. An entry of an earlier term can be on a majority and still be overwritten,
    /// because a member whose last entry has a term between the two could win an election (figure 8 of the Raft paper).
    /// Once an entry of this term is on a majority, no such member can win.</item>
    /// <item>Each holder of a read lease has received it, if it may change what that holder reads (rules G3 and G9).
    /// Read leases are off by default.</item>
    /// </list>
    /// </remarks>
    private void AdvanceCommit()
    {
        long index = Math.Min(QuorumIndex, leases.CommitLimit);
        if (index <= state.Commit)
        {
            return;
        }

        bool isOfThisTerm = index >= log.FirstOfTerm;
        if (isOfThisTerm && state.CommitTo(index))
        {
            budget.Committed(index);
            reads.Serve();
        }
    }

    /// <summary>Sends new entries to the other members, and commits them if the leader's own flush is enough.</summary>
    private void Replicate()
    {
        replicator.SendAppends();
        AdvanceCommit();
    }

    private void SendPeriodicHeartbeat()
    {
        leases.Check(replicator);
        nextHeartbeat = state.Now + state.Options.HeartbeatNanoseconds;
        missing.Sample();
        state.Missing = missing.Find(replicator.Members);
        successors.Rank(replicator);
        promises.Measure(replicator.Members, leases);
        NextFailover = successors.Estimate(leases.AreOn && promises.AreWanted ? promises.Duration : 0);
        replicator.StartRound(successors);
        replicator.CheckStalled();
        ConfirmRounds();
    }

    private void NoteResponse(Progress member, long round)
    {
        member.Heard(state.Now);
        if (member.AckRound(round))
        {
            ConfirmRounds();
        }
    }

    /// <summary>
    /// Sends to a member that has just shown that it is alive, in case an earlier request or its answer was lost.
    /// </summary>
    private void ResumeSending(Progress member)
    {
        if (member.Replicating)
        {
            // Sending may have stopped before a damaged entry of our log, which has been repaired since (rule L11).
            replicator.SendAppends(member);
            return;
        }

        member.ProbePaused = false;
        if (member.Next > state.Log.LastIndex)
        {
            replicator.SendEmptyAppend(member);
        }
        else
        {
            replicator.SendAppends(member);
        }

        replicator.AskSnapshot(member);
    }

    /// <summary>
    /// Returns whether this leader gives up, because its links keep stalling and a successor has better ones (rule E8).
    /// It does not transfer leadership: over such links, a transfer could stop all writes until its deadline.
    /// </summary>
    private bool TryResignForBetterLinks() => contact.IsUnsteady && successors.HaveBetterLinks && contact.TryResign();

    /// <summary>
    /// Continues what may have waited for the holder of a read lease: a commit, or a transfer of leadership.
    /// </summary>
    private void OnLeasesChanged()
    {
        AdvanceCommit();
        transfer.OrderCampaign();
    }

    /// <summary>
    /// Answers the reads that waited for a round of heartbeats, if a quorum has now confirmed that round.
    /// </summary>
    private void ConfirmRounds()
    {
        if (contact.Confirm())
        {
            reads.Serve();
            reads.SendRoundIfDue();
        }
    }
}
