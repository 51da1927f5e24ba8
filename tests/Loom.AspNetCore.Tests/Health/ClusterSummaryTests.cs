using Loom.AspNetCore.Health;
using Loom.Raft;

namespace Loom.AspNetCore.Tests.Health;

/// <summary>Goal: what is wrong is the headline. Method: a1, b1 and c1 vote, and each has a standby beside it.</summary>
[TestFixture]
internal sealed class ClusterSummaryTests
{
    private static readonly string[] Names = ["a1", "a2", "b1", "b2", "c1", "c2"];

    [TestCase("", MemberCondition.Up, "the placement", 1, true)]
    [TestCase("c1 c2", MemberCondition.Unheard, "No member in c responds.", 0, false)]
    [TestCase("c1 c2 b2", MemberCondition.Unheard, "No member in c responds. b2 does not respond.", 0, false)]
    [TestCase("b2 c2", MemberCondition.Unheard, "b2 and c2 do not respond.", 1, true)]
    [TestCase("b2", MemberCondition.Behind, "b2 is behind.", 1, true)]
    [TestCase("b2", MemberCondition.Trouble, "b2 is in trouble.", 1, true)]
    public void Only_a_cluster_of_well_and_current_members_is_ok(
        string ill,
        MemberCondition how,
        string headline,
        int voters,
        bool datacenter
    ) =>
        Assert.That(
            ClusterSummary.Of(Seen(ill, how)),
            Is.EqualTo(
                new ClusterSummary(
                    ill == "" ? ClusterCondition.Ok : ClusterCondition.Degraded,
                    headline,
                    voters,
                    datacenter
                )
            )
        );

    [Test]
    public void A_dead_datacenter_stays_the_headline_after_its_vote_has_moved() =>
        Assert.That(
            ClusterSummary.Of(Seen("c1 c2", MemberCondition.Unheard, voters: "a1 a2 b1")),
            Is.EqualTo(new ClusterSummary(ClusterCondition.Degraded, "No member in c responds.", 1, false))
        );

    [TestCase("a2 b1 b2 c1 c2", "a1 hears no other member. They may be working.")]
    [TestCase("b1 b2 c1 c2", "a1 has no quorum: it does not hear b1, b2, c1 and c2. They may be working.")]
    [TestCase("c2", "a1 knows no leader with a quorum.")]
    public void A_member_without_a_quorum_speaks_of_itself(string unheard, string headline) =>
        Assert.That(
            ClusterSummary.Of(Seen(unheard, MemberCondition.Unheard) with { HasLeader = false }),
            Is.EqualTo(new ClusterSummary(ClusterCondition.NoQuorum, headline))
        );

    [TestCase(1, ClusterCondition.NoQuorum, "No member that responds has the data. Run loom doctor.")]
    [TestCase(2, ClusterCondition.Degraded, "Only a1 has the data. The others wait for a copy.")]
    [TestCase(3, ClusterCondition.Degraded, "Only a1 and a2 have the data. The others wait for a copy.")]
    public void Votes_without_a_state_promise_nothing(int first, ClusterCondition condition, string headline)
    {
        MemberId[] waiting = [.. Enumerable.Range(first, 7 - first).Select(id => new MemberId((ulong)id))];
        Assert.That(
            ClusterSummary.Of(Seen("", MemberCondition.Up) with { WithoutState = waiting }),
            Is.EqualTo(new ClusterSummary(condition, headline))
        );
    }

    private static ClusterObservation Seen(string ill, MemberCondition how, string voters = "a1 b1 c1")
    {
        MemberRole RoleOf(string name) => voters.Split(' ').Contains(name) ? MemberRole.Voter : MemberRole.Standby;
        Member[] members =
        [
            .. Names.Select((name, i) => new Member(new((ulong)i + 1), 0, name, name[..1], RoleOf(name), [], [])),
        ];
        return new ClusterObservation
        {
            Viewer = "a1",
            Configuration = new(PlacementGoal.Majority, members, []),
            Conditions = members.ToDictionary(
                m => m.Id,
                m => ill.Split(' ').Contains(m.Name) ? how : MemberCondition.Up
            ),
            HasLeader = true,
            Placement = "the placement",
        };
    }
}
