using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>E14. Member m1 leads. Unless a test says otherwise, each member has responded since the others asked.</summary>
[TestFixture]
public sealed class DeparturesTests
{
    private const long Index = 6000;
    private const long AskedAt = 100;
    private const long Now = 200;

    private Configuration current = null!;
    private Func<PeerView, PeerView> seen = null!;

    [SetUp]
    public void AllIsWell()
    {
        Form("east ~east west ~west south ~south");
        seen = peer => peer;
    }

    [Test]
    public void The_vote_stays_in_the_datacenter_and_nothing_waits_for_its_return()
    {
        Assert.That(Of(3).State, Is.EqualTo(DepartureState.Waits));
        Assert.That(Leave(3), Is.EqualTo(["m3 stops: m4 gets its vote."]));
        Assert.That(Roles(), Is.EqualTo("Voter Standby Standby Voter Voter Standby"));
        Assert.That(Of(3).State, Is.EqualTo(DepartureState.HasNoVote));
    }

    [Test]
    public void Voters_that_stop_at_once_get_a_standby_each_and_the_leader_goes_last()
    {
        Form("east east ~east ~east west west south");
        Assert.That(Leave(1, 2), Is.EqualTo(["m2 stops: m3 gets its vote.", "m1 stops: m4 gets its vote."]));
    }

    [Test]
    public void Of_two_voters_with_one_standby_the_second_keeps_its_vote()
    {
        Form("south east east ~east west west");
        Assert.That(Leave(2, 3), Is.EqualTo(["m2 stops: m4 gets its vote."]));
        Assert.That(current.Voters.Count(), Is.EqualTo(5));
        Assert.That(Of(3, 2).Reason, Does.EndWith("m2 stops too"));
    }

    [Test]
    public void No_standby_of_another_datacenter_gets_the_vote()
    {
        Form("east west south ~north ~east");
        Assert.That(Leave(2), Is.Empty);
        Assert.That(Of(2), Is.EqualTo((DepartureState.KeepsVote, "its datacenter has no standby")));
    }

    [TestCase("m1 m2 m3 ~m4", 1)]
    [TestCase("m1 m2 m4 ~m4", 0, TestName = "Members without a datacenter give no datacenter a majority")]
    public void Members_without_a_datacenter_stand_in_for_each_other(string members, int moves)
    {
        Form(members);
        Assert.That(Leave(2), Has.Count.EqualTo(moves));
    }

    [TestCase("missing", "cannot be counted on")]
    [TestCase("without data", "cannot be counted on")]
    [TestCase("without the configuration", "is behind")]
    [TestCase("killed a moment ago", "has not responded yet")]
    public void A_standby_that_is_not_in_order_is_waited_for(string standby, string why)
    {
        seen = peer =>
            peer.Id.Value != 4
                ? peer
                : standby switch
                {
                    "missing" => peer with { IsMissing = true },
                    "without data" => peer with { LacksState = true },
                    "without the configuration" => peer with { Match = Index - 1 },
                    _ => peer with { LastHeard = AskedAt - 1 },
                };
        Assert.That(Leave(3), Is.Empty);
        Assert.That(Of(3), Is.EqualTo((DepartureState.Waits, $"no standby of its datacenter is in order: m4 {why}")));
    }

    [Test]
    public void A_standby_that_stops_gets_no_vote() => Assert.That(Leave(3, 4), Is.Empty);

    [Test]
    public void A_stand_in_passes_its_mark_on()
    {
        Form("east west ~west ~west south");
        current = VoteMove.Of(current, [current.Members[1]], [current.Members[2]], areLost: true).Wanted;
        seen = peer => peer with { IsMissing = peer.Id.Value == 2 };
        _ = Leave(3);
        Assert.That(Roles(), Is.EqualTo("Voter Suspended Standby Voter* Voter"));

        seen = peer => peer;
        Assert.That(Leave(4), Is.EqualTo(["m4 stops: m2 gets its vote."]), "the owner comes first");
        Assert.That(Roles(), Is.EqualTo("Voter Voter Standby Standby Voter"));
    }

    private void Form(string members) => current = Placements.Of(PlacementGoal.Majority, members);

    /// <summary>Makes each move that the leader proposes.</summary>
    private List<string> Leave(params ulong[] ids)
    {
        List<string> moves = [];
        while (moves.Count < 10 && Leader(ids).Next(ids.Select(id => (new MemberId(id), AskedAt))) is { } move)
        {
            Assert.That(new ChangeProof(current, move.Configuration, []).Refusal(null), Is.Null);
            current = move.Configuration;
            moves.Add(move.What);
        }

        return moves;
    }

    private (DepartureState State, string Reason) Of(params ulong[] ids) =>
        Leader(ids).Of(new MemberId(ids[0]), AskedAt);

    private Departures Leader(ulong[] stopping)
    {
        MemberHealth health = new();
        health.Tick(
            new MemberId(1),
            [.. current.Members.Skip(1).Select(m => seen(new(m.Id, Index, Index + 1, Now, 0, true, false, false)))],
            Index,
            Now
        );
        return new(new ConfigurationAt(Index, current), health, [.. stopping.Select(id => new MemberId(id))]);
    }

    private string Roles() => string.Join(' ', current.Members.Select(m => $"{m.Role}{(m.IsStandIn ? "*" : "")}"));
}
