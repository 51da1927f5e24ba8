using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Emptied directories are started with flags that are older than their cluster, on real nodes (N6).</summary>
[Parallelizable(ParallelScope.All)]
[Category(Tier.Slow)]
public sealed class FirstFlagsTests
{
    /// <summary>Longer than in production: on a busy machine the other members call late.</summary>
    private static readonly TimeSpan ListenTime = TimeSpan.FromSeconds(4);

    [Test]
    public async Task The_first_member_of_a_grown_cluster_joins_it_again([Values] bool isDamaged)
    {
        await using InProcessCluster<RaftNode> cluster = await GrownAsync();
        await cluster.StopAsync("east");
        if (isDamaged)
        {
            await File.WriteAllTextAsync(Path.Combine(cluster.DirectoryOf("east"), "cluster"), "no identity");
        }
        else
        {
            Directory.Delete(cluster.DirectoryOf("east"), recursive: true);
        }

        cluster.Settings().ListenTime = ListenTime;
        RaftNode east = await StartAloneAsync(cluster);
        await east.WaitAsync(status => status.ClusterId != 0, RaftCalls.Soon());
        Assert.That(east.Status.ClusterId, Is.EqualTo(cluster["west"].Status.ClusterId));
        await UntilVotesAsync(east);
        await cluster.AssertEqualAsync();
    }

    [Test]
    public async Task A_cluster_that_formed_while_the_first_one_was_down_ends_when_that_one_calls()
    {
        await using InProcessCluster<RaftNode> cluster = await GrownAsync();
        foreach (InitialMember member in cluster.Layout.Members)
        {
            await cluster.StopAsync(member.Name);
        }
        Directory.Delete(cluster.DirectoryOf("east"), recursive: true);
        RaftNode second = await StartAloneAsync(cluster);
        _ = await second.ProposeAsync("second"u8.ToArray(), RaftCalls.Soon());

        await cluster.StartAsync("west");
        await cluster.StartAsync("south");
        RaftException ended = await RaftCalls.Thrown(() => second.WaitAsync(_ => false, RaftCalls.Soon()));
        Assert.That(
            ended,
            ErrorCode
                .Is(RaftErrorCode.Failed)
                .And.Message.Contains("second cluster")
                .And.Message.Contains("Keep this directory")
        );
        _ = await cluster["west"].ProposeAsync("first"u8.ToArray(), RaftCalls.Soon());

        await cluster.StopAsync("east");
        RaftException again = await RaftCalls.Thrown(() => StartAloneAsync(cluster));
        Assert.That(
            (again.Code, again.Message),
            Is.EqualTo(
                (
                    RaftErrorCode.CannotOpen,
                    ended.Message[ended.Message.IndexOf(cluster.DirectoryOf("east"), StringComparison.Ordinal)..]
                )
            )
        );
    }

    [Test]
    public async Task Emptied_voters_form_nothing_beside_a_standby_that_has_the_data()
    {
        string[] voters = ["east", "west", "south"];
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster([.. voters, "spare/standby"]);
        await cluster.StartAllAsync();
        _ = await cluster["spare"].ProposeAsync("x"u8.ToArray(), RaftCalls.Soon());
        foreach (string name in voters)
        {
            await cluster.StopAsync(name);
            Directory.Delete(cluster.DirectoryOf(name), recursive: true);
        }

        cluster.Settings().ListenTime = ListenTime;
        foreach (string name in voters)
        {
            await cluster.StartAsync(name);
        }
        CancellationToken limit = RaftCalls.Soon();
        while (
            !voters.All(name =>
                cluster[name].Status.Problem?.Contains("loom recover", StringComparison.Ordinal) == true
            )
        )
        {
            Assert.That(voters.Select(name => cluster[name].Status.ClusterId), Is.All.Zero);
            await Task.Delay(10, limit);
        }
    }

    /// <summary>As with the lines that <c>etcdctl member add</c> prints.</summary>
    [Test]
    public async Task A_member_that_joins_without_a_token_takes_that_of_its_cluster()
    {
        await using InProcessCluster<RaftNode> cluster = await GrownAsync("restored");
        Assert.That(cluster.Running.Select(node => node.ClusterToken), Is.All.EqualTo("restored"));

        await cluster.StopAsync("west");
        await UntilVotesAsync(await cluster.StartAsync("west", options => options.JoinOnly = true));
        await cluster.StopAsync("south");
        Directory.Delete(cluster.DirectoryOf("south"), recursive: true);
        await UntilVotesAsync(await cluster.StartAsync("south", options => options.JoinOnly = true));
    }

    private static async Task<InProcessCluster<RaftNode>> GrownAsync(string token = "loom-cluster")
    {
        InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        RaftNode east = await StartAloneAsync(cluster, token);
        _ = await east.ProposeAsync("first"u8.ToArray(), RaftCalls.Soon());
        InitialMember[] added = [.. cluster.Layout.Members.Skip(1)];
        await east.ChangeMembersAsync(
            new([
                .. added.Select(
                    (m, i) =>
                        MemberStep.Add(new MemberId((ulong)i + 1), m.Name, m.Datacenter, MemberRole.Joining, m.PeerUrls)
                ),
            ]),
            RaftCalls.Soon()
        );
        foreach (InitialMember member in added)
        {
            await cluster.StartAsync(member.Name, options => options.JoinOnly = true);
        }
        await Task.WhenAll(cluster.Running.Select(UntilVotesAsync));
        return cluster;
    }

    private static Task<RaftNode> StartAloneAsync(InProcessCluster<RaftNode> cluster, string token = "loom-cluster") =>
        cluster.StartAsync("east", options =>
            (options.InitialCluster, options.ClusterToken) = ([cluster.Layout.Members[0]], token)
        );

    private static Task UntilVotesAsync(RaftNode node) =>
        node.WaitAsync(
            status =>
                status is { ClusterId: not 0, AppliedIndex: > 0 }
                && node.Configuration is { IsJoint: false } now
                && now.Voters.Count() == 3
                && now.Find(status.MemberId)?.Role == MemberRole.Voter,
            RaftCalls.Soon()
        );
}
