using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Routes the calls on this member to the parts that serve them: writes, reads, transfers of leadership and changes of
/// the configuration. It also takes the writes that other members forward to this one as their leader.
/// </summary>
internal sealed class ReplicaCalls(
    RaftCore core,
    ConsensusDriver consensus,
    CallAdmission gate,
    Proposer proposer,
    Forwarder forwarder,
    LeaderIntake intake,
    ObserverRelay relay,
    ReadBarrier reads,
    Transfers transfers,
    MembershipRequests changes,
    List<ForwardMessage> outbox
)
{
    /// <summary>The leader and term that the waiting reads were last told of.</summary>
    private (MemberId Leader, long Term) lastLeader;

    /// <summary>
    /// The member that the waiting writes were last told to go to, which is the leader or the likely winner of an
    /// election, and the term at that time.
    /// </summary>
    private (MemberId Leader, long Term) lastExpected;

    /// <summary>The time at which <see cref="Advance"/> must be called at the latest, in ns.</summary>
    public long NextDeadline =>
        Math.Min(
            Math.Min(Math.Min(gate.NextDeadline, transfers.NextDeadline), changes.NextDeadline),
            Math.Min(proposer.SweepAt, reads.SweepAt)
        );

    /// <summary>Takes a caller's request. A replica that has failed or closes still responds, with an error.</summary>
    public void Take(long now, CallerEvent one)
    {
        switch (one)
        {
            case ProposalRequested e:
                proposer.Submit(now, e.Request, gate.Refusal(now, isWrite: true));
                break;
            case RelayRequested e:
                relay.Take(now, e, core.Leader, gate.Refusal(now, isWrite: true));
                break;
            case ReadRequested e:
                reads.Submit(now, e.Request, gate.Refusal(now, isWrite: false), core.Term);
                break;
            case TransferRequested e:
                transfers.Begin(now, e.Request);
                break;
            case HandOver e:
                if (!gate.IsClosed)
                {
                    consensus.Step(now, new TransferLeadership(e.Target));
                }

                break;
            case MembershipRequested e:
                changes.Submit(now, e.Request, gate.Refusal(now, isWrite: true));
                break;
            case ConfigurationRequested e:
                if (!gate.IsClosed && IsInForce(e.Basis))
                {
                    consensus.Step(now, new ProposeConfiguration(e.Configuration));
                }

                break;
            case ProposalAbandoned e:
                proposer.Abandon(e.Request, e.Part);
                break;
            case ReadAbandoned e:
                reads.Abandon(e.Request);
                break;
            default:
                throw new ArgumentException($"unknown event {one}", nameof(one));
        }
    }

    private bool IsInForce(ConfigurationAt basis)
    {
        return core.Configurations[^1] == basis;
    }

    /// <summary>
    /// Takes a message of the forward channel: another member's writes or changes, or the leader's response to ours.
    /// </summary>
    public void Take(long now, ForwardMessage message)
    {
        switch (message)
        {
            case ForwardProposals proposals:
                intake.Add(proposals);
                break;
            case ForwardReceipts receipts:
                foreach (ProposalResponse response in receipts.Responses)
                {
                    if (!relay.OnReceipt(now, response))
                    {
                        proposer.OnReceipt(now, response);
                    }
                }

                break;
            case ForwardChange change:
                changes.Take(now, change);
                break;
            case ForwardChangeOutcome outcome:
                changes.Take(now, outcome);
                break;
            default:
                throw new ArgumentException($"unknown message {message}", nameof(message));
        }
    }

    /// <summary>
    /// Sends the writes and the request for a read index that this step has collected to the leader together, and
    /// handles the deadlines that have passed.
    /// </summary>
    public void Advance(long now)
    {
        NoticeLeader(now);
        gate.NoticeQuorum(now);
        if (now >= proposer.SweepAt)
        {
            proposer.Sweep(now, gate.Expired);
        }

        if (now >= reads.SweepAt)
        {
            reads.Sweep(now, gate.Expired);
        }

        SendProposals(now);
        if (core.Role != RaftRole.Candidate)
        {
            // A candidate keeps its voters' writes until it has won, so the first round trip of its term carries them.
            intake.Propose(now);
            relay.TakeLocalReceipts(now);
        }

        ulong round = reads.NextRound(now);
        if (round != 0)
        {
            consensus.Step(now, new ReadIndexRequested(round));
        }

        changes.Advance(now);
        transfers.Check(now);
    }

    /// <summary>
    /// Fails every waiting caller with this error and with what is known of its call, because the replica stops.
    /// </summary>
    public void ConcludeAll(RaftErrorCode code)
    {
        proposer.ConcludeAll(code);
        reads.FailAll(code);
        transfers.FailAll(code);
        changes.FailAll(code);
    }

    /// <summary>Lets the waiting reads and writes retry if the leader or the term has changed.</summary>
    private void NoticeLeader(long now)
    {
        if (!core.Leader.IsNone && (core.Leader, core.Term) != lastLeader)
        {
            lastLeader = (core.Leader, core.Term);
            reads.OnLeaderChanged(now);
        }

        if (!core.ExpectedLeader.IsNone && (core.ExpectedLeader, core.Term) != lastExpected)
        {
            lastExpected = (core.ExpectedLeader, core.Term);
            proposer.OnLeaderChanged();
        }
    }

    /// <summary>
    /// Sends the waiting writes to the leader, which may be this member. During an election, they go to the candidate
    /// that this member has voted for.
    /// </summary>
    private void SendProposals(long now)
    {
        int before = outbox.Count;
        proposer.Pump();
        forwarder.Flush(now, core.ExpectedLeader, intake.Local);
        if (outbox.Count > before)
        {
            proposer.NoticeSent(now);
        }
    }
}
