using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>Ranks the other voters, so that the best one campaigns first if this leader dies (rule E3).</summary>
/// <remarks>
/// <para>All survivors notice a leader's death at about the same time. If they all campaigned, each would vote for
/// itself and none would win. So the leader decides the order while it is alive, and each periodic heartbeat tells a
/// voter which others come before it. The first of these tests that tells two voters apart decides:</para>
/// <list type="number">
/// <item>A healthy voter comes before one that is silent or behind, cannot serve its data (as while it installs a
/// snapshot), or is being removed from the voters.</item>
/// <item>A voter that has lately stepped down because of its links comes after the others.</item>
/// <item>A voter in another datacenter comes before one beside the leader. That one may die with the leader, and all
/// after it would wait for it in vain.</item>
/// <item>The datacenters that the operator prefers come first, in the given order.</item>
/// <item>The voter with the shorter round trip to a quorum comes first, because its election and its writes are
/// faster.</item>
/// </list>
/// <para>The order is only advice. A wrong or stale one costs time, and never safety.</para>
/// </remarks>
internal sealed class Successors(CoreState state)
{
    /// <summary>
    /// A voter moves up only if its round trip is shorter by a quarter and these nanoseconds. The order must be stable,
    /// because voters that know different orders may split the vote.
    /// </summary>
    private const long MinGain = 5_000_000;

    private readonly List<Progress> order = [];

    /// <summary>
    /// True if the voter that is ranked first to succeed this leader reaches a quorum clearly sooner than this leader
    /// reaches that successor (rule E8).
    /// </summary>
    public bool HaveBetterLinks =>
        order is [{ LacksState: false } first, ..] && IsNearer(first, first.RoundTripNanoseconds);

    /// <summary>True if another voter reports that its links are too slow for a leader (rule E8).</summary>
    public bool AnyHasSlowLinks => order.Exists(HasSlowLinks);

    /// <summary>
    /// Returns the shortest round trip to a quorum that a possible successor reports, in ns. Returns null if there is no
    /// such voter with quick links, or if the voters that this leader hears are no quorum without it.
    /// </summary>
    public long? BestRoundTrip()
    {
        Span<long> heard = stackalloc long[state.Quorum.Count];
        long best = long.MaxValue;
        foreach (Progress voter in order)
        {
            bool isHeard = state.Now - voter.LastHeard < state.ElectionTimeout && voter.SuspectedAt == long.MaxValue;
            if (isHeard && state.Quorum.PositionOf(voter.Id) is >= 0 and var position)
            {
                heard[position] = 1;
                best = voter is { LacksState: false, Report: { } report } ? Math.Min(best, report.RoundTrip) : best;
            }
        }

        return best < state.ElectionTimeout && state.Quorum.Reached(heard) > 0 ? best : null;
    }

    /// <summary>
    /// Updates the order in which the voters should campaign if this leader dies, from what the leader now knows of
    /// each voter. It runs before each periodic heartbeat.
    /// </summary>
    public void Rank(Replicator replicator)
    {
        order.RemoveAll(one => replicator.Find(one.Id) != one || !IsOtherVoter(one));
        foreach (Progress member in replicator.Members)
        {
            if (IsOtherVoter(member) && !order.Contains(member))
            {
                order.Add(member);
            }
        }

        IReadOnlyList<string> preferred = ClusterSettings.PreferredDatacentersOf(
            state.Quorum.Configuration,
            state.Options.PreferredDatacenters
        );

        // An insertion sort, because voters that are about as good must keep their order.
        for (int i = 1; i < order.Count; i++)
        {
            for (int at = i; at > 0 && IsBetter(order[at], order[at - 1], preferred); at--)
            {
                (order[at], order[at - 1]) = (order[at - 1], order[at]);
            }
        }
    }

    /// <summary>
    /// Returns what a periodic heartbeat tells this member about the order in which the voters should campaign if the
    /// leader dies. A member that may lack the leader's configuration would misread the positions, so it is told that
    /// all others come first.
    /// </summary>
    public FailoverPlan PlanFor(Progress member)
    {
        ulong before = 0;
        for (int i = 0; i < order.Count && order[i] != member; i++)
        {
            before |= 1UL << state.Quorum.PositionOf(order[i].Id);
        }

        return new FailoverPlan(
            member.Match >= state.Configurations.Index ? before : ulong.MaxValue,
            state.Suspicions.FalseSilence
        );
    }

    /// <summary>
    /// Estimates from the voters' reports who would take over if this leader died now, and how long writes would pause.
    /// </summary>
    /// <param name="promise">The nanoseconds for which the voters promise to elect no other leader (rule G1), or
    /// 0.</param>
    /// <returns>The estimate, or null if no quorum would survive this leader.</returns>
    public FailoverEstimate? Estimate(long promise)
    {
        if (order is not [{ IsMissing: false, Report: { RoundTrip: not QuorumRoundTrip.Unknown } report } first, ..])
        {
            return null;
        }

        // Reached finds the highest value that a quorum has. The timeouts are negated, so that it finds the soonest.
        Span<long> negatedTimeouts = stackalloc long[state.Quorum.Count];
        negatedTimeouts.Fill(-state.ElectionTimeout);
        foreach (Progress member in order)
        {
            if (state.Quorum.PositionOf(member.Id) is >= 0 and var position && member.Report is { } own)
            {
                negatedTimeouts[position] = -own.SuspicionTimeout;
            }
        }

        // A request for a pre-vote counts as one, so the pre-votes take half a round trip. The votes and the first
        // commit take one round trip each, and three flushes together.
        long notice = Math.Max(promise, Math.Max(report.SuspicionTimeout, -state.Quorum.Reached(negatedTimeouts)));
        return new FailoverEstimate(
            first.Id,
            notice + (5 * Math.Min(report.RoundTrip, state.ElectionTimeout) / 2) + (3 * state.FlushTime)
        );
    }

    private bool HasSlowLinks(Progress voter) => voter.Report?.HasSlowLinks(state.ElectionTimeout) == true;

    private bool IsOtherVoter(Progress member) =>
        member.Id != state.Self && state.Quorum.IsVoter(state.Quorum.PositionOf(member.Id));

    private bool IsBetter(Progress one, Progress other, IReadOnlyList<string> preferred)
    {
        int classes = ClassOf(one, preferred).CompareTo(ClassOf(other, preferred));
        return classes != 0 ? classes < 0 : IsNearer(one, other.Report?.RoundTrip ?? QuorumRoundTrip.Unknown);
    }

    private static bool IsNearer(Progress member, long roundTrip) =>
        member.Report?.RoundTrip < roundTrip - (roundTrip / 4) - MinGain;

    /// <summary>
    /// Returns the criteria by which a voter is ranked first as the leader's successor: whether it is unfit to lead,
    /// whether its links are slow, whether it is in the leader's datacenter, and its datacenter's position in
    /// <paramref name="preferred"/>. The smaller tuple ranks higher.
    /// </summary>
    private (bool IsUnfit, bool IsSlow, bool IsBesideLeader, int Preference) ClassOf(
        Progress voter,
        IReadOnlyList<string> preferred
    )
    {
        Configuration members = state.Quorum.Configuration;
        Member? member = members.Find(voter.Id);
        return (
            voter.IsMissing || voter.LacksState || member?.Role != MemberRole.Voter,
            HasSlowLinks(voter),
            member?.Datacenter == members.Find(state.Self)?.Datacenter,
            preferred.TakeWhile(datacenter => datacenter != member?.Datacenter).Count()
        );
    }
}
