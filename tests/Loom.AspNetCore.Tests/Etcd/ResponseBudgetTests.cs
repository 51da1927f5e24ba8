using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>The memory for large responses: who holds it, until when, and what becomes of those who find none.</summary>
[TestFixture]
internal sealed class ResponseBudgetTests
{
    private const int Keys = 40;
    private const int ValueBytes = 100_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(300);
    private static readonly RangeRequest All = new()
    {
        Key = ByteString.CopyFromUtf8("big/"),
        RangeEnd = ByteString.CopyFromUtf8("big0"),
    };

    // Method: the room is enough for one response, not for two. One client takes none of its response, over HTTP/2 or as
    // JSON; what it holds keeps large responses out, and no small one.
    [Test]
    [Category(Tier.Slow)]
    public async Task An_answer_holds_its_room_until_its_client_has_it_or_is_gone([Values] bool isJson)
    {
        await using TestNode node = await FilledAsync(12 << 20);
        using HttpClient http = new(new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 })
        {
            BaseAddress = new Uri("http://" + node.Endpoint),
        };
        using (
            HttpResponseMessage unread = await http.SendAsync(
                isJson ? Json(All) : Grpc(All),
                HttpCompletionOption.ResponseHeadersRead
            )
        )
        {
            Assert.That(unread.StatusCode, Is.EqualTo(HttpStatusCode.OK));
            RpcException refusal = (await Assert.ThrowsAsync<RpcException>(async () => await node.Kv.RangeAsync(All)))!;
            Assert.That(
                (refusal.StatusCode, refusal.Status.Detail),
                Is.EqualTo((StatusCode.ResourceExhausted, "etcdserver: too many requests"))
            );
            Assert.That(
                (await node.Kv.RangeAsync(new RangeRequest(All) { KeysOnly = true })).Kvs,
                Has.Count.EqualTo(Keys)
            );
            Assert.That(
                (await node.Kv.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("small") })).Count,
                Is.EqualTo(1)
            );
        }

        Assert.That(async () => (await node.Kv.RangeAsync(All)).Kvs.Count, Is.EqualTo(Keys).After(60_000, 10));
        Assert.That(
            async () => (await node.Kv.RangeAsync(All)).Kvs.Count,
            Is.EqualTo(Keys).After(60_000, 10),
            "what was read to its end gives its room back"
        );
    }

    /// <summary>
    /// The client stays, and uses its connection for other calls: only the response that it does not take has to end.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task An_answer_that_is_not_taken_gives_its_room_back([Values] bool isJson)
    {
        await using TestNode node = await FilledAsync(12 << 20, responseTimeout: TimeSpan.FromSeconds(2));
        using HttpClient http = new(new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 })
        {
            BaseAddress = new Uri("http://" + node.Endpoint),
        };
        using HttpResponseMessage unread = await http.SendAsync(
            isJson ? Json(All) : Grpc(All),
            HttpCompletionOption.ResponseHeadersRead
        );
        int refused = 0;
        RangeResponse? result = null;
        for (int i = 0; i < 1_000 && result is null; i++)
        {
            using HttpResponseMessage other = await http.SendAsync(Grpc(new RangeRequest { Key = Key(0) }));
            try
            {
                result = await node.Kv.RangeAsync(All);
            }
            catch (RpcException exception) when (exception.StatusCode == StatusCode.ResourceExhausted)
            {
                refused++;
            }
        }

        Assert.That((refused > 0, result?.Kvs.Count), Is.EqualTo((true, Keys)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Large_answers_take_turns_and_one_that_is_larger_than_the_room_goes_alone()
    {
        await using TestNode node = await FilledAsync(1 << 20, TimeSpan.FromMinutes(2));
        RangeResponse[] responses = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => node.Kv.RangeAsync(All).ResponseAsync)
        );
        Assert.That(
            responses.Select(result => result.Kvs.Sum(pair => pair.Value.Length)),
            Is.All.EqualTo(Keys * ValueBytes)
        );
    }

    // Also of a transaction that writes, and of a delete that answers with what it deleted: refused, they were not
    // applied.
    [Test]
    [Category(Tier.Slow)]
    public async Task What_a_transaction_or_a_delete_answers_counts_together()
    {
        await using TestNode node = await FilledAsync(12 << 20);
        TxnRequest reads = new()
        {
            Success =
            {
                Enumerable
                    .Range(0, Keys)
                    .Select(i => new RequestOp { RequestRange = new RangeRequest { Key = Key(i) } }),
            },
        };
        TxnRequest writes = new(reads)
        {
            Success = { new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("written") } } },
        };
        DeleteRangeRequest delete = new()
        {
            Key = All.Key,
            RangeEnd = All.RangeEnd,
            PrevKv = true,
        };
        using HttpClient http = new(new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 })
        {
            BaseAddress = new Uri("http://" + node.Endpoint),
        };
        using (await http.SendAsync(Grpc(All), HttpCompletionOption.ResponseHeadersRead))
        {
            foreach (
                Func<Task> call in (Func<Task>[])
                    [
                        async () => await node.Kv.TxnAsync(reads),
                        async () => await node.Kv.TxnAsync(writes),
                        async () => await node.Kv.DeleteRangeAsync(delete),
                    ]
            )
            {
                Assert.That(
                    (await Assert.ThrowsAsync<RpcException>(() => call()))!.StatusCode,
                    Is.EqualTo(StatusCode.ResourceExhausted)
                );
            }

            Assert.That(
                (
                    await node.Kv.RangeAsync(
                        new RangeRequest
                        {
                            Key = ByteString.CopyFrom(0),
                            RangeEnd = ByteString.CopyFrom(0),
                            CountOnly = true,
                        }
                    )
                ).Count,
                Is.EqualTo(Keys + 1)
            );
        }

        Assert.That(async () => (await node.Kv.TxnAsync(reads)).Responses.Count, Is.EqualTo(Keys).After(60_000, 10));
        Assert.That(
            async () => (await node.Kv.TxnAsync(writes)).Responses.Count,
            Is.EqualTo(Keys + 1).After(60_000, 10)
        );
        Assert.That(
            async () => (await node.Kv.DeleteRangeAsync(delete)).PrevKvs.Count,
            Is.EqualTo(Keys).After(60_000, 10)
        );
    }

    /// <summary>The range is larger than all the memory, and its client takes none of it. A second one waits for it.</summary>
    [Test]
    public async Task A_slow_client_of_a_long_range_holds_up_no_call_of_another_one()
    {
        await using TestNode node = await FilledAsync(2 << 20, TimeSpan.FromMinutes(2), TimeSpan.FromMinutes(5));
        using HttpClient http = new(new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 })
        {
            BaseAddress = new Uri("http://" + node.Endpoint),
        };
        using HttpResponseMessage unread = await http.SendAsync(Grpc(All), HttpCompletionOption.ResponseHeadersRead);
        Task<HttpResponseMessage> second = http.SendAsync(Grpc(All));
        for (int i = 0; i < Keys; i++)
        {
            RangeResponse one = await node.Kv.RangeAsync(
                new RangeRequest { Key = Key(i) },
                deadline: DateTime.UtcNow.AddSeconds(60)
            );
            Assert.That(one.Kvs[0].Value.Length, Is.EqualTo(ValueBytes));
        }

        Assert.That(second.IsCompleted, Is.False);
        unread.Dispose();
        (await second).Dispose();
    }

    [Test]
    public async Task Single_values_pass_however_many_ranges_hold_memory_or_wait()
    {
        ResponseBudget budget = new(64 << 20, TimeSpan.FromMinutes(2));
        Call[] slow = [.. Enumerable.Range(0, 8).Select(i => new Call($"connection {i}"))];
        Task<int>[] ranges = [.. slow.Select(call => budget.WriteAsync(call, 12 << 20, _ => new ValueTask<int>(1)))];
        Assert.That(ranges.Count(range => range.IsCompleted), Is.EqualTo(2));
        Assert.That(
            budget.WriteAsync(new Call("connection 0"), 100_000, _ => new ValueTask<int>(1)).IsCompletedSuccessfully
        );
        foreach ((Call call, Task<int> range) in slow.Zip(ranges))
        {
            await range;
            await call.LeaveAsync();
        }

        Assert.That(budget.Taken, Is.EqualTo(200_000));
    }

    [Test]
    public void One_connection_takes_only_its_share_with_many_single_values()
    {
        ResponseBudget budget = new(64 << 20, Timeout);
        Task<int> Get(string connection) =>
            budget.WriteAsync(new Call(connection), 100_000, _ => new ValueTask<int>(1));
        Assert.That(
            Enumerable.Range(0, 400).Count(_ => Get("slow").IsCompletedSuccessfully),
            Is.EqualTo((8 << 20) / 200_000)
        );
        Assert.That(Get("another").IsCompletedSuccessfully);
    }

    // Without a quorum writes wait for seconds, and this member still serves local reads.
    [Test]
    public async Task Writes_that_wait_keep_no_reader_waiting()
    {
        ResponseBudget budget = new(64 << 20, Timeout);
        TaskCompletionSource<int> quorum = new();
        Task<int>[] writes =
        [
            .. Enumerable
                .Range(0, Environment.ProcessorCount + 2)
                .Select(_ => budget.WriteAsync(new Call($"{_}"), 100_000, _ => new ValueTask<int>(quorum.Task))),
        ];
        Assert.That(await budget.ReadAsync(new Call(), 100_000, _ => new ValueTask<int>(1)), Is.EqualTo(1));
        quorum.SetResult(2);
        Assert.That(await Task.WhenAll(writes), Is.All.EqualTo(2));
    }

    /// <summary>
    /// What a response held is garbage when it has left, and the collector would let it wait until as much has come
    /// together as the largest response was.
    /// </summary>
    [Test]
    public async Task Memory_of_answers_is_collected_when_so_many_have_left_that_they_held_half_of_the_room()
    {
        int collections = 0;
        ResponseBudget budget = new(100, Timeout, () => collections++);
        foreach ((int bytes, int expected) in ((int, int)[])[(10, 0), (10, 0), (10, 1), (10, 1), (200, 2)])
        {
            Call call = new();
            int before = collections;
            await budget.ReadAsync(call, bytes, _ => new ValueTask<int>(1));
            Assert.That(collections, Is.EqualTo(before), "it is on its way");
            await call.LeaveAsync();
            Assert.That((collections, budget.Taken), Is.EqualTo((expected, 0)));
        }
    }

    private static ByteString Key(int i) => ByteString.CopyFromUtf8($"big/{i:D4}");

    private static async Task<TestNode> FilledAsync(
        long budget,
        TimeSpan? timeout = null,
        TimeSpan? responseTimeout = null
    )
    {
        TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = new ApiLimits
                {
                    ResponseMemoryBytes = budget,
                    QueueTimeout = timeout ?? Timeout,
                    ResponseTimeout = responseTimeout ?? TimeSpan.FromMinutes(1),
                },
            }
        );
        for (int i = 0; i < Keys; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = Key(i), Value = ByteString.CopyFrom(new byte[ValueBytes]) });
        }

        await node.Kv.PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("small"), Value = ByteString.CopyFromUtf8("1") }
        );
        return node;
    }

    private static HttpRequestMessage Grpc(IMessage request)
    {
        byte[] frame = [0, 0, 0, 0, 0, .. request.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        HttpRequestMessage message = new(HttpMethod.Post, "/etcdserverpb.KV/Range")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(frame),
        };
        message.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        message.Headers.TE.ParseAdd("trailers");
        return message;
    }

    private static HttpRequestMessage Json(RangeRequest request) =>
        new(HttpMethod.Post, "/v3/kv/range")
        {
            Content = new StringContent(
                $$"""{"key":"{{request.Key.ToBase64()}}","range_end":"{{request.RangeEnd.ToBase64()}}"}"""
            ),
        };

    private sealed class Call : ServerCallContext
    {
        private readonly Response response = new();

        public Call(string connection = "")
        {
            Microsoft.AspNetCore.Http.DefaultHttpContext context = new();
            context.Connection.Id = connection;
            context.Features.Set<IHttpResponseFeature>(response);
            UserState["__HttpContext"] = context;
        }

        public Task LeaveAsync() => response.Completed();

        protected override string MethodCore => "";

        protected override string HostCore => "";

        protected override string PeerCore => "";

        protected override DateTime DeadlineCore => DateTime.MaxValue;

        protected override Metadata RequestHeadersCore { get; } = [];

        protected override CancellationToken CancellationTokenCore => default;

        protected override Metadata ResponseTrailersCore { get; } = [];

        protected override Status StatusCore { get; set; }

        protected override WriteOptions? WriteOptionsCore { get; set; }

        protected override AuthContext AuthContextCore => new(null, []);

        protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
            throw new NotSupportedException();

        protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
    }

    private sealed class Response : HttpResponseFeature
    {
        public Func<Task> Completed { get; private set; } = () => Task.CompletedTask;

        public override void OnCompleted(Func<object, Task> callback, object state) =>
            Completed = () => callback(state);
    }
}
