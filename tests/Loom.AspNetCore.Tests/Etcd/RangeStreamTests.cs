using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using SortOrder = Loom.Etcd.Protos.RangeRequest.Types.SortOrder;
using SortTarget = Loom.Etcd.Protos.RangeRequest.Types.SortTarget;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: etcd 3.7's RangeStream. Its chunks, merged, are the response of Range, which other tests compare with etcd. No
/// etcd 3.7 runs here, so the layout of the chunks and the refusals are those of its documentation.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class RangeStreamTests
{
    private static readonly RangeRequest All = new() { Key = B("k"), RangeEnd = B("l") };

    [Test]
    public async Task The_chunks_together_are_the_response_of_Range()
    {
        await using TestNode node = await TestNode.StartAsync();
        Random random = new(1);
        for (int i = 0; i < 600; i++)
        {
            int bytes = i % 97 == 0 ? 200_000 : random.Next(i < 300 ? 20 : 5_000);
            await node.Store.PutAsync(Key(random.Next(400)).Memory, new byte[bytes]);
        }

        RangeRequest[] ranges =
        [
            All,
            new() { Key = B("\0"), RangeEnd = B("\0") },
            new() { Key = Key(100), RangeEnd = Key(300) },
            new() { Key = (await node.Kv.RangeAsync(All)).Kvs.MaxBy(pair => pair.Value.Length)!.Key },
            new() { Key = B("absent") },
            new() { Key = B("l"), RangeEnd = B("k") },
        ];
        foreach (RangeRequest range in ranges)
        {
            long count = (await node.Kv.RangeAsync(range)).Count;
            foreach (long limit in (long[])[-1, 0, 1, 16, 17, count - 1, count, count + 1, long.MaxValue])
            {
                await CompareAsync(node, new RangeRequest(range) { Limit = limit });
                await CompareAsync(node, new RangeRequest(range) { Limit = limit, Revision = 350 });
                await CompareAsync(
                    node,
                    new RangeRequest(range)
                    {
                        Limit = limit,
                        KeysOnly = true,
                        SortOrder = SortOrder.Ascend,
                    }
                );
                await CompareAsync(
                    node,
                    new RangeRequest(range)
                    {
                        Limit = limit,
                        CountOnly = true,
                        Serializable = true,
                    }
                );
            }
        }
    }

    /// <summary>The successor of such a key is not the key and a zero, which would be too long.</summary>
    [Test]
    public async Task A_chunk_may_end_with_a_key_of_the_greatest_length()
    {
        await using TestNode node = await TestNode.StartAsync();
        foreach (byte fill in (byte[])[1, 2, 0xFF])
        {
            await node.Store.PutAsync(Enumerable.Repeat(fill, 65_535).ToArray(), "v"u8.ToArray());
        }

        await node.Store.PutAsync(new byte[] { 3 }, "v"u8.ToArray());
        await CompareAsync(node, new RangeRequest { Key = B("\0"), RangeEnd = B("\0") });
    }

    [Test]
    public async Task Writes_during_a_stream_are_not_in_it()
    {
        await using TestNode node = await FilledAsync(400, 10_000);
        RangeResponse before = await node.Kv.RangeAsync(All);
        using GrpcChannel narrow = Narrow(node);
        using AsyncServerStreamingCall<RangeStreamResponse> call = new KV.KVClient(narrow).RangeStream(All);
        Assert.That(await call.ResponseStream.MoveNext(CancellationToken.None));
        RangeResponse merged = call.ResponseStream.Current.RangeResponse;

        await node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Key(390), RangeEnd = Key(395) });
        await node.Kv.PutAsync(new PutRequest { Key = Key(399), Value = B("new") });
        await node.Kv.PutAsync(new PutRequest { Key = Key(400) });
        merged.MergeFrom(await MergeAsync(call));
        Assert.That(merged.Equals(before), $"{merged.Kvs.Count} pairs at {merged.Header}");
    }

    [Test]
    public async Task A_stream_whose_revision_is_compacted_ends_with_that_error()
    {
        await using TestNode node = await FilledAsync(400, 10_000);
        using GrpcChannel narrow = Narrow(node);
        using AsyncServerStreamingCall<RangeStreamResponse> call = new KV.KVClient(narrow).RangeStream(All);
        Assert.That(await call.ResponseStream.MoveNext(CancellationToken.None));

        PutResponse put = await node.Kv.PutAsync(new PutRequest { Key = Key(399) });
        await node.Kv.CompactAsync(new CompactionRequest { Revision = put.Header.Revision });
        Assert.That(
            await ErrorAsync(call),
            Is.EqualTo("OutOfRange: etcdserver: mvcc: required revision has been compacted")
        );
    }

    [Test]
    public async Task A_stream_ends_when_its_user_loses_the_permission()
    {
        await using TestNode node = await FilledAsync(400, 10_000);
        Auth.AuthClient auth = new(node.Channel);
        foreach (string user in (string[])["root", "ann"])
        {
            await auth.UserAddAsync(new AuthUserAddRequest { Name = user, Password = "p" });
            await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = user, Role = "root" });
        }

        await auth.AuthEnableAsync(new AuthEnableRequest());
        string token = (await auth.AuthenticateAsync(new AuthenticateRequest { Name = "ann", Password = "p" })).Token;
        using GrpcChannel narrow = Narrow(node);
        using AsyncServerStreamingCall<RangeStreamResponse> call = new KV.KVClient(narrow).RangeStream(
            All,
            [new("token", token)]
        );
        Assert.That(await call.ResponseStream.MoveNext(CancellationToken.None));

        await node.Store.Auth.RevokeRoleAsync("ann", "root");
        Assert.That(await ErrorAsync(call), Is.EqualTo("PermissionDenied: etcdserver: permission denied"));
    }

    /// <summary>Method: one such pair takes a connection's whole share, so a stream that kept it could not go on.</summary>
    [Test]
    public async Task A_large_pair_holds_memory_of_the_budget_only_until_it_is_sent()
    {
        await using TestNode node = await FilledAsync(8, 1_000_000);
        RangeRequest one = new() { Key = Key(0) };
        using (GrpcChannel narrow = Narrow(node))
        using (AsyncServerStreamingCall<RangeStreamResponse> unread = new KV.KVClient(narrow).RangeStream(All))
        {
            await unread.ResponseHeadersAsync;
            RpcException refusal = (await Assert.ThrowsAsync<RpcException>(async () => await node.Kv.RangeAsync(one)))!;
            Assert.That(refusal.StatusCode, Is.EqualTo(StatusCode.ResourceExhausted));
            Assert.That((await MergeAsync(unread)).Kvs, Has.Count.EqualTo(8));
        }

        Assert.That((await node.Kv.RangeAsync(one)).Kvs, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task What_cannot_be_streamed_is_refused_in_etcd_s_words()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Order = "Unimplemented: RangeStream does not support custom sort orders";
        (RangeRequest, string)[] cases =
        [
            (new(All) { SortOrder = SortOrder.Descend }, Order),
            (new(All) { SortTarget = SortTarget.Mod }, Order),
            (new(All) { MaxCreateRevision = 1 }, "Unimplemented: RangeStream does not support revision filters"),
            (new(All) { Revision = 9 }, "OutOfRange: etcdserver: mvcc: required revision is a future revision"),
            (new(), "InvalidArgument: etcdserver: key is not provided"),
        ];
        foreach ((RangeRequest request, string error) in cases)
        {
            using AsyncServerStreamingCall<RangeStreamResponse> call = node.Kv.RangeStream(request);
            Assert.That(await ErrorAsync(call), Is.EqualTo(error));
        }
    }

    /// <summary>Also checks the layout: bounded chunks, and header, count and more in the last one alone.</summary>
    internal static async Task<RangeResponse> MergeAsync(AsyncServerStreamingCall<RangeStreamResponse> call)
    {
        RangeResponse merged = new();
        await foreach (RangeStreamResponse message in call.ResponseStream.ReadAllAsync())
        {
            RangeResponse chunk = message.RangeResponse;
            Assert.That(merged.Header, Is.Null, "a chunk came after the header");
            Assert.That(chunk.Header is not null || chunk is { Kvs.Count: > 0, Count: 0, More: false });
            Assert.That(chunk.Kvs.Count == 1 || chunk.CalculateSize() <= ResponseBudget.SmallBytes);
            Assert.That(
                merged.Kvs.Count == 0
                    || chunk.Kvs.Count == 0
                    || merged.Kvs[^1].Key.Span.SequenceCompareTo(chunk.Kvs[0].Key.Span) < 0,
                "a chunk goes back"
            );
            merged.MergeFrom(chunk);
        }

        return merged;
    }

    private static async Task CompareAsync(TestNode node, RangeRequest request)
    {
        using AsyncServerStreamingCall<RangeStreamResponse> call = node.Kv.RangeStream(request);
        RangeResponse merged = await MergeAsync(call);
        RangeResponse whole = await node.Kv.RangeAsync(request);
        Assert.That(
            (merged.Kvs.Count, merged.Count, merged.More),
            Is.EqualTo((whole.Kvs.Count, whole.Count, whole.More)),
            request.ToString()
        );
        Assert.That(merged.Equals(whole), request.ToString());
    }

    private static async Task<string> ErrorAsync(AsyncServerStreamingCall<RangeStreamResponse> call)
    {
        Status status = (await Assert.ThrowsAsync<RpcException>(() => MergeAsync(call)))!.Status;
        return $"{status.StatusCode}: {status.Detail}";
    }

    /// <summary>Its window is small and stays so until the test reads, so the node cannot send far ahead.</summary>
    private static GrpcChannel Narrow(TestNode node) =>
        GrpcChannel.ForAddress(
            "http://" + node.Endpoint,
            new GrpcChannelOptions
            {
                HttpHandler = new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 },
                DisposeHttpClient = true,
            }
        );

    private static async Task<TestNode> FilledAsync(int keys, int valueBytes)
    {
        TestNode node = await TestNode.StartAsync(
            settings =>
                settings with
                {
                    Limits = new ApiLimits
                    {
                        ResponseMemoryBytes = 1 << 20,
                        QueueTimeout = TimeSpan.FromMilliseconds(300),
                    },
                },
            new LoomOptions { PasswordCost = 4 }
        );
        for (int i = 0; i < keys; i++)
        {
            await node.Store.PutAsync(Key(i).Memory, new byte[valueBytes]);
        }

        return node;
    }

    private static ByteString Key(int number) => B($"k{number:D3}");

    private static ByteString B(string text) => ByteString.CopyFromUtf8(text);
}
