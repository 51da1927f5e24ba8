using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.TestNodes;
using Loom.TestSupport;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Loom.Etcd.Protos.WatchRequest, Loom.Etcd.Protos.WatchResponse>;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Etcd.Admission;

/// <summary>Goal: what a caller holds is charged to that caller, and takes nothing from another.</summary>
internal sealed class CallGateTests
{
    private const string Put = "/etcdserverpb.KV/Put";
    private const int SmallPool = 1 << 20;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");
    private static readonly Wire.WatchRequest Create = new() { CreateRequest = new() { Key = Key } };

    [TestCase(null, "user name is empty")]
    [TestCase("gone.1", "invalid auth token")]
    [Category(Tier.Slow)]
    public async Task A_large_request_without_a_login_is_refused_before_it_has_arrived(string? token, string error)
    {
        await using TestNode node = await StartAsync(SmallPool);
        using RawHttp2 raw = await RawHttp2.ConnectAsync(node.Endpoint);

        Assert.That(await raw.EndOfAsync(await raw.LeaveUnfinishedAsync(Put, 30_000, token)), Is.EqualTo("done"));

        // etcd's clients log in again after these words.
        Wire.PutRequest put = new() { Key = Key, Value = ByteString.CopyFrom(new byte[30_000]) };
        await Assert.ThatAsync(
            async () => await node.Kv.PutAsync(put, token is null ? [] : [new("token", token)]),
            Throws.TypeOf<RpcException>().With.Message.Contains(error)
        );
    }

    [Test]
    public async Task The_gateway_takes_a_large_request_with_each_header_of_a_token(
        [Values("Authorization", "Grpc-Metadata-Token")] string header
    )
    {
        await using TestNode node = await StartAsync(SmallPool);
        using HttpClient http = new();
        http.DefaultRequestHeaders.Add(header, (await LogInAsync(node, "ann")).GetValue("token"));
        using StringContent body = new($$"""{"key":"aw==","value":"{{new string('A', 40_000)}}"}""");

        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{node.Endpoint}/v3/kv/put"), body);

        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.OK));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_objects_of_a_client_s_operations_are_charged_and_not_only_their_bytes()
    {
        await using TestNode node = await StartAsync(SmallPool);
        await using LoomClient ann = new(
            new LoomClientOptions
            {
                Endpoints = [$"http://{node.Endpoint}"],
                User = "ann",
                Password = "secret",
            }
        );
        Transaction many = new([.. Enumerable.Repeat(Conditions.Exists("k"), 10_000)], [], []);

        await Assert.ThatAsync(
            () => ann.TransactAsync(many),
            Throws.InstanceOf<LoomException>().With.Message.Contains("its whole share")
        );
    }

    [Test]
    public async Task Old_calls_of_strangers_make_way_for_a_login_from_the_same_address()
    {
        await using TestNode node = await StartAsync(SmallPool);
        using RawHttp2 oldest = await RawHttp2.ConnectAsync(node.Endpoint);
        using RawHttp2 flood = await RawHttp2.ConnectAsync(node.Endpoint);
        int first = await oldest.LeaveUnfinishedAsync(Put, 10);
        await oldest.SettleAsync();
        for (int i = 0; i < 40; i++)
        {
            await flood.LeaveUnfinishedAsync(Put, 10);
            await flood.SettleAsync();
        }

        Assert.That(await oldest.EndOfAsync(first), Does.StartWith("reset"));
        await node.Kv.PutAsync(new() { Key = Key }, await LogInAsync(node, "ann"));
    }

    [Test]
    public async Task Streams_use_up_only_the_share_of_their_user_and_give_it_back()
    {
        await using TestNode node = await StartAsync(SmallPool);
        Metadata ann = await LogInAsync(node, "ann");
        Metadata root = await LogInAsync(node, "root");
        using (RawHttp2 raw = await RawHttp2.ConnectAsync(node.Endpoint))
        {
            for (int i = 0; i < 60; i++)
            {
                await raw.OpenCallAsync("/etcdserverpb.Watch/Watch", token: ann.GetValue("token"));
            }

            await raw.SettleAsync();
            await Wait.UntilAsync(
                async () =>
                {
                    // A put may have held the last place when the last stream came.
                    await raw.OpenCallAsync("/etcdserverpb.Watch/Watch", token: ann.GetValue("token"));
                    await raw.SettleAsync();
                    return await PutAsync(node, ann);
                },
                status => status == StatusCode.ResourceExhausted
            );
            Assert.That(await PutAsync(node, root), Is.EqualTo(StatusCode.OK));
        }

        await Wait.UntilAsync(() => PutAsync(node, ann), status => status == StatusCode.OK);
    }

    /// <summary>Without users, all calls of a load balancer's clients are charged to the address of its probes.</summary>
    [Test]
    public async Task Probes_and_metrics_pass_when_the_streams_of_their_address_hold_its_whole_share()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = new ApiLimits { CallMemoryBytes = SmallPool },
            }
        );
        using RawHttp2 raw = await RawHttp2.ConnectAsync(node.Endpoint);
        await Wait.UntilAsync(
            async () =>
            {
                for (int i = 0; i < 8; i++)
                {
                    await raw.OpenCallAsync("/etcdserverpb.Watch/Watch");
                }

                await raw.SettleAsync();
                return await PutAsync(node, []);
            },
            status => status == StatusCode.ResourceExhausted
        );

        using HttpClient http = new();
        foreach (string path in (string[])["livez", "readyz", "health", "lb/write", "lb/read", "metrics", "version"])
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{node.Endpoint}/{path}"));
            Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.OK), path);
        }

        await new Loom.Client.Protos.Health.HealthClient(node.Channel).CheckAsync(new());
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Unfinished_probes_make_way_for_a_new_one()
    {
        const string Check = "/grpc.health.v1.Health/Check";
        await using TestNode node = await StartAsync(32 * SmallPool);
        using RawHttp2 oldest = await RawHttp2.ConnectAsync(node.Endpoint);
        using RawHttp2 flood = await RawHttp2.ConnectAsync(node.Endpoint);
        int first = await oldest.LeaveUnfinishedAsync(Check, 10);
        await oldest.SettleAsync();
        for (int i = 0; i < 600; i++)
        {
            await flood.LeaveUnfinishedAsync(Check, 10);
        }

        Assert.That(await oldest.EndOfAsync(first), Does.StartWith("reset"));
        await new Loom.Client.Protos.Health.HealthClient(node.Channel).CheckAsync(new());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Watches_use_up_only_the_share_of_their_user_and_give_it_back()
    {
        await using TestNode node = await StartAsync(SmallPool / 4);
        Wire.Watch.WatchClient watches = new(node.Channel);
        using WatchCall ann = watches.Watch(await LogInAsync(node, "ann"));
        Wire.WatchResponse last = new();
        for (int i = 0; i < 1000 && !last.Canceled; i++)
        {
            last = await AskAsync(ann, Create);
        }

        Assert.That(last.CancelReason, Is.EqualTo("etcdserver: too many requests"));
        await AskAsync(ann, new() { CancelRequest = new() { WatchId = 1 } });
        Assert.That((await AskAsync(ann, Create)).Canceled, Is.False);
        using WatchCall root = watches.Watch(await LogInAsync(node, "root"));
        Assert.That((await AskAsync(root, Create)).Canceled, Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_stream_that_sends_and_reads_nothing_is_reset_when_its_user_has_no_room()
    {
        await using TestNode node = await StartAsync(SmallPool);
        using WatchCall stream = new Wire.Watch.WatchClient(node.Channel).Watch(await LogInAsync(node, "ann"));
        Wire.WatchRequest refused = new()
        {
            CreateRequest = new() { Key = Key, StartRevision = -1 },
        };
        async Task SendAsync()
        {
            while (true)
            {
                await stream.RequestStream.WriteAsync(refused);
            }
        }

        await Assert.ThatAsync(
            () => SendAsync().WaitAsync(Wait.Timeout),
            Throws.Exception.Not.TypeOf<TimeoutException>()
        );
        Assert.That(await PutAsync(node, await LogInAsync(node, "root")), Is.EqualTo(StatusCode.OK));
    }

    /// <summary>The larger pool is that of a heap of 768 MiB.</summary>
    [TestCase(10_000, 32, Category = Tier.Slow)]
    [TestCase(150_000, 192, Category = Tier.Full)]
    public async Task A_burst_of_requests_on_a_stream_gets_all_its_responses_in_order(int watches, int poolMiB)
    {
        const int Burst = 10_000;
        await using TestNode node = await StartAsync(poolMiB << 20);
        using WatchCall stream = new Wire.Watch.WatchClient(node.Channel).Watch(await LogInAsync(node, "ann"));
        for (int done = 0; done < watches; done += Burst)
        {
            for (int i = 0; i < Burst; i++)
            {
                await stream.RequestStream.WriteAsync(Create);
            }

            for (int i = 0; i < Burst; i++)
            {
                await stream.ResponseStream.MoveNext().WaitAsync(Wait.Timeout);
                Wire.WatchResponse created = stream.ResponseStream.Current;
                Assert.That((created.WatchId, created.Canceled), Is.EqualTo(((long)done + i, false)));
            }
        }
    }

    [Test]
    public async Task The_longest_name_and_password_fit_into_a_request_without_a_login()
    {
        await using TestNode node = await StartAsync(SmallPool);
        Wire.AuthenticateRequest login = new() { Name = new string('n', 256), Password = new string('p', 72) };
        await node.Store.Auth.AddUserAsync(login.Name, login.Password);

        Assert.That((await new Wire.Auth.AuthClient(node.Channel).AuthenticateAsync(login)).Token, Is.Not.Empty);
    }

    [Test]
    public async Task Observers_of_an_election_are_charged_for_the_value_of_its_leader()
    {
        await using TestNode node = await StartAsync(SmallPool);
        await node.Store.PutAsync("k/1"u8.ToArray(), new byte[200_000]);
        Wire.Election.ElectionClient elections = new(node.Channel);
        Metadata ann = await LogInAsync(node, "ann");
        using AsyncServerStreamingCall<Wire.LeaderResponse> first = elections.Observe(new() { Name = Key }, ann);
        Assert.That(await first.ResponseStream.MoveNext());

        using AsyncServerStreamingCall<Wire.LeaderResponse> second = elections.Observe(new() { Name = Key }, ann);

        await Assert.ThatAsync(
            () => second.ResponseStream.MoveNext(),
            Throws.TypeOf<RpcException>().With.Message.Contains("too many requests")
        );
    }

    /// <summary>The pool is that of a heap of 768 MiB, and the event is twice the user's share for events.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task One_user_gets_an_event_on_five_thousand_streams()
    {
        await using TestNode node = await StartAsync(192 << 20);
        Metadata ann = await LogInAsync(node, "ann");
        Wire.Watch.WatchClient watches = new(node.Channel);
        WatchCall[] streams = [.. Enumerable.Range(0, 5000).Select(_ => watches.Watch(ann))];
        await Task.WhenAll(streams.Select(stream => AskAsync(stream, Create)));

        await node.Kv.PutAsync(new() { Key = Key, Value = ByteString.CopyFrom(new byte[10_000]) }, ann);

        await Task.WhenAll(streams.Select(stream => stream.ResponseStream.MoveNext())).WaitAsync(Wait.Timeout);
        Assert.That(streams.Select(stream => stream.ResponseStream.Current.Events.Count), Is.All.EqualTo(1));
        Array.ForEach(streams, stream => stream.Dispose());
    }

    [Test]
    public async Task Unread_events_hold_up_only_the_watches_of_their_share_and_none_is_lost()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        Loom.Store.Watch.WatchShare share = new(1000);
        LoomWatchStream[] deaf = [.. Enumerable.Range(0, 8).Select(_ => store.OpenWatches(share))];
        await using LoomWatchStream own = store.OpenWatches(share);
        await using LoomWatchStream other = store.OpenWatches(new(1000));
        await store.PutAsync(Key.Memory, new byte[2000]);
        foreach (LoomWatchStream stream in (LoomWatchStream[])[.. deaf, own, other])
        {
            stream.Add(0, new WatchQuery(KeyRange.All) { From = new Revision(1) });
        }

        await Task.WhenAll(deaf.Select(stream => stream.WaitToReadAsync().AsTask())).WaitAsync(Wait.Timeout);
        Task<bool> waiting = own.WaitToReadAsync().AsTask();
        await other.WaitToReadAsync();
        Assert.That(waiting.IsCompleted, Is.False);

        await deaf[0].DisposeAsync();
        await waiting.WaitAsync(Wait.Timeout);
        Assert.That(own.TryRead(out WatchMessage? message));
        Assert.That(message!.Batch!.Events.Single().KeyValue.Value.Length, Is.EqualTo(2000));
    }

    private static async Task<TestNode> StartAsync(long callMemory)
    {
        TestNode node = await TestNode.StartAsync(
            settings => settings with { Limits = new ApiLimits { CallMemoryBytes = callMemory } },
            new LoomOptions { PasswordCost = 4 }
        );
        foreach (string user in (string[])["root", "ann"])
        {
            await node.Store.Auth.AddUserAsync(user, "secret");
            await node.Store.Auth.GrantRoleAsync(user, "root");
        }

        await node.Store.Auth.EnableAsync();
        return node;
    }

    private static async Task<Metadata> LogInAsync(TestNode node, string user)
    {
        Wire.Auth.AuthClient auth = new(node.Channel);
        return [new("token", (await auth.AuthenticateAsync(new() { Name = user, Password = "secret" })).Token)];
    }

    private static async Task<StatusCode> PutAsync(TestNode node, Metadata user)
    {
        try
        {
            await node.Kv.PutAsync(new() { Key = Key }, user);
            return StatusCode.OK;
        }
        catch (RpcException refused)
        {
            return refused.StatusCode;
        }
    }

    private static async Task<Wire.WatchResponse> AskAsync(WatchCall stream, Wire.WatchRequest request)
    {
        await stream.RequestStream.WriteAsync(request);
        await stream.ResponseStream.MoveNext().WaitAsync(Wait.Timeout);
        return stream.ResponseStream.Current;
    }
}
