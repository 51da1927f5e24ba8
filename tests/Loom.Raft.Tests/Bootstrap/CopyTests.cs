using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Raft.Transport;
using NUnit.Framework;
using static Loom.Raft.Tests.Bootstrap.FormedClustersTests;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>A restored copy in which the names and the list of production were left, without sockets (H5).</summary>
public sealed class CopyTests
{
    private static readonly InitialMember[] List = [Voter("east", 1), Voter("west", 2), Voter("south", 3)];
    private static readonly ulong SameToken = RestoreOrigin.Of(7, RestoreKind.CopyWithSameToken);
    private static readonly ulong OwnToken = RestoreOrigin.Of(7, RestoreKind.Copy);
    private static readonly string DefaultToken = RaftOptionTable.ClusterToken.Default;

    [Test]
    public void A_copy_stops_no_member_and_does_not_call_its_data_old([Values] bool keepsToken)
    {
        FormingMember east = Serving(List, origin: 0, DefaultToken)[0];
        InitialMember[] list = [.. List[..2], Voter("drill", 4)];
        FormingMember[] copy = keepsToken ? Serving(list, SameToken, DefaultToken) : Serving(list, OwnToken, "drill");

        HelloResponse response = east.Formation.Validate(
            copy[2].Formation.Hello(copy[0].Id, ChannelKind.Control),
            out _
        );

        Assert.That(east.Formation.SecondCluster ?? east.Formation.Successor, Is.Null);
        Assert.That(response.Reason, Does.Contain(keepsToken ? "restored copy" : "different cluster tokens"));
    }

    [Test]
    public void An_emptied_member_waits_for_production([Values] bool joinsOnly)
    {
        FormingMember[] copy = Serving(List, SameToken);
        FormingMember east = new("east", 99, List) { Seeking = joinsOnly };
        east.Boot();

        FormingMember.Meet(east, copy[1], copy[2]);
        Assert.That(east.Formation.Joining, Is.Null);
        Assert.That(east.Formation.Problem, Does.Contain("kept the token of its original"));

        FormingMember[] production = Serving(List, origin: 0);
        FormingMember.Meet(east, production[1], production[2]);
        Assert.That(east.Formation.Joining?.ClusterId, Is.EqualTo(production[1].ClusterId));
    }

    [Test]
    public void An_emptied_member_does_not_learn_the_token_of_a_copy()
    {
        FormingMember[] copy = Serving(List, OwnToken, "drill");
        FormingMember east = new("east", 99, List, DefaultToken) { Seeking = true };
        east.Boot();

        _ = copy[1].Dial(east);

        Assert.That(
            east.Formation.Hello(InitialConfiguration.IdOf(DefaultToken, "west"), ChannelKind.Control).TokenHash,
            Is.EqualTo(InitialConfiguration.TokenHash(DefaultToken))
        );
    }

    [Test]
    public void An_unformed_copy_does_not_make_an_emptied_member_forget_production()
    {
        FormingMember east = new("east", 99, List);
        _ = Serving(List, origin: 0)[1].Dial(east);

        _ = new FormingMember("west", 50, List, origin: SameToken).Dial(east);

        Assert.That(east.Formation.HasHeardOfCluster);
    }

    [Test]
    public void A_copy_with_its_own_token_takes_its_emptied_member_back()
    {
        FormingMember[] copy = Serving(List, OwnToken, "drill");
        copy[0].Empty(99);

        FormingMember.Meet(copy);

        Assert.That(copy[0].Formation.Joining?.ClusterId, Is.EqualTo(copy[1].ClusterId));
    }

    [Test]
    public void A_copy_with_the_same_token_takes_a_member_that_was_added()
    {
        FormingMember[] copy = Serving(List, SameToken);
        InitialMember added = Voter("north", 4);
        Member place = new(new MemberId(1), 0, "north", "north", MemberRole.Joining, added.PeerUrls, []);
        Array.ForEach(copy, one => one.Adopt(2, one.Formed! with { Members = [place, .. one.Formed!.Members] }));
        FormingMember north = new("north", 99, [.. List, added]) { Seeking = true };
        north.Boot();

        FormingMember.Meet([north, .. copy]);

        Assert.That(north.Formation.Joining?.Id, Is.EqualTo(place.Id));
    }
}
