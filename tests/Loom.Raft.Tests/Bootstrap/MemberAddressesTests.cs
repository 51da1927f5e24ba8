using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>Members of a formed cluster that come back under another address, without sockets (N5).</summary>
public sealed class MemberAddressesTests
{
    private static readonly InitialMember[] Three =
    [
        new("east", "e", MemberRole.Voter, ["http://h1:1"]),
        new("west", "w", MemberRole.Voter, ["http://h2:1"]),
        new("south", "s", MemberRole.Voter, ["http://h3:1"]),
    ];

    private FormingMember east = null!,
        west = null!,
        south = null!;
    private long index;

    [SetUp]
    public void Form()
    {
        (east, west, south) = (new("east", 1, Three), new("west", 2, Three), new("south", 3, Three));
        FormingMember.Meet(east, west, south);
        index = 0;
    }

    [Test]
    public void It_is_dialled_where_it_says_and_written_down_once_it_was_reached_there()
    {
        Start(east, At(east, "http://h9:1"));
        Assert.That(east.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(Places(west, east), Is.EqualTo("http://h9:1, else http://h1:1"));
        Assert.That(Improved(east, west), Is.EqualTo("http://h1:1"), "it was not reached there yet");
        Assert.That(west.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(Improved(east, west), Is.EqualTo("http://h9:1"));

        Commit(west.Formation.Improved()!);
        Assert.That(Places(west, east), Is.EqualTo("http://h9:1"), "the old address is not dialled any more");
        Assert.That(west.Formation.Improved(), Is.Null);
    }

    /// <summary>Its greeting from before the call names the old address, and all members still have it.</summary>
    [Test]
    public void An_address_that_an_operator_changes_afterwards_stays()
    {
        Start(east, At(east, "http://h9:1"));
        _ = east.Dial(west);
        _ = west.Dial(east);
        Commit(west.Formation.Improved()!);

        // A channel for requests does not say where it was dialled.
        _ = west.Formation.OnResponse(
            east.Id,
            east.Formation.Validate(west.Formation.Hello(east.Id, Raft.Transport.ChannelKind.Rpc), out _)
        );
        Configuration current = west.Configurations[^1].Configuration;
        Commit(
            current with
            {
                Members =
                [
                    .. current.Members.Select(m => m.Name == "east" ? m with { PeerUrls = ["http://h8:1"] } : m),
                ],
            }
        );
        (string, Configuration?) unproven = ("http://h8:1, else http://h9:1", null);
        Assert.That((Places(west, east), west.Formation.Improved()), Is.EqualTo(unproven));
        _ = east.Dial(west);
        Assert.That((Places(west, east), west.Formation.Improved()), Is.EqualTo(unproven));
        _ = west.Dial(east);
        Assert.That((Places(west, east), west.Formation.Improved()), Is.EqualTo(("http://h8:1", (Configuration?)null)));
    }

    [Test]
    public void All_find_each_other_by_their_lists()
    {
        InitialMember[] moved = [.. Three.Select((m, i) => m with { PeerUrls = [$"http://new{i}:1"] })];
        foreach (FormingMember member in new[] { east, west, south })
        {
            Start(member, moved);
        }
        Assert.That(Places(west, east), Is.EqualTo("http://h1:1, else http://new0:1"));
        FormingMember.Meet(east, west, south);
        Configuration improved = south.Formation.Improved()!;
        Assert.That(
            improved.Members.ToDictionary(m => m.Name, m => m.PeerUrls[0]),
            Is.EqualTo(moved.ToDictionary(m => m.Name, m => m.PeerUrls[0]))
        );
    }

    /// <summary>Its log may have been behind when it was started.</summary>
    [Test]
    public void A_list_still_helps_when_the_log_has_caught_up_with_an_older_address()
    {
        Start(south, At(east, "http://h9:1"));
        Configuration current = south.Formation.Decided!;
        Commit(
            current with
            {
                Members =
                [
                    .. current.Members.Select(m => m.Name == "east" ? m with { PeerUrls = ["http://h8:1"] } : m),
                ],
            }
        );
        Assert.That(Places(south, east), Is.EqualTo("http://h8:1, else http://h9:1"));
    }

    /// <summary>It would answer to where the others were, and they would never get its responses.</summary>
    [Test]
    public void A_member_that_was_away_while_the_others_moved_learns_from_them_where_they_are()
    {
        Start(east, At(east, "http://h9:1"));
        _ = east.Dial(west);
        _ = west.Dial(east);
        Configuration improved = west.Formation.Improved()!;
        west.Adopt(1, improved);
        east.Adopt(1, improved);
        Assert.That(Places(south, east), Is.EqualTo("http://h1:1"));
        _ = east.Dial(south);
        Assert.That(Places(south, east), Is.EqualTo("http://h1:1, else http://h9:1"));
        Assert.That(Improved(east, south), Is.EqualTo("http://h1:1"), "the log of the others has it already");
        south.Adopt(1, improved);
        Assert.That(Places(south, east), Is.EqualTo("http://h9:1, else http://h1:1"));
        _ = south.Dial(east);
        Assert.That(Places(south, east), Is.EqualTo("http://h9:1"));
    }

    /// <summary>
    /// The others have an address of east that east's log lacks. Was east started since, then its options are newer. Did
    /// it only miss what was written while it ran, then an operator has changed the address.
    /// </summary>
    [TestCase(false, "http://h1:1")]
    [TestCase(true, "http://h8:1")]
    public void What_a_member_says_of_itself_is_the_newer_of_its_options_and_the_log(bool ranBefore, string expected)
    {
        Start(east, Three);
        if (ranBefore)
        {
            east.Formation.Report(west.Id, 0);
        }

        Configuration current = south.Formation.Decided!;
        Configuration changed = current with
        {
            Members = [.. current.Members.Select(m => m.Name == "east" ? m with { PeerUrls = ["http://h8:1"] } : m)],
        };
        west.Adopt(1, changed);
        south.Adopt(1, changed);
        _ = east.Dial(west);
        east.Adopt(1, changed);
        Assert.That(east.Formation.Hello(west.Id, ChannelKind.Control).PeerUrls, Is.EqualTo([expected]));
    }

    /// <summary>West holds the entry when east starts, but learns only later that it is committed.</summary>
    [Test]
    public void An_entry_that_was_not_committed_at_the_start_is_older_than_the_options_too()
    {
        Start(east, Three);
        west.Formation.Report(west.Id, 1);
        _ = east.Dial(west);
        east.Formation.Report(west.Id, 0);

        Configuration current = south.Formation.Decided!;
        Member[] changed =
        [
            .. current.Members.Select(m => m.Name == "east" ? m with { PeerUrls = ["http://h8:1"] } : m),
        ];
        east.Adopt(1, current with { Members = changed });
        Assert.That(east.Formation.Hello(west.Id, ChannelKind.Control).PeerUrls, Is.EqualTo(["http://h1:1"]));
    }

    [Test]
    public void An_address_that_another_member_has_is_not_written_down()
    {
        Start(east, At(east, "http://h3:1"));
        _ = east.Dial(west);
        _ = west.Dial(east);
        Assert.That(Improved(east, west), Is.EqualTo("http://h1:1"));

        Start(south, At(south, "http://h1:1"));
        _ = south.Dial(west);
        _ = west.Dial(south);
        Assert.That(
            (Improved(east, west), Improved(south, west)),
            Is.EqualTo(("http://h3:1", "http://h1:1")),
            "the two have changed places"
        );
    }

    /// <summary>N2: only who was let in may say where a member is.</summary>
    [Test]
    public void A_copy_with_another_incarnation_moves_no_member()
    {
        PeerHello hello = east.Formation.Hello(west.Id, ChannelKind.Control) with
        {
            Incarnation = 99,
            PeerUrls = ["http://evil:1"],
        };
        Assert.That(west.Formation.Validate(hello, out _).Verdict, Is.Not.EqualTo(HelloVerdict.Accepted));
        Assert.That(Places(west, east), Is.EqualTo("http://h1:1"));
    }

    private static InitialMember[] At(FormingMember moved, string url) =>
        [.. Three.Select(m => m.Name == moved.Name ? m with { PeerUrls = [url] } : m)];

    private static void Start(FormingMember member, InitialMember[] listed)
    {
        member.Listed = listed;
        member.Boot();
    }

    private static string Places(FormingMember seenBy, FormingMember member)
    {
        PeerTarget target = seenBy.Formation.Targets.Single(t => t.Id == member.Id);
        string elsewhere = target.Elsewhere.Count > 0 ? $", else {string.Join(' ', target.Elsewhere)}" : "";
        return string.Join(' ', target.Urls) + elsewhere;
    }

    private static string Improved(FormingMember member, FormingMember leader) =>
        leader.Formation.Improved()!.Find(member.Id)!.PeerUrls[0];

    private void Commit(Configuration configuration)
    {
        index++;
        foreach (FormingMember member in new[] { east, west, south })
        {
            member.Adopt(index, configuration);
        }
    }
}
