using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Topology;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Checkers;

/// <summary>
/// The rules of E7, for each change that one leader's autopilot wants. The leader's own view says who is heard.
/// </summary>
internal sealed class VoteChecker(SimCluster cluster)
{
    private readonly long timeout = cluster.Swarm.FailoverDelay;
    private readonly SortedDictionary<MemberId, long> awayAt = [];
    private MemberId[] voters = [];
    private long changedAt = long.MinValue;
    private long ledSince = long.MaxValue;

    /// <summary>The member does not lead any more.</summary>
    public void Forget()
    {
        (voters, changedAt, ledSince) = ([], long.MinValue, long.MaxValue);
        awayAt.Clear();
    }

    public void Tick(
        Configuration current,
        Configuration? wanted,
        SimMember leader,
        IReadOnlyList<PeerView> peers,
        long now
    )
    {
        if (!current.Voters.SequenceEqual(voters))
        {
            changedAt = voters.Length == 0 ? changedAt : now;
            voters = [.. current.Voters];
        }

        ledSince = Math.Min(ledSince, now);
        foreach (PeerView peer in peers.Where(p => !IsWell(p, now)))
        {
            awayAt[peer.Id] = now;
        }

        if (wanted is null)
        {
            return;
        }

        Require(
            changedAt == long.MinValue || now - changedAt >= 2 * timeout,
            "votes-change-too-often",
            "the voters have just changed"
        );
        MemberId[] given = [.. wanted.Voters.Except(voters)];
        MemberId[] taken = [.. voters.Except(wanted.Voters)];
        bool beginsLoan = (given.Length, taken.Length) == (2, 0);
        bool endsLoan = (given.Length, taken.Length) == (0, 2) && taken.All(id => current.Find(id)!.IsStandIn);
        Require(
            (given.Length <= 1 && taken.Length <= 1) || beginsLoan || endsLoan,
            "votes-moved-together",
            "more than one vote moves"
        );

        List<MemberId> missing = [.. peers.Where(p => !IsWell(p, now)).Select(p => p.Id)];
        PlacementProof before = PlacementProof.Of(current, missing);
        PlacementProof after = PlacementProof.Of(wanted, missing);
        Require(
            endsLoan ? after.AnyDatacenters >= before.AnyDatacenters : !after.ToleratesLessThan(before),
            "tolerates-less",
            "less may be lost afterwards"
        );
        Require(
            !beginsLoan || (before.AnyMembers == 0 && after.AnyMembers > 0),
            "vote-moved-for-nothing",
            "two more votes let no further member be lost"
        );
        Require(
            !endsLoan || voters.All(id => id == leader.Id || WellFor(id) >= 10 * timeout),
            "vote-back-too-early",
            "additional votes end, though a voter was away a moment ago"
        );
        foreach (PeerView loser in peers.Where(p => taken.Contains(p.Id) && !IsWell(p, now)))
        {
            Require(
                Math.Max(now - loser.LastHeard, loser.StalledFor) >= timeout,
                "vote-lost-too-early",
                "a voter was heard a moment ago"
            );
            Require(before.ToleratesLessThan(after), "vote-moved-for-nothing", "no more may be lost afterwards");
        }

        foreach (PeerView winner in peers.Where(p => given.Contains(p.Id)))
        {
            Require(IsWell(winner, now), "unfit-voter", "the member that gets a vote is away, or has no data");
            Require(
                current.Find(winner.Id)!.Role != MemberRole.Suspended
                    || taken.Any(id => peers.Any(p => p.Id == id && !IsWell(p, now)))
                    || beginsLoan
                    || WellFor(winner.Id) >= (after.AnyDatacenters > before.AnyDatacenters ? 1 : 10) * timeout,
                "vote-back-too-early",
                "a member gets its vote back that was away a moment ago"
            );
        }

        long WellFor(MemberId id) => now - awayAt.GetValueOrDefault(id, ledSince);

        void Require(bool holds, string rule, string what)
        {
            if (!holds)
            {
                throw new SimulationFailure(
                    rule,
                    $"n{leader.Number} moves votes, and {what} (E7): {MembershipChecker.Text(current)}, then {MembershipChecker.Text(wanted)}"
                );
            }
        }
    }

    /// <summary>
    /// After the second phase: no vote is lent any more, there are as many as before, and as much may be lost.
    /// </summary>
    public static bool AreVotesBack(Configuration initial, Configuration now) =>
        !now.IsJoint
        && now.Members.All(m => m.Role != MemberRole.Suspended && !m.IsStandIn)
        && now.Voters.Count() == initial.Voters.Count()
        && !PlacementProof.Of(now).ToleratesLessThan(PlacementProof.Of(initial));

    private bool IsWell(PeerView peer, long now) =>
        peer is { Forgot: false, LacksState: false, IsMissing: false }
        && now - peer.LastHeard <= cluster.Swarm.ElectionTimeout;
}
