namespace Loom.Raft.Consensus;

/// <summary>
/// Turns proposals into entries of the leader's log. It refuses them during a transfer of leadership (rule E6), and
/// while too many bytes are uncommitted or unapplied (rule P5).
/// </summary>
internal sealed class LeaderProposals(
    CoreState state,
    LeaderLog log,
    ProposalBudget budget,
    LeadershipTransfer transfer
)
{
    /// <summary>
    /// Appends the proposals that it does not refuse to the leader's log, and adds the new entry's index or a refusal
    /// for each one to <see cref="Output.Proposals"/>. Returns whether any was appended.
    /// </summary>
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
