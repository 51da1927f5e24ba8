using System.Net.Sockets;
using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

public sealed class ThreeMembersTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Members_form_in_any_order_and_every_one_of_them_takes_writes()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster(
            "east",
            "west",
            "south",
            "spare/standby"
        );
        await cluster.StartAsync("spare");
        await cluster.StartAsync("south");
        await Task.Delay(150);
        await cluster.StartAsync("east");
        Assert.That(cluster["east"].Status.Role, Is.EqualTo(ReplicaRole.Forming));
        Assert.That(cluster["east"].Status.Problem, Does.Contain("west"));
        await cluster.StartAllAsync("west");
        foreach (InitialMember member in cluster.Layout.Members)
        {
            ProposalResult result = await cluster[member.Name]
                .ProposeAsync(Encoding.UTF8.GetBytes(member.Name), RaftCalls.Soon());
            Assert.That(
                cluster.Machine(member.Name).Payloads.Select(Encoding.UTF8.GetString),
                Does.Contain(member.Name),
                "applied where it was asked"
            );
            Assert.That(result.Result, Is.Not.Null);
            Assert.That(
                await cluster[member.Name].ReadBarrierAsync(RaftCalls.Soon()),
                Is.GreaterThanOrEqualTo(result.Index)
            );
        }
        Assert.That(cluster["spare"].Status.Role, Is.EqualTo(ReplicaRole.Standby));
        Assert.That(cluster.Running.Select(n => n.Status.ClusterId).Distinct().Count(), Is.EqualTo(1));
        await cluster.AssertEqualAsync();
        // The leader writes down what it heard: client URLs and the standby's incarnation (N5).
        await cluster["spare"]
            .WaitAsync(
                _ => cluster["spare"].Configuration.Members.All(m => m.Incarnation != 0 && m.ClientUrls.Count == 1),
                RaftCalls.Soon()
            );
        Assert.That(cluster[await cluster.LeaderAsync()].Status.Peers.Select(p => p.Connected), Is.All.True);
    }

    // Goal: who waits for its own past at a start does not wait for what the others did meanwhile, which on a full disk
    // may never go in (S6). Method: they go on without it and tell it everything.
    [Test]
    [Category(Tier.Slow)]
    public async Task What_was_known_to_be_committed_at_the_start_does_not_move_with_what_peers_say()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync("east", "west", "south");
        await cluster.LeaderAsync();
        for (int i = 0; i < 20; i++)
        {
            await cluster["east"].ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        }
        Assert.That(cluster["south"].RecoveredCommitIndex, Is.Zero, "the directory was new");
        await cluster.StopAsync("south");
        await cluster.LeaderAsync();
        long end = 0;
        for (int i = 0; i < 50; i++)
        {
            end = (await cluster["east"].ProposeAsync(new byte[] { 2 }, RaftCalls.Soon())).Index;
        }

        RaftNode south = await cluster.StartAsync("south");
        await south.WaitAsync(status => status.AppliedIndex >= end, RaftCalls.Soon());
        Assert.That(south.RecoveredCommitIndex, Is.InRange(15, end - 50));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Writes_go_on_when_the_leader_stops_and_it_catches_up_when_it_returns()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        string leader = await cluster.LeaderAsync();
        string other = cluster.Layout.Members.First(m => m.Name != leader).Name;
        for (int i = 0; i < 10; i++)
        {
            _ = await cluster[other].ProposeAsync(Encoding.UTF8.GetBytes($"before {i}"), RaftCalls.Soon());
        }
        await cluster.StopAsync(leader);
        for (int i = 0; i < 10; i++)
        {
            _ = await cluster[other].ProposeAsync(Encoding.UTF8.GetBytes($"after {i}"), RaftCalls.Soon());
        }
        await cluster.StartAsync(leader);
        _ = await cluster[leader].ProposeAsync("back"u8.ToArray(), RaftCalls.Soon());
        Assert.That(cluster.Machine(leader).Payloads, Has.Count.EqualTo(21), "each exactly once");
        await cluster.AssertEqualAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task What_may_be_lost_counts_only_voters_that_the_leader_hears()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await Task.WhenAll(
            cluster.Running.Select(n =>
                n.WaitAsync(s => s.Placement == "You can lose any one datacenter.", RaftCalls.Soon())
            )
        );
        string leader = await cluster.LeaderAsync();
        string follower = cluster.Layout.Members.First(m => m.Name != leader).Name;
        await cluster.StopAsync(follower);
        await Task.WhenAll(
            cluster.Running.Select(n =>
                n.WaitAsync(
                    s => s.Placement.StartsWith($"{follower} does not count now", StringComparison.Ordinal),
                    RaftCalls.Soon()
                )
            )
        );
        await cluster.StartAsync(follower);
        await Task.WhenAll(
            cluster.Running.Select(n =>
                n.WaitAsync(s => s.Placement == "You can lose any one datacenter.", RaftCalls.Soon())
            )
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task All_members_restart_from_their_disks()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await Task.WhenAll(
            Enumerable.Range(0, 300).Select(i => cluster["west"].ProposeAsync(BitConverter.GetBytes(i)).AsTask())
        );
        foreach (string name in new[] { "east", "west", "south" })
        {
            await cluster.StopAsync(name);
        }
        await cluster.StartAllAsync();
        _ = await cluster["south"].ReadBarrierAsync(RaftCalls.Soon());
        Assert.That(
            cluster.Machine("south").Payloads.Select(p => BitConverter.ToInt32(p)).Order(),
            Is.EqualTo(Enumerable.Range(0, 300))
        );
        await cluster.AssertEqualAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_with_another_token_is_refused_and_told_why()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync("east", "west", "south");
        await cluster.StopAsync("south");
        Directory.Delete(cluster.DirectoryOf("south"), recursive: true);
        RaftNode stranger = await cluster.StartAsync("south", o => o.ClusterToken = "another");
        CancellationToken limit = RaftCalls.Soon();
        while (stranger.Status.Problem?.Contains("different cluster tokens", StringComparison.Ordinal) != true)
        {
            await Task.Delay(20, limit);
        }
        _ = await cluster["east"].ProposeAsync("still here"u8.ToArray(), RaftCalls.Soon());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Large_entries_pass_and_scans_of_the_peer_port_disturb_nobody()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();

        // Without heartbeats an election would come all the same; a member that this machine holds up calls none.
        cluster.Settings().Change = options => options.ElectionTimeout = TimeSpan.FromSeconds(3);
        await cluster.StartAllAsync();
        long term = cluster["east"].Status.Term;
        List<Socket> silent = [];
        for (int i = 0; i < 30; i++)
        {
            Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Connect("127.0.0.1", cluster.Layout.PeerPortOf("west"));
            if (i % 3 == 0)
            {
                socket.Dispose();
            }
            else
            {
                silent.Add(socket);
            }
            if (i % 3 == 1)
            {
                _ = socket.Send("GET / HTTP/1.1\r\n\r\n"u8);
            }
        }
        byte[] big = new byte[1536 * 1024];
        new Random(5).NextBytes(big);
        await Task.WhenAll(
            Enumerable
                .Range(0, 6)
                .Select(i => cluster[cluster.Layout.Members[i % 3].Name].ProposeAsync(big, RaftCalls.Soon()).AsTask())
        );
        foreach (Socket socket in silent)
        {
            socket.Dispose();
        }
        await cluster.AssertEqualAsync();
        Assert.That(
            cluster.Machine("west").Payloads,
            Has.Count.EqualTo(6).And.All.Matches<byte[]>(p => p.AsSpan().SequenceEqual(big))
        );
        Assert.That(cluster["east"].Status.Term, Is.EqualTo(term), "no election: heartbeats passed between the chunks");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Leadership_moves_to_the_named_member()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        string leader = await cluster.LeaderAsync();
        _ = await cluster[leader].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
        string next = cluster.Layout.Members.First(m => m.Name != leader).Name;
        MemberId target = cluster[next].Status.MemberId;
        await cluster[leader].TransferLeadershipAsync(target, RaftCalls.Soon());
        await cluster[next].WaitAsync(s => s.Role == ReplicaRole.Leader, RaftCalls.Soon());
        _ = await cluster[leader].ProposeAsync("y"u8.ToArray(), RaftCalls.Soon());
    }

    /// <summary>
    /// N5: closing under load answers every caller within five seconds, and nothing acknowledged is missing after the
    /// next start.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Closing_under_load_answers_everybody_and_loses_nothing_acknowledged()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        System.Collections.Concurrent.ConcurrentBag<int> acknowledged = new();
        int next = 0;
        bool running = true;
        RaftNode leader = cluster[await cluster.LeaderAsync()];
        Task[] clients =
        [
            .. Enumerable
                .Range(0, 64)
                .Select(client =>
                    Task.Run(async () =>
                    {
                        while (Volatile.Read(ref running))
                        {
                            int value = Interlocked.Increment(ref next);
                            try
                            {
                                _ = await leader.ProposeAsync(BitConverter.GetBytes(value));
                                acknowledged.Add(value);
                            }
                            catch (RaftException e)
                            {
                                if (e.Code is RaftErrorCode.Stopped)
                                {
                                    return;
                                }
                            }
                        }
                    })
                ),
        ];
        await Task.Delay(300);
        foreach (string name in new[] { await cluster.LeaderAsync(), "east", "west", "south" }.Distinct().ToArray())
        {
            await cluster.StopAsync(name).WaitAsync(Wait.Timeout);
        }
        running = false;
        await Task.WhenAll(clients).WaitAsync(RaftCalls.Soon());
        Assert.That(acknowledged, Is.Not.Empty);
        await cluster.StartAllAsync();
        _ = await cluster["east"].ReadBarrierAsync(RaftCalls.Soon());
        int[] kept = [.. cluster.Machine("east").Payloads.Select(p => BitConverter.ToInt32(p))];
        Assert.That(acknowledged.Except(kept), Is.Empty);
        Assert.That(kept.Distinct().Count(), Is.EqualTo(kept.Length), "none twice");
    }
}
