namespace Loom.Raft.Consensus;

/// <summary>
/// Admits proposals on the leader and appends them as entries. It refuses them during a transfer (E6), and beyond the
/// budget (P5).
/// </summary>
internal sealed class LeaderProposals(
    CoreState state,
    LeaderLog log,
    ProposalBudget budget,
    LeadershipTransfer transfer
)
{
    /// <summary>Responds to every item. True: something was appended.</summary>
    public bool Append(IReadOnlyList<ProposalItem> items)
    {
        Entry[] entries = new Entry[items.Count];
        int count = 0;
        long bytes = 0;
        long cost = 0;
        long next = state.Log.LastIndex + 1;
        long stamp = state.ClusterTime.StampAt(state.Now);
        for (int i = 0; i < items.Count; i++)
        {
            ProposalItem item = items[i];
            long itemCost = ProposalBudget.CostOf(item.Body.Length);
            ProposalRefusal refusal = Refusal(item, itemCost, cost);
            if (refusal != ProposalRefusal.None)
            {
                state.Output.Proposals.Add(new ProposalResponse(item.Tag, refusal, 0, 0));
                continue;
            }

            entries[count] = new Entry(next + count, state.Term, item.Kind, stamp, item.Body);
            state.Output.Proposals.Add(new ProposalResponse(item.Tag, ProposalRefusal.None, next + count, state.Term));
            count++;
            bytes += item.Body.Length;
            cost += itemCost;
        }

        if (count == 0)
        {
            return false;
        }

        budget.Add(next + count - 1, cost);
        log.Append(count == entries.Length ? entries : entries[..count], bytes);
        return true;
    }

    private ProposalRefusal Refusal(in ProposalItem item, long itemCost, long cost)
    {
        if (item.Kind is not (EntryKind.OpenSession or EntryKind.Command))
        {
            return ProposalRefusal.Invalid;
        }

        if (transfer.IsActive)
        {
            return ProposalRefusal.Transferring;
        }

        return budget.Admits(itemCost, cost) ? ProposalRefusal.None : ProposalRefusal.Overloaded;
    }
}
