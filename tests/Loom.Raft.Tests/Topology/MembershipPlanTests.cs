using Loom.Raft.Tests.Consensus;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// What a change makes of a configuration, or why it is refused. Steps as words: "+7j" adds member 7 as Joining, "-3"
/// removes 3, "^4" promotes 4, "v2" demotes 2, "@2" gives 2 another URL.
/// </summary>
[TestFixture]
public sealed class MembershipPlanTests
{
    [TestCase("1v", "+2j +3j", "1v 2j 3j", TestName = "one member gets two more")]
    [TestCase("1v 2v 3v", "+4s", "1v 2v 3v 4s", TestName = "a standby")]
    [TestCase("1v 2v 3v", "+4l", "1v 2v 3v 4l", TestName = "a learner")]
    [TestCase("1v 2v 3v 4l", "^4", "1v 2v 3v 4v", TestName = "a learner becomes a voter")]
    [TestCase("1v 2v 3v 4s", "^4 v3", "1v 2v 3s 4v", TestName = "a voter and a standby change places in one step")]
    [TestCase("1v 2v 3v 4s", "^4 -3", "1v 2v 4v", TestName = "a standby takes the place of a member that leaves")]
    [TestCase("1v 2l", "^2 -1", "2v", TestName = "a learner takes the place of the only voter")]
    [TestCase("1v 2v 3v", "-3", "1v 2v", TestName = "a member leaves")]
    [TestCase("1v 2v 3v 4l", "+4l", "1v 2v 3v 4l", TestName = "added already")]
    [TestCase("1v 2v 3v", "^3", "1v 2v 3v", TestName = "a voter already")]
    [TestCase("1v 2v 3s", "v3", "1v 2v 3s", TestName = "a standby already")]
    [TestCase("1v 2v 3v", "-9", "1v 2v 3v", TestName = "removed already")]
    public void A_change_leads_to(string before, string steps, string after) =>
        Assert.That(Configurations.Format(Plan(before, steps).Wanted!), Is.EqualTo(after));

    [TestCase("1v 2v 3v", "^9", MembershipRefusal.NotFound)]
    [TestCase("1v 2v 3v", "v9", MembershipRefusal.NotFound)]
    [TestCase("1v 2v 3v", "@9", MembershipRefusal.NotFound)]
    [TestCase("1v 2v 3v", "", MembershipRefusal.Invalid)]
    [TestCase("1v 2v 3v", "^3 -3", MembershipRefusal.Invalid)]
    [TestCase("1v 2v 3v", "+4v", MembershipRefusal.Invalid)]
    [TestCase("1v 2s", "-1", MembershipRefusal.NoQuorumLeft)]
    [TestCase("1v 2s", "v1", MembershipRefusal.NoQuorumLeft)]
    [TestCase("1v 2v 8l", "^8", MembershipRefusal.NotInStep)]
    public void A_change_is_refused(string before, string steps, MembershipRefusal why)
    {
        PlannedChange planned = Plan(before, steps);
        Assert.That((planned.Wanted, planned.Refusal), Is.EqualTo(((Configuration?)null, why)));
        Assert.That(planned.Reason, Is.Not.Empty);
    }

    [Test]
    public void A_change_that_names_a_stranger_is_refused_at_the_beginning()
    {
        Configuration before = Reachable("1v 2v");
        Assert.That(MembershipPlan.UnknownOf(before, new([Step("-2"), Step("+3j")])), Is.Null);
        Assert.That(
            MembershipPlan.UnknownOf(before, new([Step("-9")]))?.Refusal,
            Is.EqualTo(MembershipRefusal.NotFound)
        );
    }

    [Test]
    public void A_member_that_was_never_heard_does_not_vote()
    {
        Configuration before = Reachable("1v");
        MembershipChange add = new([Step("+2l")]);
        Configuration added = new MembershipPlan(before, _ => true).Apply(add).Wanted!;
        Assert.That(
            new MembershipPlan(added, _ => true).Apply(new([Step("^2")])).Refusal,
            Is.EqualTo(MembershipRefusal.NotInStep)
        );
    }

    /// <summary>Seed 7256: the learner became a voter beside its dead predecessor, which then stayed for ever.</summary>
    [TestCase("^4", "1v 2v 4v")]
    [TestCase("v4", "1v 2v 4s")]
    public void A_learner_gets_no_other_role_beside_the_member_that_it_replaces(string step, string withoutPredecessor)
    {
        Configuration before = Reachable("1v 2v 3v 4l");
        before = before with
        {
            Members = [.. before.Members.Take(3), before.Members[3] with { Name = before.Members[2].Name }],
        };

        PlannedChange alone = new MembershipPlan(before, _ => true).Apply(new([Step(step)]));
        PlannedChange withRemoval = new MembershipPlan(before, _ => true).Apply(new([Step(step), Step("-3")]));

        Assert.That(alone.Refusal, Is.EqualTo(MembershipRefusal.NotInStep));
        Assert.That(Configurations.Format(withRemoval.Wanted!), Is.EqualTo(withoutPredecessor));
    }

    [Test]
    public void A_name_or_a_peer_URL_belongs_to_one_member()
    {
        Configuration before = new MembershipPlan(Reachable("1v 2v"), _ => true).Apply(new([Step("+3s")])).Wanted!;
        MemberStep Other(string name, string url) =>
            MemberStep.Add(new MemberId(7), name, "east", MemberRole.Standby, [url]);
        MembershipRefusal Refusal(params MemberStep[] steps) =>
            new MembershipPlan(before, _ => true).Apply(new(steps)).Refusal;

        Assert.That(Refusal(Other("m3", "http://m7:1")), Is.EqualTo(MembershipRefusal.NameTaken));
        Assert.That(Refusal(Other("m7", "http://m3:1")), Is.EqualTo(MembershipRefusal.PeerUrlTaken));
        Assert.That(
            Refusal(MemberStep.Update(new MemberId(2), ["http://m3:1"])),
            Is.EqualTo(MembershipRefusal.PeerUrlTaken)
        );
        Assert.That(Refusal(MemberStep.Update(new MemberId(2), [])), Is.EqualTo(MembershipRefusal.BadPeerUrl));
        Assert.That(
            Refusal(Other("m3", "http://m3:1"), Step("-3")),
            Is.Default,
            "a new member may have what another one leaves behind in the same change"
        );
    }

    [TestCase(4, "4", null)]
    [TestCase(4, "", "was heard a moment ago")]
    [TestCase(4, "3 4", "may only be cut off")]
    [TestCase(3, "3", "is a voter")]
    public void A_new_member_takes_the_address_of_a_dead_standby_only(int holder, string dead, string? refusal)
    {
        Configuration before = Placements.Of(PlacementGoal.Majority, "east ~east west ~west south");
        MembershipChange add = new([
            MemberStep.Add(new MemberId(7), "m7", "west", MemberRole.Standby, [$"http://m{holder}:1"]),
        ]);
        PlannedChange planned = new MembershipPlan(before, _ => true)
        {
            IsDead = id => dead.Contains($"{id.Value}", StringComparison.Ordinal),
        }.Apply(add);
        if (refusal is not null)
        {
            Assert.That(planned.Refusal, Is.EqualTo(MembershipRefusal.PeerUrlTaken));
            Assert.That(planned.Reason, Does.Contain(refusal));
            return;
        }

        Assert.That(planned.Wanted!.Members.Select(m => m.Name), Is.EqualTo(["m1", "m2", "m3", "m5", "m7"]));
        Assert.That(
            new MembershipPlan(planned.Wanted, _ => true).Apply(add).Wanted!.Members,
            Is.EqualTo(planned.Wanted.Members),
            "a repeated request changes nothing"
        );
    }

    /// <summary>What no member could read or dial would end them all.</summary>
    [TestCase("10.0.0.4:2380")]
    [TestCase("http://m7")]
    [TestCase("ftp://m7:1")]
    [TestCase("http://m7:1/path")]
    public void A_peer_URL_can_be_dialled(string url) =>
        Assert.That(Refusal(Enumerable.Repeat(url, 1), "m7"), Is.EqualTo(MembershipRefusal.BadPeerUrl));

    [Test]
    public void Names_and_URLs_have_bounds()
    {
        Assert.That(
            Refusal(Enumerable.Range(1, 256).Select(port => $"http://m7:{port}"), "m7"),
            Is.EqualTo(MembershipRefusal.BadPeerUrl)
        );
        Assert.That(Refusal(["http://m7:1"], new string('x', 70_000)), Is.EqualTo(MembershipRefusal.Invalid));
    }

    private static MembershipRefusal Refusal(IEnumerable<string> urls, string name) =>
        new MembershipPlan(Reachable("1v"), _ => true)
            .Apply(new([MemberStep.Add(new MemberId(7), name, "east", MemberRole.Standby, [.. urls])]))
            .Refusal;

    [Test]
    public void The_voters_that_are_left_can_meet_the_goal()
    {
        Configuration before = WithUrls(Configurations.Of(3, 0, PlacementGoal.TwoDatacenters, "east", "east", "west"));
        PlannedChange planned = new MembershipPlan(before, _ => true).Apply(new([Step("-3")]));
        Assert.That(planned.Refusal, Is.EqualTo(MembershipRefusal.NoQuorumLeft));
        Assert.That(planned.Reason, Does.Contain("two datacenters"));
    }

    [Test]
    public void A_cluster_of_one_without_a_port_takes_no_further_member()
    {
        PlannedChange planned = new MembershipPlan(Configurations.Parse(["1v"]), _ => true).Apply(new([Step("+2j")]));
        Assert.That(planned.Refusal, Is.EqualTo(MembershipRefusal.BadPeerUrl));
        Assert.That(planned.Reason, Does.Contain("m1").And.Contain("--initial-advertise-peer-urls"));
    }

    private static Configuration Reachable(string members) => WithUrls(Configurations.Parse(members.Split(' ')));

    private static Configuration WithUrls(Configuration configuration) =>
        configuration with
        {
            Members = [.. configuration.Members.Select(m => m with { PeerUrls = [$"http://{m.Name}:1"] })],
        };

    /// <summary>Member 8 is behind, all others are in step.</summary>
    private static PlannedChange Plan(string before, string steps) =>
        new MembershipPlan(Reachable(before), id => id.Value != 8).Apply(
            new([.. steps.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Step)])
        );

    private static MemberStep Step(string word)
    {
        MemberId id = new((ulong)(word[1] - '0'));
        return word[0] switch
        {
            '+' => MemberStep.Add(
                id,
                $"m{id}",
                $"m{id}",
                Configurations.Parse([word[1..]]).Members[0].Role,
                [$"http://m{id}:1"]
            ),
            '-' => MemberStep.Remove(id),
            '^' => MemberStep.Promote(id),
            'v' => MemberStep.Demote(id),
            _ => MemberStep.Update(id, [$"http://m{id}:2"]),
        };
    }
}
