using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>E7: a member that is added to become a voter counts as one when it is added.</summary>
public sealed class JoiningProofTests
{
    [TestCase("east west south", "east")]
    [TestCase("east east west west south", "east")]
    [TestCase("east west south", "east east")]
    public void A_voter_after_whose_coming_less_may_be_lost_needs_a_reason(string voters, string added)
    {
        MembershipRefusedException refused = Assert.Throws<MembershipRefusedException>(() =>
            JoiningProof.Require(Cluster(voters), Add(added), [])
        )!;
        Assert.That(refused.Message, Does.Contain("datacenter east").And.Contain("--accept-risk"));
        JoiningProof.Require(Cluster(voters), Add(added) with { AcceptRisk = "the next one follows" }, []);
        JoiningProof.Require(Cluster(voters), Add(added, MemberRole.Learner), []);
    }

    [TestCase("east", "west")]
    [TestCase("east west south", "east west")]
    [TestCase("east west south", "north")]
    [TestCase("east east east", "east")]
    public void Other_growth_needs_none(string voters, string added) =>
        Assert.DoesNotThrow(() => JoiningProof.Require(Cluster(voters), Add(added), []));

    [Test]
    public void The_successor_of_a_lost_voter_needs_none() =>
        Assert.DoesNotThrow(() => JoiningProof.Require(Cluster("east west south"), Add("east"), [new MemberId(1)]));

    [Test]
    public void A_change_that_is_asked_for_again_is_not_judged_again()
    {
        Configuration added = new MembershipPlan(Cluster("east west south"), _ => true).Apply(Add("east")).Wanted!;
        Assert.DoesNotThrow(() => JoiningProof.Require(added, Add("east"), []));
    }

    private static Configuration Cluster(string voters)
    {
        Configuration placed = Placements.Of(PlacementGoal.Majority, voters);
        return placed with { Members = [.. placed.Members.Select(m => m with { PeerUrls = [$"http://{m.Name}:1"] })] };
    }

    private static MembershipChange Add(string datacenters, MemberRole role = MemberRole.Joining) =>
        new([
            .. datacenters
                .Split(' ')
                .Select((at, i) => MemberStep.Add(new MemberId(100 + (ulong)i), $"n{i}", at, role, [$"http://n{i}:1"])),
        ]);
}
