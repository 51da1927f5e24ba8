using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Brings the writes of one process to its loop. If the seed shares entries (P7), a write waits as it does for a busy
/// loop, and later ones join it.
/// </summary>
internal sealed class WaitingWrites(SimCluster cluster, Action<long, Action> after, Action<ReplicaEvent> post)
{
    private ProposalRequest? open;

    public void Propose(SimMember.Ticket ticket, byte[] payload, long deadline)
    {
        bool mayShare =
            cluster.Swarm.WritesWait > 0
            && payload.Length <= SharedWrites.MaxWriteBytes
            && CommandWriter.MayShare(payload);
        if (mayShare && open?.Join(payload, reserved: false, ticket, began: 0) is > 0 and int part)
        {
            (ticket.Proposal, ticket.Part) = (open, part);
            cluster.Coverage.SharedWrites++;
            return;
        }

        Flush();
        ProposalRequest request = new(payload, deadline, caller: ticket) { MayShare = mayShare };
        ticket.Proposal = open = request;
        if (mayShare)
        {
            after(cluster.Swarm.WritesWait, () => Flush(request));
        }
        else
        {
            Flush();
        }
    }

    public void Abandon(SimMember.Ticket ticket)
    {
        Flush(ticket.Proposal);
        post(
            ticket.Proposal is { } proposal
                ? new ProposalAbandoned(proposal, ticket.Part)
                : new ReadAbandoned(ticket.Read!)
        );
    }

    private void Flush() => Flush(open);

    private void Flush(ProposalRequest? request)
    {
        if (request is not null && request == open)
        {
            open = null;
            post(new ProposalRequested(request));
        }
    }
}
