using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Serves the callers on this member: writes, reads, transfers of leadership, changes of the configuration. Writes that
/// other members forward to the leader come in here, too.
/// </summary>
internal sealed class ReplicaCalls(
    RaftCore core,
    ConsensusDriver consensus,
    CallGate gate,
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
    private (MemberId Leader, long Term) lastLeader;
    private (MemberId Leader, long Term) lastExpected;

    /// <summary>When <see cref="Advance"/> is due.</summary>
    public long NextDeadline =>
        Math.Min(
            Math.Min(Math.Min(gate.NextDeadline, transfers.NextDeadline), changes.NextDeadline),
            Math.Min(proposer.SweepAt, reads.SweepAt)
        );

    /// <summary>What a caller asks for. A failed or closed replica still responds.</summary>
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

    /// <summary>Writes of another member's callers, or what became of writes that were sent to the leader.</summary>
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

    /// <summary>Sends on what callers asked for, once for all of them, and checks their deadlines.</summary>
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
            // The writes of its voters wait in a candidate. So the first round trip of its term carries them.
            intake.Propose(now);
            relay.TakeLocalReceipts(now);
        }

        if (reads.NextRound(now) is var context && context != 0)
        {
            consensus.Step(now, new ReadIndexRequested(context));
        }

        changes.Advance(now);
        transfers.Check(now);
    }

    /// <summary>The replica ends: every caller learns what is known.</summary>
    public void ConcludeAll(RaftErrorCode code)
    {
        proposer.ConcludeAll(code);
        reads.FailAll(code);
        transfers.FailAll(code);
        changes.FailAll(code);
    }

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

    /// <summary>To the leader, which may be this member, or to the candidate of its vote.</summary>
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
