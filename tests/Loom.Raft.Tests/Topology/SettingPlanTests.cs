using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Tests.Consensus;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>E13: what a configuration holds of settings, and which changes of the goal the leader makes.</summary>
[TestFixture]
public sealed class SettingPlanTests
{
    private const PlacementGoal Majority = PlacementGoal.Majority;
    private const PlacementGoal Two = PlacementGoal.TwoDatacenters;

    /// <summary>Each letter is the datacenter of a voter. A capital one is missing.</summary>
    [TestCase("abc", Two, null, null)]
    [TestCase("abc", Majority, null, null)]
    [TestCase("aaa", Two, MembershipRefusal.NoQuorumLeft, MembershipRefusal.NoQuorumLeft)]
    [TestCase("aaB", Two, MembershipRefusal.NoQuorumLeft, MembershipRefusal.NoQuorumLeft)]
    [TestCase("aaB", Majority, MembershipRefusal.NoQuorumLeft, MembershipRefusal.NoQuorumLeft)]
    [TestCase("aab", Two, MembershipRefusal.LessTolerance, null)]
    [TestCase("aab", Majority, MembershipRefusal.QuorumInOneDatacenter, null)]
    public void A_goal_is_proved_like_a_change_of_the_voters(
        string voters,
        PlacementGoal goal,
        MembershipRefusal? withoutReason,
        MembershipRefusal? withReason
    )
    {
        Configuration current = Of(voters, Other(goal));
        MemberId[] missing = [.. current.Voters.Where((_, i) => char.IsUpper(voters[i]))];
        MembershipRefusal? Refusal(string? reason) =>
            SettingPlan.Apply(current, ClusterSettings.Goal, ClusterSettings.Text(goal)).Prove(current, missing, reason)
                is { Wanted: null } refused
                ? refused.Refusal
                : null;

        Assert.That((Refusal(null), Refusal("a drill")), Is.EqualTo((withoutReason, withReason)));
    }

    [TestCase(Two)]
    [TestCase(Majority)]
    public void The_step_between_two_goals_needs_two_datacenters(PlacementGoal goal)
    {
        Configuration current = Of("aab", Other(goal));
        MemberId[] b = [current.Members[2].Id];
        Configuration step = JointConsensus.Towards(current, current with { Goal = goal })!;
        step = ConfigurationCodec.Decode(ConfigurationCodec.Encode(step));

        Assert.That((step.IsJoint, FurtherLosses.CanCommit(step, b)), Is.EqualTo((true, false)));
        Assert.That(FurtherLosses.CanCommit(step, [current.Members[0].Id]));
        Assert.That(FurtherLosses.CanCommit(JointConsensus.Left(step), b), Is.EqualTo(goal == Majority));
    }

    [Test]
    public void The_goal_does_not_change_with_the_voters()
    {
        Configuration current = Of("abc", Majority);
        Assert.That(
            JointConsensus.Towards(current, current with { Goal = Two, Members = [.. current.Members.Take(2)] }),
            Is.Null
        );
    }

    [Test]
    public void Settings_are_bounded_and_survive_the_codec()
    {
        Configuration full = Enumerable
            .Range(0, ClusterSettings.MaxCount)
            .Aggregate(Of("a", Majority), (last, i) => SettingPlan.Apply(last, $"s{i}", $"ä{i}").Wanted!);

        Assert.That(ConfigurationCodec.Decode(ConfigurationCodec.Encode(full)).Settings, Is.EqualTo(full.Settings));
        Assert.That(SettingPlan.Apply(full, "s1", "other").Wanted?.Setting("s1"), Is.EqualTo("other"));
        Assert.That(SettingPlan.Apply(full, "one more", "").Wanted, Is.Null);
        Assert.That(SettingPlan.Apply(full, "s1", new string('x', ClusterSettings.MaxLength + 1)).Wanted, Is.Null);
        Assert.That(SettingPlan.Apply(full, ClusterSettings.ReadLeases, "1h").Wanted, Is.Null);
    }

    private static PlacementGoal Other(PlacementGoal goal) => goal == Two ? Majority : Two;

    private static Configuration Of(string voters, PlacementGoal goal) =>
        Configurations.Of(voters.Length, 0, goal, [.. voters.Select(place => $"{char.ToLowerInvariant(place)}")]) with
        { };
}
