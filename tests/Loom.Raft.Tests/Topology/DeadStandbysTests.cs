using Loom.Raft.Model;
using Loom.Raft.Topology;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// E15. East, west and south have a voter and a standby each: m1 and m2, m3 and m4, m5 and m6. The delay is an hour, so
/// a leader records a standby after five minutes.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
public sealed class DeadStandbysTests
{
    private const string Usual = "east ~east west ~west south ~south";

    private AutopilotRun run = null!;

    [SetUp]
    public void AllIsWell() => Form(Usual);

    [Test]
    public void A_standby_is_removed_after_the_delay_and_leaves_no_record()
    {
        run.Away(4);
        Pass(4);
        Assert.That((run.Changes, run.Reason), Is.EqualTo((0, AutopilotAdvice.Idle.Reason)));
        Pass(54);
        Assert.That(
            (run.Changes, run.Reason),
            Is.EqualTo((1, "m4 has been unheard for 57 min. It is removed in 3 min."))
        );
        Pass(4);
        Assert.That(run.Roles, Is.EqualTo("east ~east west south ~south"));
        Assert.That((run.Changes, run.Current.Settings.Count), Is.EqualTo((2, 0)));
    }

    [Test]
    public void The_time_goes_on_from_leader_to_leader()
    {
        Form(Usual);
        run.Away(4);
        foreach (ulong leader in (ulong[])[3, 5, 1])
        {
            Pass(19);
            run.Lead(new MemberId(leader));
        }

        Assert.That(run.Current.Members, Has.Count.EqualTo(6));
        Pass(4);
        Assert.That(run.Current.Members, Has.Count.EqualTo(6), "a new leader looks for five minutes itself");
        Pass(2);
        Assert.That(run.Current.Members, Has.Count.EqualTo(5));
    }

    [Test]
    public void A_sign_of_life_starts_the_time_anew()
    {
        run.Away(4);
        Pass(50);
        run.Back(4);
        Pass(1);
        Assert.That(run.Current.Settings, Is.Empty);
        run.Away(4);
        Pass(58);
        Assert.That(run.Current.Members, Has.Count.EqualTo(6));
    }

    [Test]
    public void The_time_in_which_a_datacenter_is_cut_off_does_not_count()
    {
        run.Away(6);
        Pass(30);
        run.Away(5);
        Pass(90);
        run.Back(5);
        Pass(55);
        Assert.That(run.Roles, Is.EqualTo(Usual));
        Pass(7);
        Assert.That(run.Roles, Is.EqualTo("east ~east west ~west south"));
    }

    [Test]
    public void A_suspended_member_is_removed_and_its_stand_in_keeps_the_vote()
    {
        run.Away(3);
        Pass(58);
        Assert.That(run.Roles, Is.EqualTo("east ~east Suspended west west south ~south"));
        Pass(4);
        Assert.That(run.Roles, Is.EqualTo("east ~east west south ~south"));
        Assert.That(run.Current.Members.Any(m => m.IsStandIn), Is.False);
    }

    [TestCase("east east west west south", 2, 5, TestName = "A dead voter stays")]
    [TestCase("east west south ~north", 4, 4, TestName = "The only member of a datacenter stays")]
    [TestCase("m1 m2 m3 ~m4", 4, 3, TestName = "A standby without a datacenter is removed")]
    public void Who_is_removed(string members, int dead, int left)
    {
        Form(members);
        run.Away((ulong)dead);
        Pass(62);
        Assert.That(run.Current.Members, Has.Count.EqualTo(left));
    }

    [Test]
    public void The_time_in_which_another_member_hears_a_standby_does_not_count()
    {
        run.Away(4);
        Pass(10);
        run.See(3, peer => peer with { Hears = 0b111111 });
        Pass(62);
        Assert.That((run.Roles, run.Current.Settings.Count), Is.EqualTo((Usual, 0)));
        run.See(3, peer => peer with { Hears = 0b110111 });
        Pass(58);
        Assert.That(run.Roles, Is.EqualTo(Usual));
        Pass(4);
        Assert.That(run.Roles, Is.EqualTo("east ~east west south ~south"));
    }

    [Test]
    public void A_datacenter_that_returns_from_a_long_cut_finds_its_suspended_voter_and_its_standby()
    {
        Form("east ~east west ~west south ~south ~north");
        run.Away(5, 6);
        Pass(180);
        Assert.That(run.Roles, Is.EqualTo("east ~east west ~west Suspended south ~south north"));
        run.Back(6);
        Pass(30);
        run.Back(5);
        Pass(90);
        Assert.That(run.Roles, Is.EqualTo("east ~east west ~west south ~south ~north"));
    }

    [TestCase(ClusterSettings.RemovalDelay, ClusterSettings.Off, false)]
    [TestCase(ClusterSettings.FailoverDelay, ClusterSettings.Off, false)]
    [TestCase(ClusterSettings.RemovalDelay, "2h", true)]
    public void The_record_ends_when_removals_are_switched_off(string setting, string value, bool stays)
    {
        run.Away(4);
        Pass(10);
        Configuration after = SettingPlan.Apply(run.Current, setting, value).Wanted!;
        Assert.That(after.Settings.ContainsKey(DeadStandbys.Record), Is.EqualTo(stays));
    }

    [Test]
    public void A_place_that_no_member_has_come_for_stays()
    {
        Configuration usual = Placements.Of(PlacementGoal.Majority, Usual);
        Form(usual with { Members = [.. usual.Members.SkipLast(1), usual.Members[^1] with { Incarnation = 0 }] });
        run.Away(6);
        Pass(62);
        Assert.That(run.Changes, Is.Zero);
    }

    [Test]
    public void The_time_in_which_the_leader_slept_does_not_count()
    {
        Pass(1);
        run.Away(2);
        run.Sleep(7200);
        Pass(4);
        Assert.That(run.Changes, Is.Zero);
    }

    [Test]
    public void More_dead_standbys_than_a_setting_holds_are_all_removed()
    {
        Form("east west south" + string.Concat(Enumerable.Repeat(" ~east", 34)));
        run.Away([.. Enumerable.Range(4, 34).Select(id => (ulong)id)]);
        Pass(10);
        Assert.That(run.Changes, Is.EqualTo(1), "the record comes to rest");
        run.RemovalDelay = 60;
        Pass(35);
        Assert.That((run.Roles, run.Current.Settings.Count), Is.EqualTo(("east west south", 0)));
    }

    private void Form(string members) => Form(Placements.Of(PlacementGoal.Majority, members));

    private void Form(Configuration members) => run = new AutopilotRun(members) { RemovalDelay = 3600 };

    private void Pass(int minutes) => run.Pass(60 * minutes, looksEachMinute: 1);
}
