using Loom.Raft.Topology;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// East, west and south have a voter and a standby each: m1 and m2, m3 and m4, m5 and m6. Member m1 leads. A member that
/// is not away is heard at every look, four times a second.
/// </summary>
[TestFixture]
public sealed class AutopilotTests
{
    private const string Usual = "east ~east west ~west south ~south";
    private const long End = 6000;

    private AutopilotRun run = null!;

    [SetUp]
    public void AllIsWell() => run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, Usual));

    [Test]
    [Category(Tier.Slow)]
    public void Nothing_is_done_while_every_voter_is_heard()
    {
        run.Pass(3600);
        Assert.That((run.Changes, run.Reason), Is.EqualTo((0, "Nothing to do: every voter is heard.")));
    }

    [Test]
    public void A_lost_datacenter_keeps_its_vote_and_the_two_others_get_a_second_one_after_30_s()
    {
        run.Away(5, 6);
        run.Pass(29);
        Assert.That(
            (run.Voters, run.Reason),
            Is.EqualTo(("1 3 5", "m5 cannot be counted on now. After 30 s of that, standbys stand in for it."))
        );
        run.Pass(2);
        Assert.That(
            (run.Voters, run.LastChange),
            Is.EqualTo(("1 2 3 4 5", "m5 has been unheard for 30 s: it keeps its vote, and m2 and m4 get one each."))
        );
        Assert.That(run.Reason, Does.EndWith("m2 and m4 vote until all voters have been well for 5 min."));
        Assert.That(FurtherLosses.OfVoters(run.Current, [new MemberId(5), new MemberId(6)]), Is.EqualTo(1));
        Assert.That(PlacementProof.Of(run.Current).AnyDatacenters, Is.EqualTo(1), "from the moment of the return");
    }

    /// <summary>Only one datacenter has a standby left.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void No_vote_moves_where_a_datacenter_would_get_a_majority()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, "east ~east west south ~south"));
        run.Away(4, 5);
        run.Pass(600);
        Assert.That(run.Changes, Is.Zero);
        Assert.That(run.Reason, Does.Contain("no standby can help"));
    }

    /// <summary>Each write needs m3 before and after.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void No_vote_moves_where_no_more_could_be_lost()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.TwoDatacenters, "east east west ~east"));
        run.Away(2);
        run.Pass(600);
        Assert.That(run.Changes, Is.Zero);
    }

    [Test]
    [Category(Tier.Slow)]
    public void The_standby_of_a_lost_datacenter_gets_its_vote_if_the_voter_never_returns()
    {
        run.Away(5, 6);
        run.Pass(600);
        run.Back(6);
        run.Pass(31);
        Assert.That(run.Voters, Is.EqualTo("1 2 3 4 6"));
        run.Pass(300);
        Assert.That(run.Voters, Is.EqualTo("1 3 6"));
    }

    /// <summary>The vote of south is in east.</summary>
    [Test]
    public void A_datacenter_without_a_vote_gets_one_after_30_s_through_any_member([Values(5UL, 6UL)] ulong back)
    {
        Configuration moved = Placements.Of(PlacementGoal.Majority, "east east west ~west south ~south");
        run = new AutopilotRun(VoteMove.Of(moved, [moved.Members[4]], [], areLost: true).Wanted);
        run.Away(11 - back);
        run.Pass(31);
        Assert.That(run.Voters, Is.EqualTo($"1 3 {back}"));
    }

    [Test]
    public void A_voter_that_answers_and_writes_nothing_gives_its_vote_away()
    {
        run.See(5, peer => peer with { IsMissing = true, StalledFor = 30_000_000_000 });
        run.Pass(31);
        Assert.That(
            (run.Voters, run.LastChange),
            Is.EqualTo(("1 3 6", "m5 has written nothing for 30 s: m6 gets its vote."))
        );
    }

    [Test]
    public void A_stand_in_keeps_its_vote_when_an_operator_removes_the_suspended_member()
    {
        run.Away(5);
        run.Pass(31);
        Assert.That(run.Current.Members.Where(m => m.IsStandIn).Select(m => m.Name), Is.EqualTo(["m6"]));
        run.Change(MemberStep.Remove(new MemberId(5)));
        Assert.That(run.Current.Members.Where(m => m.IsStandIn), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public void Additional_votes_stay_when_an_operator_removes_the_lost_datacenter()
    {
        run.Away(5, 6);
        run.Pass(31);
        run.Change(MemberStep.Remove(new MemberId(5)), MemberStep.Remove(new MemberId(6)));
        run.Pass(3600);
        Assert.That(run.Voters, Is.EqualTo("1 2 3 4"));
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_new_datacenter_keeps_the_vote_when_an_operator_removes_the_lost_one()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, Usual + " ~north"));
        run.Away(5, 6, 7);
        run.Pass(31);
        run.Back(7);
        run.Pass(90);
        Assert.That(run.Voters, Is.EqualTo("1 2 3 4 7"));

        run.Change(MemberStep.Remove(new MemberId(5)), MemberStep.Remove(new MemberId(6)));
        run.Pass(400);
        Assert.That(run.Voters, Is.EqualTo("1 3 7"));
    }

    [Test]
    [Category(Tier.Slow)]
    public void The_votes_of_two_removed_members_go_to_two_datacenters()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, Usual + " ~west ~north"));
        run.Away(5, 6, 8);
        run.Pass(31);
        run.Back(8);
        run.Away(3);
        run.Pass(200);
        Assert.That(run.Voters, Is.EqualTo("1 2 4 7 8"));

        run.Change(MemberStep.Remove(new MemberId(3)), MemberStep.Remove(new MemberId(5)));
        run.Pass(400);
        Assert.That(run.Voters, Is.EqualTo("1 4 8"));
    }

    [Test]
    public void A_standby_of_the_same_datacenter_comes_first()
    {
        run.Away(5);
        run.Pass(31);
        Assert.That(run.Voters, Is.EqualTo("1 3 6"));
    }

    [Test]
    public void Else_the_standby_with_which_most_may_be_lost()
    {
        // With m2, m1 and m2 would stand in one datacenter of two votes; with m7 any one datacenter may be lost.
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, "east ~east west ~west south ~south ~north"));
        run.Away(5, 6);
        run.Pass(31);
        Assert.That(run.Voters, Is.EqualTo("1 3 7"));
    }

    /// <summary>More votes would let more be lost, but each write would need more disks.</summary>
    [TestCase(PlacementGoal.Majority)]
    [TestCase(PlacementGoal.TwoDatacenters)]
    [Category(Tier.Slow)]
    public void Votes_that_moved_without_a_mark_come_back_and_keep_their_number(PlacementGoal goal)
    {
        for (int datacenters = 2; datacenters <= 7; datacenters++)
        {
            string members = string.Join(' ', Enumerable.Range(0, 7).Select(i => $"dc{i % datacenters}"));
            Configuration lent = Placements.Of(goal, members);
            foreach (int suspended in (int[])[4, 6])
            {
                lent = VoteMove.Of(lent, [lent.Members[suspended]], [], areLost: true).Wanted;
            }

            run = new AutopilotRun(lent);
            run.Lead(new MemberId(1));
            run.Pass(1000, looksEachMinute: 6);
            Assert.That(run.Current.Voters.Count(), Is.EqualTo(5), run.Roles);
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public void All_is_as_before_once_the_datacenter_has_been_back_for_5_minutes()
    {
        run.Away(5, 6);
        run.Pass(600);
        run.Back(5, 6);
        run.Pass(299);
        Assert.That(
            (run.Voters, run.Reason),
            Is.EqualTo(("1 2 3 4 5", "All voters are well. m2 and m4 become standbys again in 1 s."))
        );
        run.Pass(3);
        Assert.That(
            (run.Roles, run.LastChange),
            Is.EqualTo((Usual, "All voters are well: m2 and m4 become standbys again."))
        );
        run.Pass(3600);
        Assert.That(run.Changes, Is.EqualTo(2));
    }

    [Test]
    public void A_short_absence_begins_the_5_minutes_anew()
    {
        run.Away(5);
        run.Pass(60);
        run.Back(5);
        run.Pass(200);
        run.Away(6);
        run.Pass(3);
        run.Back(6);
        run.Pass(290);
        Assert.That(run.Voters, Is.EqualTo("1 3 6"));
        run.Pass(15);
        Assert.That(run.Roles, Is.EqualTo(Usual));
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_member_that_stays_away_does_not_hold_up_its_datacenter()
    {
        run.Away(5, 6);
        run.Pass(60);
        run.Back(5);
        run.Pass(302);
        Assert.That(run.Roles, Is.EqualTo(Usual));
    }

    /// <summary>A new leader has heard each member when its term begins, as far as it knows.</summary>
    [Test]
    public void A_new_leader_takes_a_lost_datacenter_for_present_only_until_it_is_silent_for_long()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, Usual), timeout: 3, gap: 5);
        run.Away(5, 6);
        run.Pass(10);
        Assert.That(run.Voters, Is.EqualTo("1 2 3 4 5"));
        run.Lead(new MemberId(2));
        run.Pass(10);
        Assert.That((run.Voters, run.Changes), Is.EqualTo(("1 2 3 4 5", 1)));
    }

    [Test]
    public void One_change_in_60_s()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, "east east west west south ~west ~south ~east"));
        run.Away(4, 5);
        run.Pass(89);
        Assert.That(run.Changes, Is.EqualTo(1));
        Assert.That(run.Reason, Does.EndWith("more, because the voters have just changed."));
        run.Pass(3);
        Assert.That(run.Changes, Is.EqualTo(2));
    }

    [Test]
    public void Never_while_leadership_is_being_transferred()
    {
        run.Away(5, 6);
        run.IsSettled = false;
        run.Pass(120);
        Assert.That(
            (run.Changes, run.Reason),
            Is.EqualTo((0, "Waiting: the members or the leader are being changed."))
        );
    }

    [TestCase("is behind")]
    [TestCase("cannot be counted on")]
    public void Never_a_standby_that_is_not_in_order(string why)
    {
        run.Away(5, 6);
        foreach (ulong standby in (ulong[])[2, 4])
        {
            run.See(standby, peer =>
                why == "is behind" ? peer with { Match = End - 1001 } : peer with { LacksState = true }
            );
        }

        run.Pass(40);
        Assert.That(
            (run.Changes, run.Reason),
            Is.EqualTo(
                (
                    0,
                    $"m5 has been unheard for 40 s, and no standby is in order: m2 {why}, m4 {why}, m6 cannot be counted on."
                )
            )
        );
        run.See(2, peer => peer with { Match = End - 1000, LacksState = false });
        run.See(4, peer => peer with { Match = End - 1000, LacksState = false });
        run.Pass(31);
        Assert.That(run.Voters, Is.EqualTo("1 2 3 4 5"));
    }

    [Test]
    public void A_cluster_without_standbys_says_so()
    {
        run = new AutopilotRun(Placements.Of(PlacementGoal.Majority, "a b c"));
        run.Away(3);
        run.Pass(20);
        Assert.That(
            run.Reason,
            Is.EqualTo("m3 cannot be counted on now, and there is no standby that could get its vote.")
        );
        run.Pass(11);
        Assert.That(run.Reason, Is.EqualTo("m3 has been unheard for 31 s, and no standby is in order."));
    }

    /// <summary>It has the role of the id that it replaces (E1), and so the vote comes back to it.</summary>
    [Test]
    public void A_suspended_member_that_returns_with_an_empty_directory_gets_its_vote_too()
    {
        run.Away(5);
        run.Pass(60);
        Member newcomer = run.Current.Find(new MemberId(5))! with { Id = new MemberId(9), Role = MemberRole.Learner };
        run.Replace(newcomer);
        Assert.That(run.Current.Find(newcomer.Id)?.Role, Is.EqualTo(MemberRole.Suspended));
        run.Pass(302);
        Assert.That(run.Voters, Is.EqualTo("1 3 9"));
    }

    /// <summary>
    /// Members come and go at random, leaders too. <see cref="AutopilotRun"/> checks each change. Afterwards votes stop
    /// moving, and once all members are back, each has its role again.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void It_comes_to_rest_whatever_comes_and_goes()
    {
        int changes = 0;
        int seeds = TestRun.IsThorough ? 160 : 16;
        for (int seed = 1; seed <= seeds; seed++)
        {
            Random random = new(seed);
            Configuration initial = Draw(random);
            run = new AutopilotRun(initial);
            string first = run.Roles;
            for (int i = 0; i < 30; i++)
            {
                Disturb(random);
                run.Pass(random.Next(400), looksEachMinute: 12);
            }

            string last = $"seed {seed}, {first}: {run.Roles}";
            RequireRest($"{last}, some are away");
            run.Back([.. initial.Members.Select(m => m.Id.Value)]);
            RequireRest($"{last}, all are back");
            Assert.That(run.Roles, Is.EqualTo(first), last);
            Assert.That(run.Current.Members.Select(m => m.Role), Has.None.EqualTo(MemberRole.Suspended), last);
            Assert.That(
                PlacementProof.Of(run.Current).ToleratesLessThan(PlacementProof.Of(initial)),
                Is.False,
                $"{last}, then {run.Roles}"
            );
            changes += run.Changes;
        }

        Assert.That(changes, Is.GreaterThan(seeds), "too little happened to prove anything");
    }

    private static Configuration Draw(Random random)
    {
        int datacenters = random.Next(2, 5);
        string Place(int i) => ((char)('a' + (i % datacenters))).ToString();
        return Placements.Of(
            random.Next(4) == 0 ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            string.Join(
                ' ',
                Enumerable
                    .Range(0, random.Next(2) == 0 ? 3 : 5)
                    .Select(Place)
                    .Concat(Enumerable.Range(0, random.Next(5)).Select(i => $"~{Place(i)}"))
            )
        );
    }

    /// <summary>A member or a datacenter goes or comes, as long as the others can commit.</summary>
    private void Disturb(Random random)
    {
        Member one = run.Current.Members[random.Next(run.Current.Members.Count)];
        ulong[] which =
        [
            .. run
                .Current.Members.Where(m => m == one || (random.Next(2) == 0 && m.Datacenter == one.Datacenter))
                .Select(m => m.Id.Value),
        ];
        if (random.Next(2) == 0)
        {
            run.Back(which);
            return;
        }

        run.Away(which);
        if (!run.CanCommit)
        {
            run.Back(which);
        }
        else if (which.Contains(run.Leader.Value))
        {
            run.Lead(run.Present(run.Current.Voters));
        }
    }

    private void RequireRest(string when)
    {
        run.Pass(3600, looksEachMinute: 12);
        int before = run.Changes;
        run.Pass(3600, looksEachMinute: 12);
        Assert.That(run.Changes, Is.EqualTo(before), $"{when}: {run.LastChange}");
    }
}
