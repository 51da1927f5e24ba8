using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Leads a term: sends what the others lack, counts their responses, and commits. What a leader decides on the way has a
/// class of its own: <see cref="LeaderProposals"/>, <see cref="LeaderReads"/>, <see cref="ConfigurationChanges"/>,
/// <see cref="LeadershipTransfer"/>, <see cref="QuorumContact"/>, <see cref="LeaderLeases"/>.
/// </summary>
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
    private long committedBefore;

    /// <summary>
    /// A member was found where the logs agree: it may lack the news of a commit that was announced while it was
    /// probed.
    /// </summary>
    private bool noticeDue;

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

    public bool Transferring => transfer.IsActive;

    /// <inheritdoc cref="RaftCore.IsConfirmed"/>
    public bool IsConfirmed => state.Commit >= log.FirstOfTerm;

    public long NextDeadline =>
        Math.Min(
            Math.Min(nextHeartbeat, Math.Min(reads.NextDeadline, leases.NextDeadline)),
            Math.Min(transfer.Deadline, contact.Deadline)
        );

    /// <summary>The leader's own lease. It sees each commit first, apart from those of counters (E9).</summary>
    public HeldLease ReadLease => new(leases.UsableUntil, Math.Max(state.Commit, counters.Countable), IsInLog: true);

    public IReadOnlyList<GrantedLease> GrantedLeases => leases.Granted;

    public long QuorumIndex => Math.Min(replicator.MatchReached(), state.Log.LastIndex);

    /// <summary>Members want read leases, and the order of a failed transfer forbids them for the rest of this term (G5).</summary>
    public bool NeedsNewTerm =>
        leases is { AreOn: true, AreSuspended: true } && !transfer.IsActive && promises.AreWanted;

    /// <summary>As of the last heartbeat.</summary>
    public FailoverEstimate? NextFailover { get; private set; }

    public ReadOnlySpan<Progress> Members => replicator.Members;

    /// <inheritdoc cref="Replicator.Pins"/>
    public IEnumerable<long> Pins => replicator.Pins;

    /// <summary>
    /// The term begins with an entry of its own: only by it can the entries of former terms be known to be committed
    /// (E5, figure 8).
    /// </summary>
    /// <param name="votes">The responses that have elected this member.</param>
    public void Begin(IReadOnlyList<Message> votes)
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

    /// <summary>An entry that changes nothing.</summary>
    public void AppendNoOp(ReadOnlyMemory<byte> note = default)
    {
        log.Append(EntryKind.NoOp, note);
        Replicate();
    }

    /// <summary>Steps down: reads are refused; proposals keep waiting for what becomes of their entries (P3).</summary>
    public void End()
    {
        reads.RefuseAll();
        transfer.End();
        budget.Clear();
    }

    public void BeginStep()
    {
        committedBefore = state.Commit;
        noticeDue = false;
        if (replicator.IsSoleVoter)
        {
            contact.ConfirmAlone();
        }
    }

    public void EndStep()
    {
        if (changes.TryLeaveJoint())
        {
            Replicate();
        }

        state.Missing = missing.Find(replicator.Members);
        if (state.Commit >= state.Configurations.Index && committedBefore < state.Configurations.Index)
        {
            // Members that have lost their vote may have it now.
            replicator.SendAppends();
        }

        if (state.Commit > committedBefore || noticeDue)
        {
            replicator.SendCommitNotices();
        }
    }

    /// <summary>False: this leader must step down. It has lost its quorum (E2), or a successor has better links (E8).</summary>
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
            if (HasWorseLinks())
            {
                return false;
            }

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

        reads.SendRoundIfDue();
        return true;
    }

    /// <inheritdoc cref="LeaderLeases.LimitOf"/>
    public long CommitLimitOf(GrantedLease lease) => leases.LimitOf(lease);

    public void Heard(MemberId peer) => replicator.Find(peer)?.Heard(state.Now);

    public void Flushed() => AdvanceCommit();

    public void Applied(long index) => budget.Applied(index);

    public void OnAppendResponse(Message m)
    {
        if (replicator.Find(m.From) is not { } member)
        {
            return;
        }

        member.Heard(state.Now);
        if (member.AckRound(m.Round))
        {
            ConfirmRounds();
        }

        if (m.Reject)
        {
            // A hint below the base: the logs agree nowhere in what is left of this one.
            long retry =
                m.RejectHint < state.Log.Log.BaseIndex
                    ? m.RejectHint
                    : state.Log.LastWithTermAtMost(m.RejectHint, m.LogTerm);
            if (member.Refused(m.Index, retry, m.Round))
            {
                replicator.SendAppends(member);
                replicator.AskSnapshot(member);
            }

            return;
        }

        // A match beyond the log's end cannot come from a follower of this term; nothing is built on it.
        if (m.Index <= state.Log.LastIndex)
        {
            bool found = !member.Replicating;
            if (member.Accepted(m.Index, state.Log.Log.BaseIndex, m.Round))
            {
                AdvanceCommit();
            }

            member.CatchesUp &= member.Match < state.Commit;
            noticeDue = found && member.Replicating;
            replicator.SendAppends(member);
            transfer.OrderCampaign();
        }
    }

    public void OnHeartbeatResponse(Message m)
    {
        if (replicator.Find(m.From) is not { } member)
        {
            return;
        }

        member.Heard(state.Now);
        member.LacksState = m.Reject;
        member.Hears = member.Match >= state.Configurations.Index ? m.Context : 0;
        member.Report = m.Beat ?? member.Report;
        if (m.Promise > 0)
        {
            promises.OnPromise(m);
        }

        long roundTrip = rounds.Age(m.Round, state.Now);
        if (member.AckRound(m.Round))
        {
            if (roundTrip >= 0)
            {
                member.ObserveRoundTrip(roundTrip);
            }

            ConfirmRounds();
        }

        if (!member.Replicating)
        {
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
        else
        {
            // The last read may have ended before a damaged entry, which has a copy by now (L11).
            replicator.SendAppends(member);
        }
    }

    /// <summary>A request for a read lease, a receipt or a release. A holder may have left the configuration (G5).</summary>
    public void OnHolderMessage(Message m)
    {
        leases.OnReceipt(m);
        if (m.Kind == MessageKind.ReadLease && replicator.Find(m.From) is { } member)
        {
            leases.OnRequest(m, member);
        }

        OnLeasesChanged();
    }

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

    public void BeginTransfer(MemberId target) => transfer.Begin(target);

    public void RequestRead(MemberId from, ulong incarnation, ulong context)
    {
        // From the order to campaign on, another leader may exist before this one hears of it (E6).
        if (transfer.IsActive)
        {
            reads.Respond(from, incarnation, context, -1);
            return;
        }

        if (replicator.IsSoleVoter)
        {
            ConfirmRounds();
        }

        reads.Request(from, incarnation, context);
        if (replicator.IsSoleVoter)
        {
            ConfirmRounds();
        }
    }

    /// <summary>What was just appended goes to the others; a single voter may have committed it already.</summary>
    private void Replicate()
    {
        replicator.SendAppends();
        AdvanceCommit();
    }

    /// <summary>A transfer over such links would stop all writes until its deadline. So this leader just steps down.</summary>
    private bool HasWorseLinks() => contact.IsUnsteady && successors.HaveBetterLinks && contact.TryResign();

    private void OnLeasesChanged()
    {
        AdvanceCommit();
        transfer.OrderCampaign();
    }

    private void ConfirmRounds()
    {
        if (contact.Confirm())
        {
            reads.Serve();
            reads.SendRoundIfDue();
        }
    }

    /// <summary>
    /// E5: an index is committed once a CommitQuorum holds it flushed and its entry is of this term; what lies below it
    /// is committed by it.
    /// Counting replicas of an older term's entry would commit what a later leader may still overwrite (figure 8).
    /// G3: each holder of a read lease must have received it too, unless it lies outside the scope of the leases (G9).
    /// </summary>
    private void AdvanceCommit()
    {
        long index = Math.Min(replicator.MatchReached(), Math.Min(state.Log.LastIndex, leases.CommitLimit));
        if (index <= state.Commit)
        {
            return;
        }
        bool ofThisTerm = index >= log.FirstOfTerm;
        if (ofThisTerm && state.CommitTo(index))
        {
            budget.Committed(index);
            reads.Serve();
        }
    }
}
