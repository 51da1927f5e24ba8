using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>The members of a running cluster change, with real nodes in this process (E4).</summary>
[Parallelizable(ParallelScope.All)]
public sealed class MembershipTests
{
    private static ulong lastId = 0x7000;

    [Test]
    [Category(Tier.Slow)]
    public async Task One_member_becomes_three_then_five_then_three_while_writes_go_on()
    {
        await using InProcessCluster<RaftNode> cluster = Five();
        await cluster.StartAsync("a", o => o.InitialCluster = [cluster.Layout.Members[0]]);
        await using Writer writer = new(cluster["a"]);

        await GrowAsync(cluster, "b", "c");
        await GrowAsync(cluster, "d", "e");
        Assert.That(Roles(cluster["e"]), Is.EqualTo("a:Voter b:Voter c:Voter d:Voter e:Voter"));
        await cluster["a"]
            .ChangeMembersAsync(
                new([MemberStep.Remove(IdOf(cluster, "d")), MemberStep.Remove(IdOf(cluster, "e"))])
                {
                    AcceptRisk = "three are enough",
                },
                RaftCalls.Soon()
            );
        Assert.That(Roles(cluster["a"]), Is.EqualTo("a:Voter b:Voter c:Voter"));
        await writer.StopAsync();
        Assert.That(writer.Errors, Is.Empty);
        Assert.That(writer.Written, Is.GreaterThan(10));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Any_member_takes_the_call()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string follower = "abc".Select(c => c.ToString()).First(name => name != leader);
        Configuration after = await cluster[follower]
            .ChangeMembersAsync(new([Add(cluster, "d", MemberRole.Standby)]), RaftCalls.Soon());
        Assert.That(after.Members.Select(m => m.Name), Is.EquivalentTo(new[] { "a", "b", "c", "d" }));
        Assert.That(cluster[follower].Configuration.Find(IdOf(cluster, "d")), Is.Not.Null, "it sees its own change");
    }

    /// <summary>As etcd's clients add a member: with its address alone.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_was_added_without_a_name_brings_its_own()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        MemberId id = new(++lastId);
        await cluster["a"]
            .ChangeMembersAsync(
                new([MemberStep.Add(id, "", "", MemberRole.Joining, cluster.Layout.Members[3].PeerUrls)]),
                RaftCalls.Soon()
            );
        await JoinAsync(cluster, "d");
        Member joined = cluster["d"].Configuration.Find(id)!;
        Assert.That((joined.Name, joined.Datacenter, joined.Role), Is.EqualTo(("d", "dc-d", MemberRole.Voter)));
    }

    /// <summary>What an operator typed is no member's address: the new member says where it is (N5).</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_new_member_joins_from_another_address_than_it_was_added_with()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string typed = cluster.Layout.Members[4].PeerUrls[0];
        await cluster["a"]
            .ChangeMembersAsync(
                new([MemberStep.Add(new MemberId(++lastId), "d", "dc-d", MemberRole.Joining, [typed])]),
                RaftCalls.Soon()
            );
        _ = await cluster.StartAsync("d", o =>
        {
            o.JoinOnly = true;
            o.InitialCluster = [.. cluster.Layout.Members.Take(4)];
        });
        await cluster["a"]
            .WaitAsync(_ => Roles(cluster["a"]).EndsWith("d:Voter", StringComparison.Ordinal), RaftCalls.Soon());
        await cluster["a"]
            .WaitAsync(_ => UrlOf(cluster["a"], "d") == cluster.Layout.Members[3].PeerUrls[0], RaftCalls.Soon());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_new_member_may_list_the_members_with_the_roles_that_they_have()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        await cluster["a"].ChangeMembersAsync(new([Add(cluster, "d", MemberRole.Learner)]), RaftCalls.Soon());
        RaftNode joined = await cluster.StartAsync("d", o =>
        {
            o.JoinOnly = true;
            o.InitialCluster =
            [
                .. cluster.Layout.Members.Take(3),
                cluster.Layout.Members[3] with
                {
                    Role = MemberRole.Learner,
                },
            ];
        });
        await joined.WaitAsync(status => status.AppliedIndex > 0, RaftCalls.Soon());
        Assert.That(Roles(cluster["a"]), Is.EqualTo("a:Voter b:Voter c:Voter d:Learner"));
    }

    /// <summary>No member dials it, so it must find a quorum and the leader by itself.</summary>
    [TestCase("a", TestName = "A new member at another address lists one member")]
    [TestCase("b", TestName = "A new member at another address lists one member, and the first member is gone")]
    [Category(Tier.Slow)]
    public async Task A_new_member_at_another_address_lists_one_member(string listed)
    {
        await using InProcessCluster<RaftNode> cluster = Five();
        await cluster.StartAsync("a", o => o.InitialCluster = [cluster.Layout.Members[0]]);
        await GrowAsync(cluster, "b", "c");
        MemberStep first =
            listed == "a" ? MemberStep.Demote(IdOf(cluster, "a")) : MemberStep.Remove(IdOf(cluster, "a"));
        MemberStep added = MemberStep.Add(
            new MemberId(0xd),
            "d",
            "dc-d",
            MemberRole.Joining,
            cluster.Layout.Members[4].PeerUrls
        );
        await cluster["b"].ChangeMembersAsync(new([first, added]) { AcceptRisk = "a test" }, RaftCalls.Soon());
        if (listed != "a")
        {
            await cluster.StopAsync("a");
        }

        _ = await cluster.StartAsync("d", o =>
        {
            o.JoinOnly = true;
            o.InitialCluster = [cluster.Layout.Members.Single(m => m.Name == listed), cluster.Layout.Members[3]];
        });
        await cluster["b"]
            .WaitAsync(_ => Roles(cluster["b"]).EndsWith("d:Voter", StringComparison.Ordinal), RaftCalls.Soon());
    }

    /// <summary>The list that it was started with has no datacenter, or another one. It started, so it starts again.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_new_member_is_in_the_datacenter_that_it_was_added_to()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        MemberStep added = MemberStep.Add(
            new MemberId(++lastId),
            "d",
            "dc-a",
            MemberRole.Joining,
            cluster.Layout.Members[3].PeerUrls
        );
        await cluster["a"].ChangeMembersAsync(new([added]) { AcceptRisk = "a test" }, RaftCalls.Soon());
        cluster.Settings().Change = o => o.Datacenter = "dc-d";
        await JoinAsync(cluster, "d");
        await cluster.StopAsync("d");
        RaftNode again = await cluster.StartAsync("d");
        Assert.That(again.Configuration.Find(added.Id)!.Datacenter, Is.EqualTo("dc-a"));
    }

    /// <summary>E1: one of them has the place. The other one says so, and never becomes a second member.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Of_two_directories_that_come_for_one_place_one_gets_it()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        await cluster["a"].ChangeMembersAsync(new([Add(cluster, "d", MemberRole.Joining)]), RaftCalls.Soon());
        RaftNodeOptions options = cluster.Options("d");
        options.JoinOnly = true;
        options.InitialCluster =
        [
            .. cluster.Layout.Members.Take(3),
            cluster.Layout.Members[3] with
            {
                PeerUrls = cluster.Layout.Members[4].PeerUrls,
            },
        ];
        options.DataDirectory = cluster.DirectoryOf("second");
        Task<RaftNode> opening = RaftNode.OpenAsync(options, new ListMachine());
        RaftNode first = await cluster.StartAsync("d", o =>
        {
            o.JoinOnly = true;
            o.InitialCluster = [cluster.Layout.Members[0], cluster.Layout.Members[3]];
        });
        await using RaftNode second = await opening;
        await cluster["a"]
            .WaitAsync(_ => Roles(cluster["a"]).EndsWith("d:Voter", StringComparison.Ordinal), RaftCalls.Soon());
        Assert.That(Roles(cluster["a"]), Is.EqualTo("a:Voter b:Voter c:Voter d:Voter"));
        await Wait.UntilAsync(
            () => Task.FromResult(IsOut(first) || IsOut(second)),
            isOneOut => isOneOut,
            _ =>
                $"the first is {first.Status.Role}: {first.Status.Problem}; the second is {second.Status.Role}: {second.Status.Problem}"
        );
        Assert.That(IsOut(first) && IsOut(second), Is.False);

        static bool IsOut(RaftNode node) =>
            node.Status.Role == ReplicaRole.Failed || Says(node, "already running") || Says(node, "waiting to join");

        static bool Says(RaftNode node, string what) =>
            node.Status.Problem?.Contains(what, StringComparison.Ordinal) == true;
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_was_removed_while_it_was_down_is_not_advised_to_recover()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string gone = "abc".Select(c => c.ToString()).First(name => name != leader);
        MembershipChange change = Shrink(cluster, gone);
        await cluster.StopAsync(gone);
        await cluster[leader].ChangeMembersAsync(change, RaftCalls.Soon());

        // The first start hears of the removal from the others. The second finds it in its directory.
        for (int start = 0; start < 2; start++)
        {
            RaftException refused = await RaftCalls.Thrown(() =>
                cluster.StartAsync(gone, seekLimit: TimeSpan.FromSeconds(3))
            );
            Assert.That(refused.Message, Does.Contain("it was removed").And.Not.Contain("loom recover"));
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_was_removed_stops_and_says_why()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string gone = "abc".Select(c => c.ToString()).First(name => name != leader);
        await cluster[leader].ChangeMembersAsync(Shrink(cluster, gone), RaftCalls.Soon());
        await cluster[gone].WaitAsync(s => s.Role == ReplicaRole.Failed, RaftCalls.Soon());
        Assert.That(cluster[gone].Status.Failure, Does.Contain($"{gone}").And.Contain("not a member of this cluster"));
        RaftException late = await RaftCalls.Thrown(async () =>
            await cluster[gone].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon())
        );
        Assert.That((late.Code, late.Outcome), Is.EqualTo((RaftErrorCode.Stopped, WriteOutcome.NotApplied)));
        _ = await cluster[leader].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_removes_itself_hears_that_it_is_done()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string gone = "abc".Select(c => c.ToString()).First(name => name != leader);
        await cluster[gone].ChangeMembersAsync(Shrink(cluster, gone), RaftCalls.Soon());
        Assert.That(cluster[leader].Configuration.Members, Has.Count.EqualTo(2));
    }

    [TestCase(MemberRole.Joining, MemberRole.Voter)]
    [TestCase(MemberRole.Standby, MemberRole.Standby)]
    [Category(Tier.Slow)]
    public async Task A_member_that_removes_itself_and_the_leader_hears_that_it_is_done(
        MemberRole added,
        MemberRole role
    )
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        await cluster["a"].ChangeMembersAsync(new([Add(cluster, "d", added)]), RaftCalls.Soon());
        await JoinAsync(cluster, "d", role);
        string[] gone = ["d", await cluster.LeaderAsync()];
        MembershipChange change = new([.. gone.Distinct().Select(name => MemberStep.Remove(IdOf(cluster, name)))]);
        await cluster["d"].ChangeMembersAsync(change with { AcceptRisk = "a test" }, RaftCalls.Soon());
    }

    /// <summary>The leader has heard it a moment ago, but without it and the removed one no majority is left.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_voter_is_not_removed_right_after_another_one_has_died()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string[] others = [.. "abc".Select(c => c.ToString()).Where(name => name != leader)];
        MemberId removed = cluster[leader].Configuration.Members.Single(m => m.Name == others[0]).Id;

        // A change before it: then this leader has known its members for an election timeout.
        await cluster[leader].ChangeMembersAsync(new([Add(cluster, "d", MemberRole.Standby)]), RaftCalls.Soon());
        await cluster.StopAsync(others[1]);
        MembershipRefusedException refused = (MembershipRefusedException)
            await RaftCalls.Thrown(async () =>
                await cluster[leader]
                    .ChangeMembersAsync(new([MemberStep.Remove(removed)]) { AcceptRisk = "a test" }, RaftCalls.Soon())
            );
        Assert.That(
            refused.Refusal,
            Is.EqualTo(MembershipRefusal.NoQuorumLeft).Or.EqualTo(MembershipRefusal.LessTolerance)
        );
        _ = await cluster[leader].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_leader_that_removes_itself_hands_over_first()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        string leader = await cluster.LeaderAsync();
        string other = "abc".Select(c => c.ToString()).First(name => name != leader);
        await using Writer writer = new(cluster[other]);
        await cluster[other].ChangeMembersAsync(Shrink(cluster, leader), RaftCalls.Soon());
        await writer.StopAsync();
        Assert.That(writer.Errors, Is.Empty);
        Assert.That(cluster[other].Configuration.Members.Select(m => m.Name), Has.None.EqualTo(leader));
    }

    /// <summary>No voter of before stays, so the one that comes takes over in between (E4).</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_only_voter_is_replaced_by_another_member_while_writes_go_on()
    {
        await using InProcessCluster<RaftNode> cluster = Five();
        await cluster.StartAsync("a", o => o.InitialCluster = [cluster.Layout.Members[0]]);
        await cluster["a"].ChangeMembersAsync(new([Add(cluster, "b", MemberRole.Learner)]), RaftCalls.Soon());
        await JoinAsync(cluster, "b", MemberRole.Learner);
        await using Writer writer = new(cluster["b"]);
        MembershipChange swap = new([MemberStep.Promote(IdOf(cluster, "b")), MemberStep.Remove(IdOf(cluster, "a"))]);
        await Wait.UntilAsync(async () =>
        {
            try
            {
                await cluster["a"].ChangeMembersAsync(swap, RaftCalls.Soon());
                return true;
            }
            catch (MembershipRefusedException refused) when (refused.Refusal == MembershipRefusal.NotInStep)
            {
                // The learner has the entries before the leader has its acknowledgement.
                return false;
            }
        });
        await cluster["a"].WaitAsync(s => s.Role == ReplicaRole.Failed, RaftCalls.Soon());
        int before = writer.Written;
        await cluster["b"].WaitAsync(_ => writer.Written > before, RaftCalls.Soon());
        await writer.StopAsync();
        Assert.That(writer.Errors, Is.Empty);
        Assert.That(Roles(cluster["b"]), Is.EqualTo("b:Voter"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task What_cannot_be_done_is_refused_with_its_reason()
    {
        await using InProcessCluster<RaftNode> cluster = await OfThreeAsync();
        MembershipRefusedException refused = (MembershipRefusedException)
            await RaftCalls.Thrown(async () =>
                await cluster["b"].ChangeMembersAsync(new([MemberStep.Remove(new MemberId(0x99))]), RaftCalls.Soon())
            );
        Assert.That(refused.Refusal, Is.EqualTo(MembershipRefusal.NotFound));
        refused = (MembershipRefusedException)
            await RaftCalls.Thrown(async () =>
                await cluster["b"]
                    .ChangeMembersAsync(
                        new([.. "abc".Select(name => MemberStep.Remove(IdOf(cluster, name.ToString())))]),
                        RaftCalls.Soon()
                    )
            );
        Assert.That(refused.Refusal, Is.EqualTo(MembershipRefusal.NoQuorumLeft));
        refused = (MembershipRefusedException)
            await RaftCalls.Thrown(async () =>
                await cluster["b"].ChangeMembersAsync(Shrink(cluster, "c") with { AcceptRisk = null }, RaftCalls.Soon())
            );
        Assert.That(refused.Refusal, Is.EqualTo(MembershipRefusal.LessTolerance));
    }

    /// <summary>Two of three members are left, so that none may be lost.</summary>
    private static MembershipChange Shrink(InProcessCluster<RaftNode> cluster, string gone) =>
        new([MemberStep.Remove(IdOf(cluster, gone))]) { AcceptRisk = "only a test" };

    private static InProcessCluster<RaftNode> Five() => RaftNodeKind.NewCluster([.. "abcde".Select(c => c.ToString())]);

    private static async Task<InProcessCluster<RaftNode>> OfThreeAsync()
    {
        InProcessCluster<RaftNode> cluster = Five();
        cluster.Settings().Change = o => o.InitialCluster = [.. cluster.Layout.Members.Take(3)];
        await cluster.StartAllAsync("a", "b", "c");

        // A change is refused that leaves too few of those that the leader hears.
        await cluster[await cluster.LeaderAsync()]
            .WaitAsync(status => status.MissingVoters.Count == 0, RaftCalls.Soon());
        return cluster;
    }

    private static MemberStep Add(InProcessCluster<RaftNode> cluster, string name, MemberRole role) =>
        MemberStep.Add(
            new MemberId(++lastId),
            name,
            "dc-" + name,
            role,
            cluster.Layout.Members.Single(m => m.Name == name).PeerUrls
        );

    private static async Task GrowAsync(InProcessCluster<RaftNode> cluster, params string[] names)
    {
        await cluster["a"]
            .ChangeMembersAsync(
                new([.. names.Select(name => Add(cluster, name, MemberRole.Joining))]),
                RaftCalls.Soon()
            );
        await Task.WhenAll(names.Select(name => JoinAsync(cluster, name)));
    }

    /// <summary>Starts a new member, which knows one address of the cluster, and waits until it has its role.</summary>
    private static async Task JoinAsync(
        InProcessCluster<RaftNode> cluster,
        string name,
        MemberRole role = MemberRole.Voter
    )
    {
        RaftNode node = await cluster.StartAsync(name, o =>
        {
            o.JoinOnly = true;
            o.InitialCluster = [cluster.Layout.Members[0], cluster.Layout.Members.Single(m => m.Name == name)];
        });
        // The leader takes it in, and the new member sees that in its own log.
        foreach (RaftNode one in new[] { cluster["a"], node })
        {
            await one.WaitAsync(
                status =>
                    status is { ClusterId: not 0, AppliedIndex: > 0 }
                    && one.Configuration is { IsJoint: false } now
                    && now.Members.Any(m => m.Name == name && m.Role == role && m.Incarnation != 0),
                RaftCalls.Soon()
            );
        }
    }

    private static MemberId IdOf(InProcessCluster<RaftNode> cluster, string name) =>
        cluster["a"].Configuration.Members.Single(m => m.Name == name).Id;

    private static string UrlOf(RaftNode node, string name) =>
        node.Configuration.Members.Single(m => m.Name == name).PeerUrls[0];

    private static string Roles(RaftNode node) =>
        string.Join(
            ' ',
            node.Configuration.Members.OrderBy(m => m.Name, StringComparer.Ordinal).Select(m => $"{m.Name}:{m.Role}")
        );

    /// <summary>A client that writes all the time, one write after the other.</summary>
    private sealed class Writer : IAsyncDisposable
    {
        private readonly CancellationTokenSource stop = new();
        private readonly Task running;

        public Writer(RaftNode node) => running = Task.Run(() => RunAsync(node));

        public List<Exception> Errors { get; } = [];

        public int Written { get; private set; }

        public async Task StopAsync()
        {
            await stop.CancelAsync();
            await running;
        }

        public async ValueTask DisposeAsync()
        {
            await StopAsync();
            stop.Dispose();
        }

        private async Task RunAsync(RaftNode node)
        {
            while (!stop.IsCancellationRequested)
            {
                try
                {
                    _ = await node.ProposeAsync(BitConverter.GetBytes(Written));
                    Written++;
                }
                catch (RaftException e)
                {
                    Errors.Add(e);
                }
            }
        }
    }
}
