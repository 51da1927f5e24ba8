using Loom.Raft.Consensus;
using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Replica;

/// <summary>
/// Records for <see cref="EntryHistory"/> which holder of a read lease each commit has waited for (rule G3). It costs
/// nothing while this member has granted no lease.
/// </summary>
internal sealed class HolderHistory(RaftCore core, IRaftLog log)
{
    private volatile PositionHistory? quorum;

    /// <summary>
    /// The members that have held a read lease. The array is replaced and never changed, so that readers need no lock.
    /// </summary>
    private volatile Holder[] holders = [];
    private bool hadLeases;

    /// <summary>
    /// Records how far the quorum and each holder of a read lease let the leader commit now. It allocates only for a
    /// member's first lease.
    /// </summary>
    public void Tick(long now)
    {
        IReadOnlyList<GrantedLease> leases = core.GrantedLeases;
        if (leases.Count == 0 && !hadLeases)
        {
            return;
        }

        hadLeases = leases.Count > 0;
        PositionHistory quorumHistory = quorum ??= new PositionHistory(0, 0);
        quorumHistory.Note(log, core.QuorumIndex, now);
        for (int i = 0; i < leases.Count; i++)
        {
            Find(leases[i].Holder).Lease = leases[i];
        }

        foreach (Holder holder in holders)
        {
            // A holder whose lease has just ended holds back no entry any more.
            if (holder.Lease is not null || holder.HadLease)
            {
                long passed = holder.Lease is { } lease ? core.CommitLimitOf(lease) : log.LastIndex;
                holder.Passed.Note(log, passed, now);
            }

            holder.HadLease = holder.Lease is not null;
            holder.Lease = null;
        }
    }

    /// <summary>
    /// Returns the holder of a read lease that was the last to let an entry commit, and the time in ns since which the
    /// commit had waited only for holders. Returns null if the commit waited for no holder.
    /// </summary>
    public (MemberId Holder, long Since)? Awaited(long index, long term, long committed) =>
        quorum?.Reached(index, term) is { } since
        && since < committed
        && Array.Find(holders, holder => holder.Passed.Reached(index, term) == committed) is { } last
            ? (last.Id, since)
            : null;

    private Holder Find(MemberId id)
    {
        foreach (Holder known in holders)
        {
            if (known.Id == id)
            {
                return known;
            }
        }

        holders = [.. holders.Where(known => known.HadLease || core.Configuration.Find(known.Id) is not null), new(id)];
        return holders[^1];
    }

    private sealed class Holder(MemberId id)
    {
        public MemberId Id => id;

        /// <summary>Records when this holder of a read lease let the leader commit up to each index.</summary>
        public PositionHistory Passed { get; } = new(0, 0);

        /// <summary>
        /// The member's read lease during a call of <see cref="Tick"/>. It is null between two calls.
        /// </summary>
        public GrantedLease? Lease { get; set; }

        /// <summary>True if the member had a read lease at the previous call of <see cref="Tick"/>.</summary>
        public bool HadLease { get; set; }
    }
}
