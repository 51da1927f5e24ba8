using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

/// <summary>Formation without sockets: members ask each other by calling the gates directly (N5, E1).</summary>
public sealed class ClusterFormationTests
{
    private static readonly InitialMember[] Three =
    [
        new("east", "e", MemberRole.Voter, ["http://h1:1"]),
        new("west", "w", MemberRole.Voter, ["http://h2:1"]),
        new("south", "s", MemberRole.Voter, ["http://h3:1"]),
        new("spare", "s", MemberRole.Standby, ["http://h4:1"]),
    ];

    [Test]
    public void All_members_agree_on_one_configuration_whatever_the_order()
    {
        int[][] orders =
        [
            [0, 1, 2, 3],
            [3, 2, 1, 0],
            [2, 0, 3, 1],
            [1, 3, 0, 2],
        ];
        foreach (int[] order in orders)
        {
            List<FormingMember> started = [];
            foreach (int index in order)
            {
                FormingMember node = Node(Three[index].Name, incarnation: 100 + (ulong)index);
                started.Add(node);
                FormingMember.Meet(started);
                // A voter that is missing keeps everybody waiting; a standby nobody.
                bool allVoters = Three
                    .Where(m => m.Role == MemberRole.Voter)
                    .All(m => started.Any(s => s.Name == m.Name));
                Assert.That(started.Select(s => s.ClusterId != 0), Is.All.EqualTo(allVoters));
            }
            ulong[] ids = [.. started.Select(s => s.ClusterId)];
            Assert.That(ids, Is.All.EqualTo(ids[0]));
            Configuration formed = started[0].Formation.Decided!;
            Assert.That(formed.Members.Single(m => m.Name == "east").Incarnation, Is.EqualTo(100));
            Assert.That(
                formed.Members.Single(m => m.Name == "spare").Incarnation,
                Is.Zero,
                "standbys are pinned later"
            );
        }
    }

    [Test]
    public void A_member_that_missed_the_moment_takes_the_configuration_from_one_that_formed()
    {
        (FormingMember east, FormingMember west, FormingMember south) = (
            Node("east", 1),
            Node("west", 2),
            Node("south", 3)
        );
        FormingMember.Meet(east, west, south);
        south = Node("south", 3);
        south.Dial(west);
        south.Settle();
        Assert.That(south.ClusterId, Is.EqualTo(west.ClusterId));
        FormingMember spare = Node("spare", 4);
        spare.Dial(west);
        spare.Settle();
        Assert.That(spare.ClusterId, Is.EqualTo(west.ClusterId), "a standby that comes later");
    }

    /// <summary>
    /// E1: the id is the same, the directory is not: it does not vote, does not count, and cannot form a second
    /// cluster.
    /// </summary>
    [Test]
    public void An_emptied_directory_is_refused_on_both_sides_and_says_so()
    {
        (FormingMember east, FormingMember west, FormingMember south) = Formed();
        FormingMember emptied = Node("east", incarnation: 999);
        Assert.That(emptied.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Unpinned));
        Assert.That(emptied.Dial(south).Verdict, Is.EqualTo(HelloVerdict.Unpinned));
        Assert.That(west.Dial(emptied).Verdict, Is.EqualTo(HelloVerdict.Unpinned));
        Assert.That(emptied.Formation.Decided, Is.Null);
        Assert.That(emptied.Formation.Problem, Does.Contain("emptied or replaced"));
        _ = east;
    }

    [Test]
    public void A_second_process_of_a_running_member_is_told_that_it_runs()
    {
        (FormingMember _, FormingMember west, FormingMember _) = Formed();
        west.Up = InitialConfiguration.IdOf("t", "east");
        HelloResponse response = Node("east", incarnation: 999).Dial(west);
        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.AlreadyRunning));
        Assert.That(response.Reason, Does.Contain("east is already running at http://h1:1"));
    }

    /// <summary>
    /// A copied directory has the incarnation of the first; only the process tells them apart, and only while the first
    /// one is connected.
    /// </summary>
    [Test]
    public void A_second_process_on_a_copy_of_the_directory_is_refused_while_the_first_is_connected()
    {
        (FormingMember east, FormingMember west, FormingMember _) = Formed();
        west.Up = east.Id;
        Assert.That(
            east.Dial(west).Verdict,
            Is.EqualTo(HelloVerdict.Accepted),
            "the forward channel of the process that is up"
        );
        east.Boot();
        HelloResponse response = east.Dial(west);
        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.AlreadyRunning));
        Assert.That(response.Reason, Does.Contain("already running").And.Contain("a copy of its data directory"));
        west.Up = MemberId.None;
        Assert.That(east.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted), "a restart");
    }

    [Test]
    public void Lanes_exist_only_between_members_of_one_cluster_id()
    {
        // Two sets of directories formed the same list, apart from each other.
        (FormingMember west, FormingMember south) = (Node("west", 2), Node("south", 3));
        FormingMember.Meet(Node("east", 1), west, Node("south", 3));
        FormingMember.Meet(Node("east", 999), Node("west", 2), south);
        Assert.That(west.ClusterId, Is.Not.EqualTo(south.ClusterId));
        Assert.That(west.Dial(south).Verdict, Is.EqualTo(HelloVerdict.WrongCluster));
    }

    /// <summary>S8: its cluster was lost, and a new one has begun from a directory that was left.</summary>
    [Test]
    public void A_member_of_the_lost_cluster_that_comes_back_is_refused_and_told_to_keep_its_directory()
    {
        FormingMember[] old = [Node("east", 1), Node("west", 2), Node("south", 3)];
        FormingMember[] now = [Node("east", 4, origin: 7), Node("west", 5, origin: 7), Node("south", 6, origin: 7)];
        FormingMember.Meet(old);
        FormingMember.Meet(now);
        now[1].Formation.Announce([new(old[0].ClusterId, 0)]);
        foreach (HelloResponse response in (HelloResponse[])[old[0].Dial(now[1]), now[1].Dial(old[0])])
        {
            Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.WrongCluster));
            Assert.That(
                response.Reason,
                Does.Contain("east has the data of an old cluster, and west is in a new one")
                    .And.Contain("Keep the old data directory, and start east with a new one")
            );
        }
    }

    [Test]
    public void Another_token_another_list_and_another_member_are_refused_by_name()
    {
        FormingMember east = Node("east", 1);
        Assert.That(Node("west", 2, token: "other").Dial(east).Reason, Does.Contain("different cluster tokens"));
        InitialMember[] moved = [Three[0], Three[1] with { Datacenter = "x" }, Three[2], Three[3]];
        HelloResponse differs = Node("west", 2, list: moved).Dial(east);
        Assert.That(differs.Verdict, Is.EqualTo(HelloVerdict.ConfigurationDiffers));
        Assert.That(differs.Reason, Does.Contain("east has west@w=http://h2:1, west has west@x=http://h2:1"));
        PeerHello lost = Node("west", 2).Formation.Hello(new MemberId(5), ChannelKind.Control);
        Assert.That(east.Formation.Validate(lost, out _).Verdict, Is.EqualTo(HelloVerdict.WrongMember));
    }

    /// <summary>
    /// With the token's hash, the ids and the incarnations of a response a stranger could come back in a member's name.
    /// </summary>
    [Test]
    public void Who_does_not_belong_to_the_cluster_is_told_nothing_of_it()
    {
        (FormingMember east, FormingMember west, FormingMember south) = (
            Node("east", 1),
            Node("west", 2),
            Node("south", 3)
        );
        InitialMember[] longer = [.. Three, new InitialMember("north", "n", MemberRole.Voter, ["http://h5:1"])];
        FormingMember[] strangers = [Node("west", 9, token: "other"), Node("north", 9, list: longer)];
        foreach (bool formed in new[] { false, true })
        {
            if (formed)
            {
                FormingMember.Meet(east, west, south);
            }
            foreach (FormingMember stranger in strangers)
            {
                HelloResponse response = east.Formation.Validate(
                    stranger.Formation.Hello(east.Id, ChannelKind.Control),
                    out _
                );
                Assert.That(
                    response.Verdict,
                    Is.EqualTo(HelloVerdict.WrongCluster).Or.EqualTo(HelloVerdict.ConfigurationDiffers)
                );
                Assert.That(
                    (
                        response.Self.TokenHash,
                        response.Self.ClusterId,
                        response.Self.From,
                        response.Self.Incarnation,
                        response.Self.Process,
                        response.Self.Initial.Count
                    ),
                    Is.EqualTo((0UL, 0UL, MemberId.None, 0UL, 0UL, 0))
                );
            }
        }
    }

    /// <summary>
    /// The members of a formed cluster do not look at their lists any more, so "give all the same list" would change
    /// nothing.
    /// </summary>
    [Test]
    public void A_formed_cluster_tells_a_further_member_who_it_is_formed_of()
    {
        (FormingMember east, FormingMember west, FormingMember south) = (
            Node("east", 1),
            Node("west", 2),
            Node("south", 3)
        );
        FormingMember.Meet(east, west, south);
        InitialMember[] longer = [.. Three, new InitialMember("north", "n", MemberRole.Voter, ["http://h5:1"])];
        string north = Node("north", 5, list: longer).Dial(east).Reason;
        Assert.That(
            north,
            Does.StartWith(
                    "east refuses this member: the cluster is formed of east, south, spare, west, and north is none of them."
                )
                .And.Contain("loom member add north")
                .And.Not.Contain("the same list")
        );
        Assert.That(
            Node("west", 6, list: longer).Dial(east).Reason,
            Does.Contain("it joins again as a new member"),
            "the members of a cluster change, and a member that comes back lists those of today"
        );
        InitialMember[] elsewhere =
        [
            .. Three.Select(m => m.Name == "west" ? m with { PeerUrls = ["http://h9:1"] } : m),
        ];
        string moved = Node("west", 6, list: elsewhere).Dial(east).Reason;
        Assert.That(
            east.Dial(Node("west", 6, list: elsewhere)).Reason,
            Is.EqualTo(
                moved.Replace("east refuses this member: ", "west refuses this member: ", StringComparison.Ordinal)
            ),
            "whoever dials"
        );
        Assert.That(moved, Does.Contain("loom member update west --peer-urls URL").And.Contain("west@w=http://h2:1"));
    }

    [Test]
    public void Members_that_were_restored_from_one_backup_form_a_cluster_of_its_own()
    {
        FormingMember[] restored =
        [
            Node("east", 1, origin: 7),
            Node("west", 2, origin: 7),
            Node("south", 3, origin: 7),
            Node("spare", 4, origin: 7),
        ];
        FormingMember.Meet(restored);
        Assert.That(restored.Select(m => m.ClusterId).Distinct().Single(), Is.Not.Zero);
        FormingMember[] empty = [Node("east", 1), Node("west", 2), Node("south", 3)];
        FormingMember.Meet(empty);
        Assert.That(
            empty[0].ClusterId,
            Is.Not.EqualTo(restored[0].ClusterId),
            "of the same directories, but with another beginning"
        );
        Assert.That(restored[0].Dial(restored[1]).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    /// <summary>S8: their logs begin behind different states, so they must never be one cluster.</summary>
    [TestCase(7UL, 8UL, "west and east were restored from different backups, or in different ways")]
    [TestCase(7UL, 0UL, "east was restored from a backup and west was not")]
    [TestCase(0UL, 8UL, "west was restored from a backup and east was not")]
    public void Members_that_were_restored_from_different_backups_refuse_each_other_by_name(
        ulong one,
        ulong other,
        string says
    )
    {
        (FormingMember east, FormingMember west, FormingMember south) = (
            Node("east", 1, origin: one),
            Node("west", 2, origin: other),
            Node("south", 3, origin: one)
        );
        HelloResponse response = west.Dial(east);
        Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.OriginDiffers));
        Assert.That(
            response.Reason,
            Does.Contain(says).And.Contain("restore all members of one cluster from the same file")
        );
        FormingMember.Meet(east, west, south);
        Assert.That(new[] { east, west, south }.Select(m => m.ClusterId), Is.All.Zero);
        Assert.That(east.Formation.Problem, Does.Contain("restored from"));
    }

    [Test]
    public void A_directory_that_was_restored_from_something_else_does_not_join_a_cluster_that_has_formed()
    {
        FormingMember[] formed = [Node("east", 1, origin: 7), Node("west", 2, origin: 7), Node("south", 3, origin: 7)];
        FormingMember.Meet(formed);
        foreach (FormingMember member in formed)
        {
            member.Formation.Report(formed[0].Id, 100);
        }
        FormingMember spare = Node("spare", 4, origin: 8);
        foreach (FormingMember member in formed)
        {
            Assert.That(spare.Dial(member).Verdict, Is.EqualTo(HelloVerdict.OriginDiffers));
            Assert.That(member.Dial(spare).Verdict, Is.EqualTo(HelloVerdict.OriginDiffers));
        }
        Assert.That(
            (spare.Formation.Decided, spare.Formation.Joining),
            Is.EqualTo(((Configuration?)null, (JoinDecision?)null))
        );
    }

    /// <summary>E1: the state comes from the others, not from the backup.</summary>
    [Test]
    public void An_emptied_directory_joins_a_cluster_that_began_from_a_backup()
    {
        FormingMember[] formed = [Node("east", 1, origin: 7), Node("west", 2, origin: 7), Node("south", 3, origin: 7)];
        FormingMember.Meet(formed);
        foreach (FormingMember member in formed)
        {
            member.Formation.Report(formed[0].Id, 100);
        }
        FormingMember south = formed[2];
        south.Empty(33);
        _ = south.Dial(formed[0]);
        _ = south.Dial(formed[1]);
        Assert.That(
            south.Formation.Joining,
            Has.Property("ClusterId").EqualTo(formed[0].ClusterId).And.Property("Origin").EqualTo(7)
        );
        south.Join();
        Assert.That(south.Dial(formed[0]).Verdict, Is.EqualTo(HelloVerdict.Accepted));
    }

    [Test]
    public void The_leader_pins_a_standby_and_client_urls_once_it_has_heard_them()
    {
        (FormingMember _, FormingMember west, FormingMember _) = Formed();
        Configuration? own = west.Formation.Improved();
        Assert.That(own!.Members.Single(m => m.Name == "east").ClientUrls, Is.EqualTo(new[] { "http://east:2379" }));
        FormingMember spare = Node("spare", 44);
        spare.Dial(west);
        spare.Settle();
        spare.Dial(west);
        Configuration better = west.Formation.Improved()!;
        Assert.That(better.Members.Single(m => m.Name == "spare").Incarnation, Is.EqualTo(44));
        Assert.That(better.Voters, Is.EqualTo(west.Formation.Decided!.Voters), "same voters, same quorums");
        west.Adopt(5, better);
        Assert.That(west.Formation.Improved(), Is.Null);
        Assert.That(
            Node("spare", 45).Dial(west).Verdict,
            Is.EqualTo(HelloVerdict.Unpinned),
            "from now on only this one"
        );
    }

    [Test]
    public void News_is_what_was_not_heard_before()
    {
        (FormingMember east, FormingMember west) = (Node("east", 1), Node("west", 2));
        PeerHello hello = east.Formation.Hello(west.Id, ChannelKind.Control);
        _ = west.Formation.Validate(hello, out bool first);
        _ = west.Formation.Validate(hello, out bool second);
        Assert.That((first, second), Is.EqualTo((true, false)), "or two members would call each other back for ever");
    }

    [TestCase("nobody", null, "InitialCluster does not name this member 'nobody', it lists east, west, south, spare")]
    [TestCase("east", "mars", "Datacenter is 'mars', but InitialCluster says")]
    public void A_list_that_does_not_hold_this_member_is_refused(string name, string? datacenter, string says) =>
        Assert.That(
            () =>
                InitialConfiguration.Of(
                    new RaftNodeOptions
                    {
                        Name = name,
                        Datacenter = datacenter,
                        InitialCluster = Three,
                    }
                ),
            ErrorCode.IsThrown(RaftErrorCode.CannotOpen).And.Message.Contains(says)
        );

    private static (FormingMember East, FormingMember West, FormingMember South) Formed()
    {
        (FormingMember east, FormingMember west, FormingMember south) = (
            Node("east", 1),
            Node("west", 2),
            Node("south", 3)
        );
        FormingMember.Meet(east, west, south);
        Assert.That(east.Dial(west).Verdict, Is.EqualTo(HelloVerdict.Accepted));
        return (east, west, south);
    }

    private static FormingMember Node(
        string name,
        ulong incarnation,
        string token = "t",
        InitialMember[]? list = null,
        ulong origin = 0
    ) => new(name, incarnation, list ?? Three, token, origin);
}
