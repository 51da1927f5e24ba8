using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// Chooses, on the leader, the followers that find out by themselves when their writes are committed (rule E9). Such a
/// follower is a <i>counter</i> (<see cref="CommitCounter"/>).
/// </summary>
/// <remarks>
/// <para>A member is a counter while it waits for a proposal, if both it and the leader's quorum are far from the
/// leader. In all other cases the leader's commit notice arrives as soon as the voters' reports would, so no reports
/// are sent.</para>
/// <para>No member counts an entry that waits for the holder of a read lease, because only the leader knows what the
/// holders have received (rules G3 and G9).</para>
/// </remarks>
internal sealed class Counters(CoreState state, LeaderLeases leases)
{
    /// <summary>
    /// The number of members that an append can name as counters (followers that detect a commit themselves), with one
    /// bit each. A member at a later position waits for the commit notice.
    /// </summary>
    public const int MaxPositions = 64;

    private long[] near = [];

    /// <summary>
    /// The highest index that a follower may have committed in this term by counting the voters' flushes itself. That
    /// follower may acknowledge it before the leader knows, so linearizable reads must wait for it (rule R1).
    /// </summary>
    public long Countable { get; private set; }

    /// <summary>
    /// Resets the index that followers may have committed by themselves (<see cref="Countable"/>) for a new term. All
    /// that they have committed before lies below the term's first entry.
    /// </summary>
    public void Begin() => Countable = 0;

    /// <summary>
    /// Lets a follower detect by itself when the proposals that it has just forwarded are committed, if that saves
    /// time. Call it after they are appended, and before they are sent.
    /// </summary>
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

    /// <summary>
    /// Returns the followers that may detect the commit of an append's entries by themselves, as bits by position,
    /// which the append must name. If there is any, <see cref="Countable"/> rises to the append's last entry.
    /// </summary>
    /// <param name="members">The progress of all members, by position.</param>
    /// <param name="previous">The index before the first entry of the append.</param>
    /// <param name="last">The index of its last entry.</param>
    public ulong Mark(ReadOnlySpan<Progress> members, long previous, long last)
    {
        long known = Math.Max(previous, state.Commit);
        ulong counters = 0;
        int positions = MayCount(last) ? Math.Min(members.Length, MaxPositions) : 0;
        for (int i = 0; i < positions; i++)
        {
            if (members[i].CountsUpTo > known)
            {
                counters |= 1UL << i;
            }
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
