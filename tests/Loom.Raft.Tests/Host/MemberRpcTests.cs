using System.Text;
using Loom.Raft.Rpc;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

public sealed class MemberRpcTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(15);

    [Test]
    [Category(Tier.Slow)]
    public async Task Every_member_answers_also_without_a_quorum_and_after_a_restart()
    {
        await using InProcessCluster<RaftNode> cluster = await StartAsync("spare/standby");
        foreach (InitialMember member in cluster.Layout.Members)
        {
            RespondWithName(cluster, member.Name);
        }

        Assert.That(await NamesAsync(), Is.EquivalentTo((string[])["east!", "west!", "south!", "spare!"]));

        await cluster.StopAsync("west");
        await cluster.StartAsync("west");
        RespondWithName(cluster, "west");
        await ConnectedAsync(cluster);
        Assert.That(await NamesAsync(), Does.Contain("west!"), "the kept connection led to the old process");

        await cluster.StopAsync("west");
        await cluster.StopAsync("south");
        string[] left = await NamesAsync();
        Assert.That(left.Where(text => text.EndsWith('!')), Is.EquivalentTo((string[])["east!", "spare!"]));
        Assert.That(left, Has.One.StartWith("west ").And.One.StartWith("south "));

        async Task<string[]> NamesAsync() =>
            [.. (await cluster["east"].Rpc.CallAllAsync("name", "!"u8.ToArray(), Long)).Select(Text)];
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_bad_handler_harms_neither_its_member_nor_the_next_request()
    {
        await using InProcessCluster<RaftNode> cluster = await StartAsync();
        MemberRpc west = cluster["west"].Rpc;
        TaskCompletionSource<byte[]> late = new();
        west.Handle("throws", (_, _) => throw new IOException("no disk"));
        west.Handle("hangs", (_, _) => new(late.Task));
        west.Handle("size", (request, _) => new(new byte[BitConverter.ToInt32(request.Span)]));
        west.Handle("gone", (_, _) => new([1])).Dispose();
        RespondWithName(cluster, "west");

        Assert.That(Text(await CallAsync("throws", [])), Is.EqualTo("west failed to answer: no disk."));
        Assert.That(Text(await CallAsync("gone", [])), Does.StartWith("west does not answer 'gone'"));
        Assert.That((await CallAsync("size", BitConverter.GetBytes(13 << 20))).Bytes.Length, Is.EqualTo(13 << 20));
        Assert.That(
            Text(await CallAsync("size", BitConverter.GetBytes(RpcResponse.MaxBytes + 1))),
            Does.Contain("at most")
        );
        Assert.That(Text(await CallAsync("name", new byte[4 << 20])), Has.Length.EqualTo(4 + (4 << 20)));
        Assert.That(
            Text(await CallAsync("hangs", [], TimeSpan.FromMilliseconds(50))),
            Is.EqualTo("west did not answer in time.")
        );
        late.SetResult("stale"u8.ToArray());
        Assert.That(Text(await CallAsync("name", [])), Is.EqualTo("west"));
        await cluster["west"].ProposeAsync("still here"u8.ToArray(), RaftCalls.Soon());

        Task<MemberResponse> CallAsync(string topic, byte[] request, TimeSpan? limit = null) =>
            cluster["east"].Rpc.CallAsync(cluster["west"].Status.MemberId, topic, request, limit ?? Long);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Questions_beyond_the_bound_are_refused_and_a_close_answers_those_that_wait()
    {
        await using InProcessCluster<RaftNode> cluster = await StartAsync();
        cluster["west"].Rpc.Handle("hangs", (_, _) => new(new TaskCompletionSource<byte[]>().Task));
        MemberRpc east = cluster["east"].Rpc;
        Task<MemberResponse>[] asked =
        [
            .. Enumerable
                .Range(0, PeerRpc.MaxWaiting + PeerRpc.MaxLines + 1)
                .Select(_ => east.CallAsync(cluster["west"].Status.MemberId, "hangs", default, Long)),
        ];
        Assert.That(Text(await await Task.WhenAny(asked)), Does.Contain("64 other RPCs wait"));

        await cluster.StopAsync("east");
        Assert.That((await Task.WhenAll(asked)).Select(Text), Has.Some.Contain("the asking member has stopped"));
    }

    [Test]
    public async Task A_topic_that_hangs_takes_a_bounded_number_of_requests()
    {
        RpcHandlers handlers = new();
        handlers.Add("hangs", (_, _) => new(new TaskCompletionSource<byte[]>().Task));
        handlers.Add("works", (_, _) => new([7]));
        RpcRequest hangs = new("hangs", default, TimeSpan.FromMilliseconds(1));
        await Task.WhenAll(
            Enumerable.Range(0, RpcHandlers.MaxRunning).Select(_ => handlers.ReplyAsync(hangs, default))
        );

        Assert.That((await handlers.ReplyAsync(hangs with { Timeout = Long }, default)).Problem, Does.Contain("busy"));
        Assert.That((await handlers.ReplyAsync(new("works", default, Long), default)).Bytes.Length, Is.EqualTo(1));
    }

    private static async Task<InProcessCluster<RaftNode>> StartAsync(params string[] more)
    {
        InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster(["east", "west", "south", .. more]);
        await cluster.StartAllAsync([.. cluster.Layout.Members.Select(member => member.Name)]);
        await ConnectedAsync(cluster);
        return cluster;
    }

    private static async Task ConnectedAsync(InProcessCluster<RaftNode> cluster)
    {
        CancellationToken soon = RaftCalls.Soon();
        while (cluster.Running.Any(node => node.Status.Peers.Any(peer => !peer.Connected)))
        {
            await Task.Delay(10, soon);
        }
    }

    private static void RespondWithName(InProcessCluster<RaftNode> cluster, string name) =>
        cluster[name].Rpc.Handle("name", (request, _) => new([.. Encoding.UTF8.GetBytes(name), .. request.Span]));

    private static string Text(MemberResponse response) =>
        response.Problem ?? Encoding.UTF8.GetString(response.Bytes.Span);
}
