using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// E9 on the leader: chooses the members that count commitment themselves (<see cref="CommitCounter"/>). A member
/// counts while it waits for a proposal, if both it and the leader's quorum are far away. Everywhere else the commit
/// notice comes as soon as reports would, so none are sent. No member counts an entry that waits for the holder of a read
/// lease, because only the leader knows what the holders have received (G3, G9).
/// </summary>
internal sealed class Counters(CoreState state, LeaderLeases leases)
{
    /// <summary>An append names the counters as bits. A member at a later position waits for the commit notice.</summary>
    public const int MaxPositions = 64;

    private long[] near = [];

    /// <summary>No counter has called a later entry committed in this term. Reads must see this one (R1).</summary>
    public long Countable { get; private set; }

    /// <summary>A new term: what was counted before lies below its first entry.</summary>
    public void Begin() => Countable = 0;

    /// <summary>The log ends with proposals of this member, which were not sent to the others yet.</summary>
    public void Proposed(Progress sender, ReadOnlySpan<Progress> members)
    {
        if (
            sender.CountsUpTo < state.Log.LastIndex
            && IsFar(sender)
            && MayCount(state.Log.LastIndex)
            && !HasNearQuorum(members)
        )
        {
            sender.CountsUpTo = state.Log.LastIndex;
            MatchReport.Send(state, sender.Id, state.Log.LastIndex);
        }
    }

    /// <summary>The counters that an append names, as bits by position. If it names one, its entries are countable.</summary>
    public ulong Mark(ReadOnlySpan<Progress> members, long previous, long last)
    {
        long known = Math.Max(previous, state.Commit);
        ulong counters = 0;
        int positions = MayCount(last) ? Math.Min(members.Length, MaxPositions) : 0;
        for (int i = 0; i < positions; i++)
        {
            counters |= members[i].CountsUpTo > known ? 1UL << i : 0;
        }

        if (counters != 0)
        {
            Countable = Math.Max(Countable, last);
        }

        return counters;
    }

    private bool MayCount(long index) => leases.AllowCounting(index);

    private bool IsFar(Progress member) =>
        member.LeastRoundTripNanoseconds >= state.Options.FarRoundTripNanoseconds
        && DatacenterOf(member.Id) != DatacenterOf(state.Self);

    private string? DatacenterOf(MemberId id) => state.Quorum.Configuration.Find(id)?.Datacenter;

    private bool HasNearQuorum(ReadOnlySpan<Progress> members)
    {
        Array.Resize(ref near, members.Length);
        for (int i = 0; i < members.Length; i++)
        {
            near[i] = state.Missing.Contains(members[i].Id) || IsFar(members[i]) ? 0 : 1;
        }

        return state.Quorum.Reached(near) > 0;
    }
}
