using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Gathers all proposals of one step, both forwarded and local, and passes them to the core as one batch. It then
/// returns each receipt or refusal to the sender of that proposal.
/// </summary>
/// <remarks>
/// Every body is verified before it can be appended (rule L10). Proposals stay here beyond a step only while this
/// member is a candidate. That lasts two election timeouts at most, and each voter bounds what it sends (rule P5).
/// </remarks>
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

    /// <summary>
    /// For each forwarded proposal among those that go to the core together, the message that brought it and its
    /// position in that message.
    /// </summary>
    private readonly List<(int Message, int Position)> origins = [];

    /// <summary>
    /// This member's own proposals that go to the core with this step's batch. The forwarder adds them.
    /// </summary>
    public List<Pending> Local { get; } = [];

    public void Add(ForwardProposals message) => forwarded.Add(message);

    /// <summary>
    /// Passes the proposals that have arrived in this step to the core, and tells each sender the index of its entry,
    /// or the refusal. Call it once in a step.
    /// </summary>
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

    /// <summary>
    /// Returns the event that passes all of this step's proposals with a valid checksum to the core, or null if there
    /// is none. Each item's tag is its position in the event.
    /// </summary>
    /// <param name="receipts">The receipts for each forwarded message. Each starts as the refusal <c>Invalid</c>, which
    /// stays if the body is damaged.</param>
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
            // A body may wait in memory through a whole election. No member could apply a damaged one.
            pending.ThrowIfDamaged();
            origin.Add(self, pending.Count);
            items.Add(new ProposalItem((ulong)items.Count, pending.Kind, pending.Body));
        }

        return items.Count == 0 ? null : new Propose(items) { Senders = senders };
    }

    /// <summary>
    /// Stores the core's response to a forwarded proposal in the receipts for its sender. For a proposal of this
    /// member, it passes the response to the proposer.
    /// </summary>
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

    /// <summary>
    /// Sends each member the leader's responses to the proposals that it has forwarded, and forgets this step's
    /// proposals.
    /// </summary>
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
