using Loom.Raft.Model;
using Loom.Raft.Transport;
using NUnit.Framework;
using static Loom.Raft.Tests.Bootstrap.FormedClustersTests;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>Which hellos make a member stop because its cluster was replaced, without sockets (H4).</summary>
public sealed class SuccessorTests
{
    private static readonly InitialMember[] Old = [Voter("east", 1), Voter("west", 2), Voter("south", 3)];

    [TestCase("drill", "other", 1, false, Description = "the caller has neither the token nor a member's name")]
    [TestCase("west", "t", 9, false, Description = "the call is meant for another address")]
    [TestCase("west", "other", 1, true)]
    [TestCase("drill", "t", 1, true)]
    public void A_caller_stops_a_member_only_with_a_hello_that_is_accepted(
        string name,
        string token,
        int host,
        bool stops
    )
    {
        FormingMember east = Serving(Old, origin: 0)[0];
        FormingMember[] next = Replacing(east, [Voter(name, 5), Voter("called", host), Voter("third", 6)], token);

        _ = east.Formation.Validate(next[0].Formation.Hello(next[1].Id, ChannelKind.Control), out _);

        Assert.That(east.Formation.Successor is not null, Is.EqualTo(stops));
    }

    [Test]
    public void A_replacement_that_responds_at_the_address_of_a_member_stops_the_caller()
    {
        FormingMember east = Serving(Old, origin: 0)[0];
        FormingMember[] next = Replacing(east, [Voter("a", 2), Voter("b", 5), Voter("c", 6)], "other");

        _ = east.Dial(next[0]);

        Assert.That(east.Formation.Successor, Does.StartWith("a is in the cluster"));
    }

    private static FormingMember[] Replacing(FormingMember old, InitialMember[] list, string token)
    {
        FormingMember[] members = Serving(list, origin: 7, token);
        members[0].Formation.Announce([new(old.ClusterId, LeaderNote.ProofOf(InitialConfiguration.TokenHash("t")))]);
        return members;
    }
}
