using System.Net;
using System.Net.Http.Headers;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: a read that is sent as a plain POST behaves as one of gRPC, and moves to gRPC if its connection fails.</summary>
internal sealed class PostTests
{
    private readonly string name = Guid.NewGuid().ToString("N");

    private static TestServer Server => SharedServers.Follower;

    [Test]
    public async Task Reads_and_renewals_are_posted_with_their_results_errors_and_position()
    {
        await using LoomClient client = Server.Connect();
        LeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1))).Id;
        await OpenPostsAsync(client);
        string? position = client.Calls.Shared.Servers.History.Position;
        byte[] large = [.. Enumerable.Range(0, 1_200_000).Select(i => (byte)i)];
        Revision written = await Server.Store.PutAsync(Bytes(name), large);
        (int calls, int posts) = (Server.Calls, Server.Posts);

        KeyValue? pair = await client.GetAsync(name);
        await RefusedAsync(LoomErrorCode.FutureRevision, async () =>
            await client.RangeAsync(
                new RangeQuery(KeyRange.Single(name)) { Revision = new(written.Number + 1_000_000) }
            )
        );
        LeaseRenewal renewal = await client.Leases.KeepAliveAsync(lease);

        Assert.That(pair!.Value.Span.SequenceEqual(large));
        Assert.That(renewal.TimeToLive, Is.EqualTo(TimeSpan.FromHours(1)));
        Assert.That(client.Calls.Shared.Servers.History.Position, Is.Not.EqualTo(position));
        Assert.That((Server.Calls - calls, Server.Posts - posts), Is.EqualTo((3, 3)));
    }

    [Test]
    public async Task A_write_and_a_range_without_a_limit_are_not_posted()
    {
        await using LoomClient client = Server.Connect();
        await OpenPostsAsync(client);
        int posts = Server.Posts;

        await client.PutAsync(name, "1");
        await client.RangeAsync(KeyRange.Prefix(name));

        Assert.That(Server.Posts, Is.EqualTo(posts));
    }

    [Test]
    public async Task A_cancelled_read_closes_its_connection_and_the_next_read_gets_its_own_response()
    {
        await using LoomClient client = Server.Connect();
        await client.PutAsync(name, "1");
        await OpenPostsAsync(client);
        using CancellationTokenSource cancel = new();
        TaskCompletionSource held = new();
        int posts = Server.Posts;
        Server.Gate = held.Task;
        try
        {
            Task read = client.GetAsync(name + "/other", cancel.Token).AsTask();
            await Wait.UntilAsync(() => Server.Posts > posts, () => "no POST has arrived");
            await cancel.CancelAsync();
            await Assert.ThatAsync(() => read, Throws.InstanceOf<OperationCanceledException>());
        }
        finally
        {
            held.SetResult();
        }

        Assert.That(Text((await client.GetAsync(name))!.Value), Is.EqualTo("1"));
    }

    [Test]
    public async Task A_posted_read_has_the_rights_of_its_token()
    {
        await using TestServer server = await new TestServer().StartAsync();
        await using LoomClient root = server.Connect(options => (options.User, options.Password) = ("root", "pw"));
        await root.Auth.AddUserAsync("root", "pw");
        await root.Auth.GrantRoleAsync("root", "root");
        await root.Auth.EnableAsync();
        await OpenPostsAsync(root);
        int posts = server.Posts;

        await root.GetAsync(name);
        await RefusedAsync(LoomErrorCode.InvalidToken, async () =>
            await root.As(LoomIdentity.FromToken("wrong")).GetAsync(name)
        );

        Assert.That(server.Posts - posts, Is.EqualTo(2));
    }

    [Test]
    public async Task A_node_takes_posts_over_TLS_as_the_user_of_the_certificate_and_stops_with_their_connections_open()
    {
        using CertificateFolder folder = new();
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        await using LoomClient client = new(
            new LoomClientOptions
            {
                Endpoints = [node.Endpoint],
                RequestTimeout = Wait.Timeout,
                Tls = new TlsOptions
                {
                    TrustedCaFile = folder["ca.crt"],
                    CertificateFile = folder["client.crt"],
                    KeyFile = folder["client.key"],
                },
            }
        );
        await node.Store.PutAsync(name, "1");
        await node.Store.Auth.AddUserAsync("root", "pw");
        await node.Store.Auth.GrantRoleAsync("root", "root");
        await node.Store.Auth.AddUserAsync("client", null);
        await node.Store.Auth.GrantRoleAsync("client", "root");
        await node.Store.Auth.EnableAsync();

        await OpenPostsAsync(client);

        Assert.That(Text((await client.GetAsync(name))!.Value), Is.EqualTo("1"));
        Assert.That(PostsOf(client).Count.Idle, Is.Positive);
        await node.StopPortAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_read_moves_to_gRPC_if_the_network_drops_only_its_connection()
    {
        using Relay relay = new(Server.Endpoint);
        await using LoomClient client = Server.Connect(options => options.Endpoints = [relay.Endpoint]);
        await client.PutAsync(name, "1");
        await OpenPostsAsync(client);
        relay.MuteBehind(Bytes("POST " + PostFormat.Read));

        Assert.That(Text((await client.GetAsync(name))!.Value), Is.EqualTo("1"));
        Assert.That(relay.HasMuted);
    }

    [TestCase(true)]
    [TestCase(false)]
    [Category(Tier.Slow)]
    public async Task A_posted_read_goes_on_at_another_server_if_its_own_freezes_or_dies(bool freezes)
    {
        using Relay first = new(SharedServers.Voters[0].Endpoint);
        using Relay second = new(SharedServers.Voters[1].Endpoint);
        await using LoomClient client = Server.Connect(options =>
            options.Endpoints = [first.Endpoint, second.Endpoint]
        );
        await client.PutAsync(name, "1");
        await OpenPostsAsync(client);
        Relay used = client.Calls.Shared.Servers.Server!.Address.ToString() == first.Endpoint ? first : second;

        if (freezes)
        {
            used.Freeze();
        }
        else
        {
            used.Dispose();
        }

        Assert.That(Text((await client.GetAsync(name))!.Value), Is.EqualTo("1"));
    }

    /// <summary>A load balancer may pass a further connection to another server, whose health the pings do not tell.</summary>
    [Test]
    public async Task A_connection_that_reaches_another_server_is_closed_and_the_next_one_waits()
    {
        using Pool pool = new(SharedServers.Voters[0]);
        ulong other = await OfferOfAsync(SharedServers.Voters[1]);

        pool.TickWithDemand(other);
        await Wait.UntilAsync(() => pool.Posts.Count == (0, 0), () => "the connection stays open");

        Assert.That(Enumerable.Range(0, 10).Select(_ => pool.TickWithDemand(other)).ToArray(), Is.All.EqualTo(1));
        Assert.That(pool.TickWithDemand(other), Is.EqualTo(2));
    }

    [Test]
    public async Task A_client_keeps_at_most_four_connections_and_none_that_the_server_does_not_offer()
    {
        using Pool pool = new(Server);
        ulong offer = await OfferOfAsync(Server);
        Assert.That(pool.TickWithDemand(offer: 0), Is.Zero);

        for (int i = 0; i < 2 * PostPool.MaxConnections; i++)
        {
            pool.TickWithDemand(offer);
        }

        Assert.That(pool.TickWithDemand(offer), Is.EqualTo(PostPool.MaxConnections));
    }

    [Test]
    public async Task A_connection_closes_when_it_is_idle_or_the_server_is_short_of_connections([Values] bool isOffered)
    {
        using Pool pool = new(Server);
        ulong offer = await OfferOfAsync(Server);
        pool.TickWithDemand(offer);
        await Wait.UntilAsync(() => pool.Posts.Count.Idle == 1, () => "no connection is ready");

        for (int tick = 0; tick < (isOffered ? 101 : 1); tick++)
        {
            pool.Posts.Tick(isOffered ? offer : 0);
        }

        Assert.That(pool.Posts.Count.Idle, Is.Zero);
    }

    [Test]
    public async Task An_application_that_limits_its_connections_offers_no_posts()
    {
        await using WebMember member = new();
        member.AddLoom().AddClientEndpoint();
        member.Builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MaxConcurrentConnections = 100);
        member.App.MapLoom();
        await member.App.StartAsync();
        await member.Store.PutAsync(name, "1");

        HelloResponse hello = await new Data.DataClient(member.Channel(member.Client)).HelloAsync(new());

        Assert.That(hello.PostOffer, Is.Zero);
    }

    [Test]
    public async Task A_server_refuses_what_no_client_posts([Values] bool isNode)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Cors = ["*"] });
        string url = "http://" + (isNode ? node.Endpoint : Server.Endpoint);
        byte[] put = new WriteRequest
        {
            Write = OperationRequests.Write(new PutOperation(Bytes(name), Bytes("1"))),
        }.ToByteArray();
        using HttpClient http = new();

        Assert.That(await PostAsync(PostFormat.Read, []), Is.EqualTo(HttpStatusCode.OK));
        Assert.That(await PostAsync(PostFormat.Read, [], "http://example.test"), Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await PostAsync(PostFormat.Read, [0xff]), Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(
            await PostAsync(PostFormat.Read, new byte[PostFormat.MaxBytes + 1]),
            Is.EqualTo(HttpStatusCode.RequestEntityTooLarge)
        );
        Assert.That(await PostAsync("/loom.v1.Data/Write", put), Is.EqualTo(HttpStatusCode.UnsupportedMediaType));

        async Task<HttpStatusCode> PostAsync(string path, byte[] body, string? origin = null)
        {
            using HttpRequestMessage request = new(HttpMethod.Post, url + path)
            {
                Content = new ByteArrayContent(body),
            };
            request.Content.Headers.ContentType = new MediaTypeHeaderValue(PostFormat.ContentType);
            if (origin is not null)
            {
                request.Headers.Add("Origin", origin);
            }

            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Test]
    public async Task A_request_that_arrives_in_parts_is_served()
    {
        using PostConnection connection = ConnectionTo(Server);
        Operation[] gets =
        [
            .. Enumerable.Range(0, 200).Select(i => new RangeOperation(KeyRange.Single($"{name}/{i}"))),
        ];
        ReadRequest read = OperationRequests.Read(new NestedOperation(new([], gets, [])));

        IMessage? response = await connection.SendAsync(PostMethod.Of(read, read.CalculateSize())!, read, [], null);

        Assert.That(((ReadResponse)response!).Txn.Results, Has.Count.EqualTo(200));
    }

    [Test]
    public async Task A_token_with_a_line_break_is_not_posted()
    {
        using PostConnection connection = ConnectionTo(Server);
        Metadata headers = new() { { "token", "a\r\nloom-cluster: 1" } };

        Assert.That(await connection.SendAsync(PostMethod.Hello, new HelloRequest(), headers, null), Is.Null);
    }

    private static PostPool PostsOf(LoomClient client) => client.Calls.Shared.Servers.Server!.Posts;

    private static PostConnection ConnectionTo(TestServer server) =>
        new(new($"http://{server.Endpoint}"), IPEndPoint.Parse(server.Endpoint), new(), () => { });

    /// <summary>Reads until the client has a connection for POSTs.</summary>
    private static async Task OpenPostsAsync(LoomClient client)
    {
        using CancellationTokenSource limit = new(Wait.Timeout);
        do
        {
            await client.GetAsync("warm-up", limit.Token);
        } while (PostsOf(client).Count.Idle == 0);
    }

    private static async Task<ulong> OfferOfAsync(TestServer server)
    {
        using PostConnection connection = ConnectionTo(server);
        return ((HelloResponse)(await connection.SendAsync(PostMethod.Hello, new HelloRequest(), [], null))!).PostOffer;
    }

    /// <summary>A pool whose timer is the test.</summary>
    private sealed class Pool : IDisposable
    {
        private int created;

        public Pool(TestServer server) =>
            Posts = new(() =>
            {
                created++;
                return ConnectionTo(server);
            });

        public PostPool Posts { get; }

        /// <summary>Lets a tick pass in which many calls want a connection, and returns how many were created so far.</summary>
        public int TickWithDemand(ulong offer)
        {
            for (int i = 0; i < 100; i++)
            {
                _ = Posts.TryTake();
            }

            Posts.Tick(offer);
            return created;
        }

        public void Dispose() => Posts.Dispose();
    }
}
