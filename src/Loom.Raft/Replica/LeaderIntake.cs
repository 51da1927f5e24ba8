using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Gathers everything that wants to be appended here in one step, forwarded or local, into one Propose, and sends each
/// response back to where it came from.
/// Every body is verified before it can be appended (L10). Only a candidate keeps writes in here beyond a step:
/// for two election timeouts at most, and each voter bounds what it sends (P5).
/// </summary>
internal sealed class LeaderIntake(
    MemberId self,
    ConsensusDriver consensus,
    Proposer proposer,
    WriteOrigins origin,
    List<ForwardMessage> outbox
)
{
    private readonly List<ForwardProposals> forwarded = [];
    private readonly List<ProposalItem> items = [];
    private readonly List<MemberId> senders = [];
    private readonly List<(int Message, int Position)> origins = [];

    /// <summary>Local proposals that the forwarder brought here.</summary>
    public List<Pending> Local { get; } = [];

    public void Add(ForwardProposals message) => forwarded.Add(message);

    /// <summary>Once in a step.</summary>
    public void Propose(long now)
    {
        if (forwarded.Count == 0 && Local.Count == 0)
        {
            return;
        }

        if (Gather(out ProposalResponse[][] receipts) is { } propose)
        {
            foreach (ProposalResponse response in consensus.Step(now, propose).Proposals)
            {
                Respond(now, response, receipts);
            }
        }

        Finish(receipts);
    }

    /// <summary>What to propose; the tag of each is its position. Null if there is nothing.</summary>
    private Propose? Gather(out ProposalResponse[][] receipts)
    {
        items.Clear();
        origins.Clear();
        senders.Clear();
        receipts = forwarded.Count == 0 ? [] : new ProposalResponse[forwarded.Count][];
        for (int m = 0; m < forwarded.Count; m++)
        {
            IReadOnlyList<ProposalItem> bodies = forwarded[m].Items;
            senders.Add(forwarded[m].From);
            receipts[m] = new ProposalResponse[bodies.Count];
            for (int i = 0; i < bodies.Count; i++)
            {
                receipts[m][i] = new ProposalResponse(bodies[i].Tag, ProposalRefusal.Invalid, 0, 0);
                if (Envelope.Verify(bodies[i].Kind, bodies[i].Body.Span, out _))
                {
                    items.Add(new ProposalItem((ulong)items.Count, bodies[i].Kind, bodies[i].Body));
                    origins.Add((m, i));
                    origin.Add(forwarded[m].From, Envelope.CountOf(bodies[i].Body.Span));
                }
            }
        }

        foreach (Pending pending in Local)
        {
            origin.Add(self, pending.Count);
            items.Add(new ProposalItem((ulong)items.Count, pending.Kind, pending.Body));
        }

        return items.Count == 0 ? null : new Propose(items) { Senders = senders };
    }

    /// <summary>Takes one response of the core.</summary>
    private void Respond(long now, in ProposalResponse response, ProposalResponse[][] receipts)
    {
        int item = (int)response.Tag;
        if (item < origins.Count)
        {
            (int message, int position) = origins[item];
            receipts[message][position] = response with { Tag = receipts[message][position].Tag };
        }
        else
        {
            proposer.OnResponseHere(now, Local[item - origins.Count], response);
        }
    }

    /// <summary>Sends the receipts and forgets.</summary>
    private void Finish(ProposalResponse[][] receipts)
    {
        for (int m = 0; m < receipts.Length; m++)
        {
            outbox.Add(new ForwardReceipts(self, forwarded[m].From, receipts[m]));
        }

        forwarded.Clear();
        Local.Clear();
        items.Clear();
    }
}
