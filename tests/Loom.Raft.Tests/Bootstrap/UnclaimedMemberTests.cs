using Loom.Raft.Model;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>
/// A place was made for north in a formed cluster (E4), and directories come for it. East leads. An id belongs to one
/// directory (E1): two that both had it would elect and acknowledge apart.
/// </summary>
public sealed class UnclaimedMemberTests
{
    private static readonly InitialMember[] Three =
    [
        new("east", "e", MemberRole.Voter, ["http://h1:1"]),
        new("west", "w", MemberRole.Voter, ["http://h2:1"]),
        new("south", "s", MemberRole.Voter, ["http://h3:1"]),
    ];

    private static readonly Member Place = new(
        new MemberId(0x77),
        0,
        "north",
        "n",
        MemberRole.Joining,
        ["http://h4:1"],
        []
    );

    private FormingMember east = null!,
        west = null!,
        south = null!;

    [SetUp]
    public void Form()
    {
        (east, west, south) = (Node("east", 1), Node("west", 2), Node("south", 3));
        FormingMember.Meet(east, west, south);
        foreach (FormingMember member in new[] { east, west, south })
        {
            member.Formation.Report(east.Id, 10);
        }

        east.Adopt(5, With(Place));
        west.Adopt(5, With(Place));
    }

    [Test]
    public void A_directory_takes_the_id_of_its_place()
    {
        FormingMember north = Come(5);
        Assert.That(north.Id, Is.EqualTo(Place.Id));
        _ = north.Dial(east);
        Assert.That(east.Formation.Improved()!.Find(Place.Id)!.Incarnation, Is.EqualTo(5));
    }

    /// <summary>
    /// Without that the directory could acknowledge entries and be emptied, and another one would take the id: the leader
    /// would count on what the first one held.
    /// </summary>
    [Test]
    public void It_answers_nothing_before_the_cluster_has_written_down_that_it_has_the_id()
    {
        FormingMember north = Come(5);
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Forming));
        Assert.That(east.Dial(north).Verdict, Is.EqualTo(HelloVerdict.Forming), "whichever side dials");

        ConfigurationAt[] pinned = [new(5, With(Place)), new(6, With(Place with { Incarnation = 5 }))];
        _ = east.Formation.Adopt(pinned, 5);
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Forming), "the entry may still be lost");
        _ = east.Formation.Adopt(pinned, 6);
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(east.Dial(north).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    /// <summary>West was away while north came, became a voter, and began to lead.</summary>
    [Test]
    public void A_member_that_is_behind_lets_in_who_was_pinned_since()
    {
        FormingMember north = Come(5);
        Configuration voter = With(Place with { Incarnation = 5, Role = MemberRole.Voter });
        north.Adopt(8, voter);
        Assert.That(north.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        Assert.That(west.Dial(north).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    /// <summary>A commit is not known after a restart. Each voter must hear the others all the same.</summary>
    [Test]
    public void All_configurations_but_the_last_are_committed()
    {
        FormingMember north = Come(5);
        Member pinned = Place with { Incarnation = 5 };
        ConfigurationAt[] log =
        [
            new(5, With(Place)),
            new(6, With(pinned)),
            new(7, With(pinned with { Role = MemberRole.Voter })),
        ];
        _ = west.Formation.Adopt(log, 0);
        Assert.That(north.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    /// <summary>An operator mistyped the address, or the machine has got another one since.</summary>
    [Test]
    public void A_new_member_is_dialled_where_it_says()
    {
        FormingMember north = Joining(5, "http://h9:1");
        north.Listed = [new InitialMember("north", "n", MemberRole.Voter, ["http://h9:1"])];
        _ = north.Dial(east);
        _ = north.Dial(west);
        north.Join();
        _ = north.Dial(east);
        PeerTarget target = east.Formation.Targets.Single(t => t.Id == Place.Id);
        Assert.That((target.Urls[0], target.Elsewhere[0]), Is.EqualTo(("http://h9:1", "http://h4:1")));
    }

    /// <summary>The cluster dials the place, and finds a directory that has not joined yet. etcd's call names no member.</summary>
    [TestCase("north", "north")]
    [TestCase("", "77")]
    public void A_directory_that_comes_for_its_place_is_no_trouble(string name, string label)
    {
        Member place = Place with { Name = name };
        east.Adopt(6, With(place));
        Assert.That(PeerTarget.Of(place).Name, Is.EqualTo(label));
        HelloResponse response = Joining(5)
            .Formation.Validate(east.Formation.Hello(Place.Id, ChannelKind.Control), out _);
        HelloResponse outcome = east.Formation.OnResponse(Place.Id, response);
        Assert.That(
            (outcome.Reason, outcome.IsTold, east.Formation.Problem),
            Is.EqualTo(("it joins the cluster now", false, (string?)null))
        );
    }

    [Test]
    public void A_second_directory_does_not_get_the_place_while_the_first_is_connected()
    {
        _ = Come(5).Dial(west);
        west.Up = Place.Id;
        Assert.That(Joining(6).Dial(west).Verdict, Is.EqualTo(HelloVerdict.AlreadyRunning));
    }

    [Test]
    public void Two_directories_that_had_one_id_part_once_one_of_them_is_pinned()
    {
        FormingMember first = Come(5),
            second = Come(6);
        Assert.That(second.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Forming));
        Assert.That(first.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Forming));
        ConfigurationAt pinned = new(6, With(Place with { Incarnation = 5 }));
        Assert.That(east.Formation.Adopt([pinned], 6), Is.Empty);
        Assert.That(west.Formation.Adopt([pinned], 6), Is.EqualTo(new[] { Place.Id }), "its connection must end");
        Assert.That(second.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Unpinned));
        Assert.That(second.Formation.Accusation, Is.Null, "west does not lead, and may be behind");
        Assert.That(second.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Unpinned));
        Assert.That(second.Formation.Accusation, Does.Contain("another data directory"), "it joins again by itself");
        Assert.That(first.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    /// <summary>The second one was away while the first one was pinned, voted, and was replaced.</summary>
    [Test]
    public void A_directory_that_came_too_late_does_not_bring_the_id_of_its_place_back()
    {
        FormingMember second = Come(6);
        Member first = Place with { Incarnation = 5, Role = MemberRole.Voter };
        east.Adopt(8, With(first));
        east.Adopt(12, With(first with { Id = new MemberId(0x78), Incarnation = 7 }));
        HelloVerdict verdict = second.Dial(east).Verdict;
        Assert.That(east.Formation.Newcomers.Select(m => m.Id), Is.Empty, "the leader would take it in");
        Assert.That(verdict, Is.EqualTo(HelloVerdict.Removed));
        Assert.That(second.Formation.Accusation, Does.Contain("out of date"), "it joins again under an id of its own");
    }

    /// <summary>South has not heard of the place yet, and cannot say that the new member was removed.</summary>
    [Test]
    public void A_member_that_is_behind_ends_no_newcomer()
    {
        FormingMember north = Come(5);
        Assert.That(north.Dial(south).Verdict, Is.EqualTo(HelloVerdict.Removed));
        Assert.That(north.Formation.Accusation, Is.Null);
        Assert.That(north.Formation.Problem, Does.Not.Contain("removed"));

        // The same where south knows a newer configuration than this member, but still none with it.
        south.Adopt(4, With());
        Assert.That(north.Dial(south).Verdict, Is.EqualTo(HelloVerdict.Removed));
        Assert.That(north.Formation.Accusation, Is.Null);
    }

    /// <summary>
    /// It came with an empty directory, and waited to take over from north. Then an operator removed north and added it
    /// again. Its directory has an id of its own, so it would wait for ever.
    /// </summary>
    [Test]
    public void A_directory_that_waits_under_another_id_makes_room_for_an_empty_one()
    {
        Configuration pinned = With(Place with { Incarnation = 5 });
        east.Adopt(6, pinned);
        west.Adopt(6, pinned);
        FormingMember north = Come(6);
        Assert.That(north.Id, Is.Not.EqualTo(Place.Id));
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Accepted));

        Member place = Place with { Id = new MemberId(0x78) };
        east.Adopt(7, With(place with { Role = MemberRole.Standby }));
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Accepted), "it takes a standby's place over");
        east.Adopt(8, With(place));
        Assert.That(north.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Removed));
        Assert.That(north.Formation.Accusation, Does.Contain("a new place for north"), "it joins again by itself");
    }

    [Test]
    public void A_new_member_that_was_added_without_a_name_does_not_dial_itself()
    {
        FormingMember north = Come(5);
        north.Adopt(5, With(Place with { Name = "" }));
        Assert.That(north.Formation.Targets.Select(t => t.Name), Is.EquivalentTo(new[] { "east", "west", "south" }));
    }

    [Test]
    public void Two_new_members_never_get_one_name()
    {
        Member other = Place with { Id = new MemberId(0x78), PeerUrls = ["http://h5:1"] };
        Configuration unnamed = With(Place with { Name = "" }, other with { Name = "" });
        east.Adopt(6, unnamed);
        west.Adopt(6, unnamed);
        FormingMember first = Come(5),
            second = Come(6, "http://h5:1");
        Assert.That((first.Id, second.Id), Is.EqualTo((Place.Id, other.Id)));
        Assert.That(first.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Forming));
        Assert.That(second.Dial(east).Verdict, Is.EqualTo(HelloVerdict.Forming));
        Assert.That(east.Formation.Improved()!.Members.Count(m => m.Name == "north"), Is.EqualTo(1));
    }

    private Configuration With(params Member[] members) =>
        west.Formed! with
        {
            Members = [.. west.Formed!.Members.Concat(members).OrderBy(m => m.Id)],
        };

    private FormingMember Come(ulong incarnation, string url = "http://h4:1")
    {
        FormingMember north = Joining(incarnation, url);
        _ = north.Dial(east);
        _ = north.Dial(west);
        north.Join();
        return north;
    }

    private static FormingMember Joining(ulong incarnation, string url = "http://h4:1")
    {
        FormingMember north = new(
            "north",
            incarnation,
            [.. Three, new InitialMember("north", "n", MemberRole.Voter, [url])]
        )
        {
            Seeking = true,
        };
        north.Boot();
        return north;
    }

    private static FormingMember Node(string name, ulong incarnation) => new(name, incarnation, Three);
}
