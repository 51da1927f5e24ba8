using Loom.Raft.Consensus;
using Loom.Raft.Tests.Consensus;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>Member 1 leads in east; 2 is in west, 3 in south. All are voters and in step.</summary>
[TestFixture]
public sealed class LeaderPlacementTests
{
    private const long Second = 1_000_000_000;
    private const ulong All = 0b111;

    private static readonly Configuration Three = Configurations.Of(
        3,
        0,
        PlacementGoal.Majority,
        "east",
        "west",
        "south"
    );

    private readonly SortedDictionary<MemberId, long> writes = [];
    private MemberHealth members = null!;
    private readonly SortedDictionary<ulong, (long HeardAt, ulong Hears)> peers = [];
    private long now;
    private ulong hears;
    private ulong connected;
    private FailoverReport? report;

    [SetUp]
    public void AllIsWell()
    {
        now = 1000 * Second;
        members = new MemberHealth();
        writes.Clear();
        report = null;
        hears = connected = All;
        peers[2] = (now, All);
        peers[3] = (now, All);
    }

    [Test]
    public void Without_an_order_and_without_writes_the_leader_stays() =>
        Assert.That(After(new([], 60 * Second, Second, members), 900), Is.Null);

    [Test]
    public void The_leader_moves_to_the_first_datacenter_once_its_voter_has_been_well_for_a_minute()
    {
        LeaderPlacement placement = new(["south", "east"], 60 * Second, Second, members);
        Assert.That(After(placement, 60), Is.Null);
        Assert.That(After(placement, 1)?.Target.Value, Is.EqualTo(3));
    }

    [Test]
    public void A_preferred_voter_does_not_lead_while_it_reports_slow_links()
    {
        LeaderPlacement placement = new(["south", "east"], 60 * Second, Second, members);
        report = new FailoverReport(Second, RoundTrip: Second);
        Assert.That(After(placement, 600), Is.Null);

        report = new FailoverReport(Second, RoundTrip: Second / 100);
        Assert.That(After(placement, 1)?.Target.Value, Is.EqualTo(3));
    }

    [Test]
    public void A_datacenter_that_comes_later_in_the_order_does_not_attract_it() =>
        Assert.That(After(new(["east", "south"], 60 * Second, Second, members), 900), Is.Null);

    [Test]
    public void A_voter_that_comes_and_goes_does_not_lead()
    {
        LeaderPlacement placement = new(["south"], 60 * Second, Second, members);
        for (int i = 0; i < 20; i++)
        {
            Assert.That(After(placement, 50), Is.Null);
            peers[3] = (now - (5 * Second), All);
            Assert.That(Tick(placement), Is.Null);
            peers[3] = (now, All);
        }
    }

    /// <summary>Its disk is slow, say, so it hands leadership back each time.</summary>
    [Test]
    public void Where_leadership_comes_back_the_next_attempt_waits_twice_as_long()
    {
        LeaderPlacement placement = new(["south"], 60 * Second, Second, members);
        foreach (int wait in new[] { 60, 120, 240 })
        {
            Assert.That(After(placement, wait), Is.Null);
            Assert.That(After(placement, 1)?.Target.Value, Is.EqualTo(3));
            members.Forget();
            placement.Forget();
        }
    }

    [Test]
    public void A_voter_that_hears_less_than_the_leader_does_not_lead()
    {
        LeaderPlacement placement = new(["south"], 60 * Second, Second, members);
        hears = 0b101;
        Assert.That(After(placement, 900), Is.Null);
    }

    [Test]
    public void Leadership_follows_two_thirds_of_the_writes_of_five_minutes()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        Assert.That(After(placement, 1), Is.Null);
        (writes[new MemberId(1)], writes[new MemberId(2)]) = (100, 250);
        Assert.That(After(placement, 298), Is.Null);
        Assert.That(After(placement, 2)?.Target.Value, Is.EqualTo(2));
    }

    [TestCase(150, 200, TestName = "no two thirds")]
    [TestCase(1, 200, TestName = "too few writes to matter")]
    public void Leadership_stays(int here, int west)
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        Assert.That(After(placement, 1), Is.Null);
        (writes[new MemberId(1)], writes[new MemberId(2)]) = (here, west);
        Assert.That(After(placement, 302), Is.Null);
    }

    [Test]
    public void A_leader_that_has_lost_a_member_gives_way_to_a_voter_that_hears_all()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        peers[3] = (now, All);
        for (int i = 0; i < 2; i++)
        {
            Assert.That(Cut(placement, All), Is.Null, "a short cut moves nothing");
        }

        BetterLeader? better = Cut(placement, All);
        Assert.That((better?.Target.Value, better?.Reason), Is.EqualTo((2UL, "m2 hears m3, and this leader does not")));
    }

    /// <summary>Member 3 loses packets. Each move would hold up the callers of the two others, and would not last.</summary>
    [Test]
    public void A_voter_that_hears_the_lost_member_only_now_and_then_does_not_take_over()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        for (int second = 0; second <= 60; second++)
        {
            // Only a second miss tells such a link from a cut that has healed. Until then the leader hears the member too.
            peers[3] = second <= 6 ? (now, All) : peers[3];
            Assert.That(Cut(placement, second % 6 == 0 ? 0b011 : All), Is.Null);
        }

        Assert.That(SecondsOfCut(placement), Is.EqualTo(10));
    }

    [Test]
    public void A_voter_whose_one_cut_has_healed_takes_over_as_soon_as_any()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        peers[3] = (now, All);
        Assert.That(Cut(placement, 0b011), Is.Null);

        Assert.That(SecondsOfCut(placement), Is.EqualTo(3));
    }

    [Test]
    public void Each_new_cut_moves_the_leader_as_soon_as_the_first()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        for (int cut = 0; cut < 5; cut++)
        {
            peers[3] = (now, All);
            Assert.That(SecondsOfCut(placement), Is.EqualTo(3));
            members.Forget();
            placement.Forget();
        }
    }

    [Test]
    public void A_move_beyond_a_cut_that_fails_is_tried_ever_less_often()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        Assert.That(
            Enumerable.Range(0, 5).Select(_ => SecondsOfCut(placement)).ToArray(),
            Is.EqualTo([3, 3, 5, 9, 18])
        );
    }

    [Test]
    public void A_voter_that_is_connected_and_says_nothing_moves_no_leader()
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        for (int i = 0; i < 60; i++)
        {
            now += Second;
            peers[2] = (now, All);
            Assert.That(Tick(placement), Is.Null);
        }
    }

    /// <summary>The voter does not take over in time, because its disk is full, say.</summary>
    [Test]
    public void A_hand_over_that_fails_is_not_tried_again_at_once()
    {
        LeaderPlacement placement = new(["south"], 60 * Second, Second, members);
        Assert.That(After(placement, 61)?.Target.Value, Is.EqualTo(3));
        Assert.That(After(placement, 119), Is.Null);
        Assert.That(After(placement, 1)?.Target.Value, Is.EqualTo(3));
    }

    [TestCase(0b011UL, TestName = "no voter hears it: it is down")]
    [TestCase(0b110UL, TestName = "a voter that does not hear this leader is no better")]
    [TestCase(0b000UL, TestName = "a voter has not yet reported what it hears")]
    public void A_leader_that_has_lost_a_member_stays(ulong hears)
    {
        LeaderPlacement placement = new([], 60 * Second, Second, members);
        for (int i = 0; i < 60; i++)
        {
            Assert.That(Cut(placement, hears), Is.Null);
        }
    }

    private int SecondsOfCut(LeaderPlacement placement) =>
        Enumerable.Range(1, 1000).First(_ => Cut(placement, All) is not null);

    /// <summary>A second in which member 3 is unheard, and member 2 hears so much.</summary>
    private BetterLeader? Cut(LeaderPlacement placement, ulong hears)
    {
        now += Second;
        connected = 0b011;
        peers[2] = (now, hears);
        return Tick(placement);
    }

    /// <summary>So many seconds in which all members are heard; the first advice.</summary>
    private BetterLeader? After(LeaderPlacement placement, int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            now += Second;
            peers[2] = (now, All);
            peers[3] = (now, hears);
            if (Tick(placement) is { } better)
            {
                return better;
            }
        }

        return null;
    }

    private BetterLeader? Tick(LeaderPlacement placement)
    {
        members.Tick(new MemberId(1), Views(), 6000, now);
        return placement.Tick(Three, connected, writes);
    }

    private PeerView[] Views() =>
        [
            .. peers.Select(p => new PeerView(new MemberId(p.Key), 6000, 6001, p.Value.HeardAt, 0, true, false, false)
            {
                Hears = p.Value.Hears,
                Report = report,
                IsMissing = now - p.Value.HeardAt > Second,
            }),
        ];
}
