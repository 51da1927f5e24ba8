using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>E7: a member that is added to become a voter counts as one when it is added.</summary>
public sealed class JoiningProofTests
{
    [TestCase("east west south", "east")]
    [TestCase("east east west west south", "east")]
    public void A_voter_after_whose_coming_less_may_be_lost_needs_a_reason(string voters, string added)
    {
        PlannedChange refused = Prove(Cluster(voters), Add(added));
        Assert.That(refused.Refusal, Is.EqualTo(MembershipRefusal.LessTolerance));
        Assert.That(refused.Reason, Does.Contain("datacenter east").And.Contain("--accept-risk"));
        Assert.That(
            Prove(Cluster(voters), Add(added) with { AcceptRisk = "more follow" }).AcceptedRisk,
            Is.EqualTo("more follow")
        );
        Assert.That(Prove(Cluster(voters), Add(added, MemberRole.Learner)).Wanted, Is.Not.Null);
    }

    [TestCase("east", "west")]
    [TestCase("east west south", "east west")]
    [TestCase("east west south", "north")]
    [TestCase("east east east", "east")]
    public void Other_growth_needs_none(string voters, string added) =>
        Assert.That(Prove(Cluster(voters), Add(added)).Wanted, Is.Not.Null);

    [Test]
    public void The_successor_of_a_lost_voter_needs_none() =>
        Assert.That(Prove(Cluster("east west south"), Add("east"), new MemberId(1)).Wanted, Is.Not.Null);

    [Test]
    public void A_change_that_is_asked_for_again_is_not_checked_again()
    {
        Configuration added = new MembershipPlan(Cluster("east west south"), _ => true).Apply(Add("east")).Wanted!;
        Assert.That(Prove(added, Add("east")).Wanted, Is.Not.Null);
    }

    [Test]
    public void A_dry_run_without_a_quorum_promises_nothing()
    {
        Configuration three = Cluster("east west south");
        RaftNodeStatus heard = new();
        Assert.That(MembershipPreview.Of(three, Add("north"), heard).Configuration.Members, Has.Count.EqualTo(4));
        Assert.That(
            () => MembershipPreview.Of(three, Add("north"), heard with { NoQuorum = true }),
            Throws.InstanceOf<RaftException>().With.Property("Code").EqualTo(RaftErrorCode.NoQuorum)
        );
    }

    private static PlannedChange Prove(Configuration current, MembershipChange change, params MemberId[] missing) =>
        new MembershipPlan(current, _ => true).Apply(change).Prove(current, missing, change.AcceptRisk);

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
