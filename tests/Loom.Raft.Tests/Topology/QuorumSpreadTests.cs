using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>E10 for the changes of operators, and for members that become voters by themselves.</summary>
[TestFixture]
public sealed class QuorumSpreadTests
{
    /// <summary>With m3 dead, the same number of members may be lost or more. So the proof of tolerance has no objection.</summary>
    [TestCase("a b c ~a", 4, 3, TestName = "A dead voter is replaced in another datacenter")]
    [TestCase("a a b b", 0, 3, TestName = "A dead voter is removed")]
    public void A_repair_that_gives_one_datacenter_a_majority_needs_a_reason(string members, int promoted, int dead)
    {
        Configuration current = Placements.Of(PlacementGoal.Majority, members);
        MemberStep[] steps =
        [
            MemberStep.Remove(Id(dead)),
            .. promoted > 0 ? [MemberStep.Promote(Id(promoted))] : (MemberStep[])[],
        ];
        PlannedChange refused = Plan(current, steps).Prove(current, [Id(dead)], acceptRisk: null);
        Assert.That(refused.Refusal, Is.EqualTo(MembershipRefusal.QuorumInOneDatacenter));
        Assert.That(refused.Reason, Does.StartWith("the voters of datacenter a could acknowledge writes alone"));
        Assert.That(Plan(current, steps).Prove(current, [Id(dead)], MembershipChange.EtcdReason).Wanted, Is.Null);
        Assert.That(Plan(current, steps).Prove(current, [Id(dead)], "c is gone").AcceptedRisk, Is.EqualTo("c is gone"));
    }

    [TestCase(PlacementGoal.TwoDatacenters, "a b c ~a", TestName = "The goal keeps writes in two datacenters")]
    [TestCase(PlacementGoal.Majority, "a b c ~d", TestName = "A fourth datacenter takes the vote")]
    [TestCase(PlacementGoal.Majority, "a a b ~a", TestName = "One datacenter had a majority before")]
    public void Other_repairs_need_none(PlacementGoal goal, string members)
    {
        Configuration current = Placements.Of(goal, members);
        PlannedChange planned = Plan(current, MemberStep.Demote(Id(3)), MemberStep.Promote(Id(4)));
        Assert.That(planned.Prove(current, [Id(3)], acceptRisk: null).Reason, Is.Empty);
    }

    [TestCase("a b", 1)]
    [TestCase("a b c", 2)]
    public void Members_whose_votes_would_give_their_datacenter_a_majority_are_not_added_to_become_voters(
        string members,
        int added
    )
    {
        Configuration current = Placements.Of(PlacementGoal.Majority, members);
        PlannedChange planned = Plan(
            current,
            [
                .. Enumerable
                    .Range(8, added)
                    .Select(n => MemberStep.Add(Id(n), $"m{n}", "a", MemberRole.Joining, [$"http://m{n}:1"])),
            ]
        );
        Assert.That(planned.Prove(current, [], "any reason").Reason, Does.Contain("add it as a learner"));
    }

    /// <summary>Three and three and one were added. Or etcd's call has added members, which name their place later.</summary>
    [Test]
    public void Joining_members_get_their_votes_only_as_far_as_no_datacenter_has_a_majority()
    {
        Configuration voting = Placements.Of(PlacementGoal.Majority, "a b c ~a ~a");
        Configuration current = voting with
        {
            Members =
            [
                .. voting.Members.Select(m => m.Role == MemberRole.Standby ? m with { Role = MemberRole.Joining } : m),
            ],
        };
        current = Promote(current)!;
        Assert.That(current.Voters, Is.EqualTo([Id(1), Id(2), Id(3), Id(4)]));
        Assert.That(Promote(current), Is.Null);
        Assert.That(Promotion.WhyHeldBack(current), Does.StartWith("m5 gets no vote by itself"));
    }

    [Test]
    public void A_stand_in_is_still_one_when_the_configuration_is_read_again()
    {
        Configuration six = Placements.Of(PlacementGoal.Majority, "a b c ~a ~b") with { };
        Configuration lent = VoteMove.Of(six, [], [six.Members[3], six.Members[4]]).Wanted;
        Assert.That(
            ConfigurationCodec.Decode(ConfigurationCodec.Encode(lent)).Members.Select(m => (m.Role, m.IsStandIn)),
            Is.EqualTo(lent.Members.Select((_, at) => (MemberRole.Voter, at >= 3)))
        );
    }

    private static Configuration? Promote(Configuration current) =>
        Promotion
            .Next(
                new ConfigurationAt(1, current),
                [.. current.Members.Select(m => new PeerView(m.Id, 1, 2, Promotion.Timeout, 0, true, false, false))],
                lastIndex: 1,
                readySince: 0,
                electionTimeout: 1,
                now: Promotion.Timeout
            )
            ?.Configuration;

    private static PlannedChange Plan(Configuration current, params MemberStep[] steps) =>
        new MembershipPlan(current, _ => true).Apply(new MembershipChange(steps));

    private static MemberId Id(int number) => new((ulong)number);
}
