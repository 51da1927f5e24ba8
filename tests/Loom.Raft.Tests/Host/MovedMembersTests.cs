using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Members come back under other addresses, with real nodes in this process (N5).</summary>
[Parallelizable(ParallelScope.All)]
[Category(Tier.Slow)]
public sealed class MovedMembersTests
{
    [Test]
    public async Task A_member_that_moved_is_found_and_all_members_show_its_new_address()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await cluster.StopAsync("south");
        string moved = Url(FreePorts.Take());
        await cluster.StartAsync("south", o => o.InitialCluster = [Entry(cluster, "south", moved)]);
        await WaitForAsync(cluster, ("south", moved));
        _ = await cluster["south"].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
        await cluster.AssertEqualAsync();
    }

    [Test]
    public async Task All_members_move_at_once()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        _ = await cluster["east"].ProposeAsync("before"u8.ToArray(), RaftCalls.Soon());
        string[] names = [.. cluster.Layout.Members.Select(m => m.Name)];
        foreach (string name in names)
        {
            await cluster.StopAsync(name);
        }
        InitialMember[] moved =
        [
            .. cluster.Layout.Members.Zip(FreePorts.Take(3), (member, port) => member with { PeerUrls = [Url(port)] }),
        ];
        cluster.Settings().Change = o => o.InitialCluster = moved;
        await cluster.StartAllAsync(names);
        await WaitForAsync(cluster, [.. moved.Select(m => (m.Name, m.PeerUrls[0]))]);
        _ = await cluster["south"].ProposeAsync("after"u8.ToArray(), RaftCalls.Soon());
        await cluster.AssertEqualAsync();
    }

    /// <summary>Each is first looked for where the other one is now.</summary>
    [Test]
    public async Task Two_members_change_places()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await cluster.StopAsync("west");
        await cluster.StopAsync("south");
        (string west, string south) = (Url(cluster.Layout.PeerPortOf("south")), Url(cluster.Layout.PeerPortOf("west")));
        await cluster.StartAsync("west", o => o.InitialCluster = [Entry(cluster, "west", west)]);
        await cluster.StartAsync("south", o => o.InitialCluster = [Entry(cluster, "south", south)]);
        await WaitForAsync(cluster, ("west", west), ("south", south));
        _ = await cluster["south"].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
        await cluster.AssertEqualAsync();
    }

    /// <summary>It listens where it did before, and says an address at which no process answers.</summary>
    [Test]
    public async Task A_member_with_a_wrong_address_stays_where_it_is_reached()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await cluster.StopAsync("south");
        string before = Url(cluster.Layout.PeerPortOf("south"));
        await cluster.StartAsync("south", o =>
        {
            o.InitialCluster = [Entry(cluster, "south", Url(FreePorts.Take()))];
            o.ListenPeerUrls = [before];
        });
        _ = await cluster["south"].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
        await cluster.AssertEqualAsync();
        Assert.That(UrlOf(cluster["east"], "south"), Is.EqualTo(before));
    }

    /// <summary>The second mistake is made while the first one stands, and a third call takes one back.</summary>
    [Test]
    public async Task Wrong_addresses_from_an_operator_cut_no_member_off()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await WaitForAsync(cluster);
        string leader = await cluster.LeaderAsync();
        await cluster[leader].WaitAsync(status => status.MissingVoters.Count == 0, RaftCalls.Soon());
        Member[] followers = [.. cluster[leader].Configuration.Members.Where(m => m.Name != leader)];
        (Member Member, string Url)[] updates =
        [
            .. followers.Select(m => (m, Url(FreePorts.Take()))),
            (followers[0], Url(FreePorts.Take())),
            (followers[1], followers[1].PeerUrls[0]),
        ];
        foreach ((Member member, string url) in updates)
        {
            await cluster[leader]
                .ChangeMembersAsync(
                    new([MemberStep.Update(member.Id, [url])]) { AcceptRisk = "a test" },
                    RaftCalls.Soon()
                );
            await WaitForAsync(cluster, (member.Name, url));
            foreach (RaftNode node in cluster.Running)
            {
                _ = await node.ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
            }
        }
        await cluster.AssertEqualAsync();
    }

    private static string Url(int port) => $"http://127.0.0.1:{port}";

    private static InitialMember Entry(InProcessCluster<RaftNode> cluster, string name, string url) =>
        cluster.Layout.Members.Single(m => m.Name == name) with
        {
            PeerUrls = [url],
        };

    private static string UrlOf(RaftNode node, string name) =>
        node.Configuration.Members.Single(m => m.Name == name).PeerUrls.Single();

    /// <summary>All members show the addresses, and have a connection with each other.</summary>
    private static async Task WaitForAsync(InProcessCluster<RaftNode> cluster, params (string Name, string Url)[] moved)
    {
        CancellationToken limit = RaftCalls.Soon();
        while (
            !cluster.Running.All(node =>
                node.Status.Peers.All(p => p.Connected) && moved.All(m => UrlOf(node, m.Name) == m.Url)
            )
        )
        {
            await Task.Delay(10, limit);
        }
    }
}
