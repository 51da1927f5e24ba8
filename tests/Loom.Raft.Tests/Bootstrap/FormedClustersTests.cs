using Loom.Raft.Model;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>An empty directory that hears of clusters which have formed, without sockets (N6).</summary>
public sealed class FormedClustersTests
{
    private static readonly InitialMember[] Old = [Voter("east", 1), Voter("west", 2), Voter("south", 3)];
    private static readonly InitialMember[] New = [Voter("east", 1), Voter("west", 5), Voter("south", 6)];

    [Test]
    public void An_emptied_member_of_a_restored_cluster_joins_the_cluster_of_its_own_list()
    {
        (FormingMember[] old, FormingMember[] restored) = (Serving(Old, origin: 0), Serving(New, origin: 7));
        FormingMember east = new("east", 99, New);
        _ = old[1].Dial(east);
        _ = old[2].Dial(east);
        Assert.That(east.Formation.Joining, Is.Null, "a quorum of the old cluster has called, and it has a leader");
        Assert.That(east.Formation.Problem, Does.Contain("the list or the token of east is not that cluster's"));

        _ = east.Dial(restored[1]);
        _ = east.Dial(restored[2]);
        _ = old[1].Dial(east);
        Assert.That(east.Formation.Joining?.ClusterId, Is.EqualTo(restored[0].ClusterId));
    }

    [Test]
    public void With_two_clusters_at_the_addresses_of_its_list_it_joins_neither()
    {
        InitialMember[] five = [.. Old, Voter("north", 4), Voter("middle", 5)];
        (FormingMember[] old, FormingMember[] restored) = (Serving(five, origin: 0), Serving(five, origin: 7));
        FormingMember east = new("east", 99, five);
        foreach (FormingMember other in (FormingMember[])[old[1], .. restored[2..]])
        {
            _ = east.Dial(other);
        }
        Assert.That(east.Formation.Joining, Is.Null);
        Assert.That(east.Formation.Problem, Does.StartWith("two clusters with one token have a member east"));
    }

    [Test]
    public void A_member_that_lists_only_itself_hears_all_callers_before_it_chooses()
    {
        (FormingMember[] old, FormingMember[] restored) = (Serving(Old, origin: 0), Serving(New, origin: 7));
        FormingMember east = new("east", 99, [Old[0]]) { Listens = true };
        east.Boot();
        _ = old[1].Dial(east);
        _ = old[2].Dial(east);
        Assert.That((east.Formation.Joining, east.Formation.Decided), Is.EqualTo((null as object, null as object)));

        _ = restored[1].Dial(east);
        east.Formation.EndListening();
        Assert.That((east.Formation.Joining, east.Formation.Decided), Is.EqualTo((null as object, null as object)));
        Assert.That(east.Formation.Problem, Does.StartWith("two clusters"));
    }

    [TestCase("another", 0UL, true)]
    [TestCase("t", 7UL, true)]
    [TestCase("loom-cluster", 0UL, false)]
    public void Only_a_token_of_its_own_or_a_restore_lets_it_form_while_a_cluster_calls_it(
        string token,
        ulong origin,
        bool forms
    )
    {
        FormingMember[] old = Serving(Old, origin: 0);
        FormingMember east = new("east", 99, [Old[0]], token, origin) { Listens = true };
        east.Boot();
        _ = east.Formation.Validate(old[1].Formation.Hello(old[0].Id, ChannelKind.Control), out _);
        east.Formation.EndListening();
        Assert.That(east.Formation.Decided is not null, Is.EqualTo(forms));
    }

    [Test]
    public void Voters_form_once_the_last_directory_with_data_is_emptied_too()
    {
        InitialMember[] list = [.. Old, Voter("spare", 4) with { Role = MemberRole.Standby }];
        FormingMember[] members = Serving(list, origin: 0);
        members[3].Formation.Report(MemberId.None, 100);
        foreach (FormingMember voter in members[..3])
        {
            voter.Empty(voter.Incarnation + 100);
            _ = voter.Dial(members[3]);
        }
        FormingMember.Meet(members);
        Assert.That(members[..3].Select(m => m.ClusterId), Is.All.Zero);
        Assert.That(
            members[..3].Select(m => m.Formation.Problem),
            Is.All.Contains("without the data of east, south, west")
                .And.All.Contains("loom recover on the directory of spare")
        );

        members[3].Empty(500);
        FormingMember.Meet(members);
        Assert.That(members.Select(m => m.ClusterId).Distinct().Single(), Is.Not.Zero);
    }

    [Test]
    public void A_voter_that_had_joined_under_a_new_id_does_not_hide_the_advice_for_a_lost_majority()
    {
        InitialMember[] list = [.. Old, Voter("spare", 4) with { Role = MemberRole.Standby }];
        FormingMember[] members = Serving(list, origin: 0);
        (FormingMember east, FormingMember west, FormingMember spare) = (members[0], members[1], members[3]);
        MemberId rejoined = new(ulong.MaxValue);
        IEnumerable<Member> later = spare.Formed!.Members.Select(m => m.Id == east.Id ? m with { Id = rejoined } : m);
        spare.Adopt(5, spare.Formed with { Members = [.. later.OrderBy(m => m.Id)] });
        spare.Formation.Report(MemberId.None, 100);
        foreach (FormingMember voter in members[..3])
        {
            voter.Empty(voter.Incarnation + 100);
            _ = voter.Dial(spare);
        }
        FormingMember.Meet(members);

        Assert.That(west.Formation.Targets.Select(target => target.Id), Does.Contain(rejoined));
        PeerHello hello = west.Formation.Hello(rejoined, ChannelKind.Control);
        _ = west.Formation.OnResponse(rejoined, east.Formation.Validate(hello, out _));
        Assert.That(west.Formation.Problem, Does.Contain("loom recover on the directory of spare"));
    }

    [Test]
    public void Voters_that_form_with_standbys_wait_for_one_that_is_down_or_damaged()
    {
        InitialMember[] list = [.. Old, Voter("spare", 4) with { Role = MemberRole.Standby }];
        FormingMember[] members = Serving(list, origin: 0);
        foreach (FormingMember voter in members[..3])
        {
            voter.FormsWithStandbys = true;
            voter.Empty(voter.Incarnation + 100);
        }
        FormingMember.Meet(members[..3]);
        Assert.That(members[..3].Select(m => m.Formation.Problem), Is.All.StartsWith("waiting to hear spare"));

        members[3].Seeking = true;
        members[3].Empty(500);
        FormingMember.Meet(members);
        Assert.That(members.Select(m => m.ClusterId), Is.All.Zero);

        members[3].Seeking = false;
        members[3].Empty(501);
        FormingMember.Meet(members);
        Assert.That(members.Select(m => m.ClusterId).Distinct().Single(), Is.Not.Zero);
    }

    [Test]
    public void Silent_voters_are_no_reason_to_recover()
    {
        FormingMember[] members = Serving(Old, origin: 0);
        members[0].Empty(99);
        _ = members[0].Dial(members[1]);
        Assert.That(members[0].Formation.Problem, Does.Contain("silent: south").And.Not.Contain("loom recover"));
    }

    [Test]
    public void The_token_is_told_only_to_a_member_that_was_called_at_its_address()
    {
        FormingMember[] members = Serving(Old, origin: 0);
        FormingMember east = new("east", 99, Old, "loom-cluster") { Seeking = true };
        east.Boot();
        MemberId west = InitialConfiguration.IdOf("loom-cluster", "west");
        HelloResponse Ask() => members[1].Formation.Validate(east.Formation.Hello(west, ChannelKind.Control), out _);
        Assert.That(Ask().Verdict, Is.EqualTo(HelloVerdict.WrongCluster));

        _ = members[1].Dial(east);
        Assert.That(east.Formation.OnResponse(west, Ask()).Reason, Is.Empty, "a reason would be logged");
        Assert.That(east.Formation.LearnedToken, Is.EqualTo("t"));
    }

    [Test]
    public void A_cluster_that_is_not_in_the_list_offers_no_token_under_a_listed_name()
    {
        (FormingMember[] old, FormingMember[] wanted) = (Serving(Old, 0), Serving(New, 7, "loom-cluster"));
        FormingMember east = new("east", 99, New, "loom-cluster") { Seeking = true };
        east.Boot();
        foreach (FormingMember caller in old[1..])
        {
            _ = east.Formation.Validate(caller.Formation.Hello(old[0].Id, ChannelKind.Control), out _);
        }
        _ = east.Dial(wanted[1]);
        _ = east.Dial(wanted[2]);
        Assert.That(east.Formation.Joining?.ClusterId, Is.EqualTo(wanted[0].ClusterId));
    }

    /// <summary>A machine moves to another cluster, and its old cluster still has it as a member.</summary>
    [TestCase("north", 4)]
    [TestCase("west", 2, Description = "the former cluster has that machine too")]
    public void A_member_that_has_joined_its_cluster_does_not_end_when_its_former_one_calls(string name, int host)
    {
        FormingMember[] old = Serving(Old, origin: 0);
        FormingMember first = new(name, 50, [Voter(name, host)]);
        first.Settle();
        first.Formation.Report(first.Id, 1);
        Member place = new(new MemberId(1), 0, "east", "east", MemberRole.Joining, Old[0].PeerUrls, []);
        first.Adopt(2, first.Formed! with { Members = [place, .. first.Formed!.Members] });
        FormingMember east = new("east", 99, [Voter(name, host), Old[0]]) { Seeking = true };
        east.Boot();
        _ = east.Dial(first);
        east.Join();
        east.Adopt(3, first.Formed! with { Members = [place with { Incarnation = 99 }, .. first.Formed!.Members] });
        east.Formation.Report(first.Id, 3);

        _ = east.Formation.Validate(old[2].Formation.Hello(old[0].Id, ChannelKind.Control), out _);
        Assert.That(east.Formation.SecondCluster, Is.Null);
    }

    /// <summary>The caller's operator has mistyped an address, or the flags of the called members are out of date.</summary>
    [TestCase(1, false)]
    [TestCase(2, true)]
    public void A_member_ends_only_if_the_caller_has_most_members_of_its_list(int shared, bool ends)
    {
        FormingMember[] called = Serving(Old, origin: 0);
        InitialMember[] others = [Voter("north", 4), Voter("middle", 5), Voter("far", 6)];
        FormingMember[] callers = Serving([.. others, .. Old[..shared]], origin: 0);

        _ = callers[0].Dial(called[0]);
        Assert.That(called[0].Formation.SecondCluster is not null, Is.EqualTo(ends));
    }

    /// <summary>A restore with the same origin repeats the revisions of the caller's cluster, so no operator has meant it.</summary>
    [TestCase(7UL, true)]
    [TestCase(8UL, false)]
    public void A_member_that_was_restored_again_ends_only_beside_the_same_restore(ulong origin, bool ends)
    {
        FormingMember[] grown = Serving(Old, origin: 7);
        FormingMember again = new(Old[0].Name, 99, Old[..1], "t", origin);
        FormingMember.Meet(again);
        again.Formation.Report(again.Id, 100);

        _ = grown[1].Dial(again);
        Assert.That(again.Formation.SecondCluster is not null, Is.EqualTo(ends));
    }

    [Test]
    public void A_restored_member_beside_a_cluster_that_serves_is_told_to_join_it()
    {
        FormingMember[] serving = Serving(Old, origin: 0);
        FormingMember restored = new(Old[0].Name, 99, Old, "t", origin: 7);
        Assert.That(
            new[] { restored.Dial(serving[1]).Reason, serving[1].Dial(restored).Reason },
            Has.All.Contains(
                $"For {restored.Name} to join it, start it with a new, empty directory, and without --restore-from"
            )
        );
    }

    internal static InitialMember Voter(string name, int host) =>
        new(name, name, MemberRole.Voter, [$"http://h{host}:1"]);

    internal static FormingMember[] Serving(InitialMember[] list, ulong origin, string token = "t")
    {
        FormingMember[] members =
        [
            .. list.Select((m, i) => new FormingMember(m.Name, (origin * 10) + (ulong)i + 1, list, token, origin)),
        ];
        FormingMember.Meet(members);
        Array.ForEach(members, member => member.Formation.Report(members[2].Id, 100));
        return members;
    }
}
