using Loom.Raft.Consensus;
using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Replica;

/// <summary>
/// The part of <see cref="EntryHistory"/> that says which holder of a read lease a commit waited for (G3). It costs
/// nothing while this member has granted no lease.
/// </summary>
internal sealed class HolderHistory(RaftCore core, IRaftLog log)
{
    private volatile PositionHistory? quorum;

    // Replaced, never changed: readers take no lock.
    private volatile Holder[] holders = [];
    private bool hadLeases;

    /// <summary>Allocates only for a member's first lease.</summary>
    public void Tick(long now)
    {
        IReadOnlyList<GrantedLease> leases = core.GrantedLeases;
        if (leases.Count == 0 && !hadLeases)
        {
            return;
        }

        hadLeases = leases.Count > 0;
        (quorum ??= new PositionHistory(0, 0)).Note(log, core.QuorumIndex, now);
        for (int i = 0; i < leases.Count; i++)
        {
            Find(leases[i].Holder).Lease = leases[i];
        }

        foreach (Holder holder in holders)
        {
            // The end of a lease lets all entries pass.
            if (holder.Lease is not null || holder.HadLease)
            {
                long passed = holder.Lease is { } lease ? core.CommitLimitOf(lease) : log.LastIndex;
                holder.Passed.Note(log, passed, now);
            }

            (holder.HadLease, holder.Lease) = (holder.Lease is not null, null);
        }
    }

    /// <summary>The holder that let the entry pass last, and since when (ns) only holders were awaited. Null: none was.</summary>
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

        /// <summary>Up to where this member let the leader commit.</summary>
        public PositionHistory Passed { get; } = new(0, 0);

        /// <summary>Only during a tick.</summary>
        public GrantedLease? Lease { get; set; }

        /// <summary>At the tick before.</summary>
        public bool HadLease { get; set; }
    }
}
