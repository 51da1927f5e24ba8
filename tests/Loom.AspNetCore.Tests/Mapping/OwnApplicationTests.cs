using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Loom.Client.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>
/// Goal: an application and Loom's API do not disturb each other, and the API is on no other port. The application has
/// routes with Loom's names, a route for every path, and gRPC with strict options.
/// </summary>
[TestFixture]
internal sealed class OwnApplicationTests
{
    private const string Put = """{"key":"c3RvbGVu","value":"MQ=="}""";

    private readonly string grpc = $"http://127.0.0.1:{FreePorts.Take()}";
    private readonly TaskCompletionSource<(bool IsHttps, bool HasOwnServices)> afterPut = new();
    private WebMember member = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        member = new WebMember($"Kestrel:Endpoints:Grpc:Url={grpc}", "Kestrel:Endpoints:Grpc:Protocols=Http2");
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.Builder.Services.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = 100;
            options.Interceptors.Add<Refusing>();
        });
        WebApplication app = member.App;
        app.Use(
            async (context, next) =>
            {
                IServiceProvider before = context.RequestServices;
                await next(context);
                if (context.Request.Path == "/etcdserverpb.KV/Put" && context.Request.Headers.ContainsKey("looked-at"))
                {
                    afterPut.SetResult((context.Request.IsHttps, context.RequestServices == before));
                }
            }
        );
        app.Map("/health", context => context.Response.WriteAsync("own health"));
        app.Map("/{**any}", context => context.Response.WriteAsync("own page"));
        app.MapGrpcService<OwnHealth>();
        app.MapLoom();
        app.MapGroup("/loom").MapLoomProbes();
        await app.StartAsync();
        await member.Store.ReadBarrierAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await member.DisposeAsync();

    [TestCase("/health", "own health")]
    [TestCase("/metrics", "own page")]
    [TestCase("/readyz", "own page")]
    [TestCase("/loom/livez", "ok\n")]
    public async Task The_public_port_keeps_its_routes(string path, string text) =>
        Assert.That(await member.AskAsync(member.Web + path), Is.EqualTo((HttpStatusCode.OK, text)));

    [Test]
    public async Task On_its_endpoint_Loom_comes_first() =>
        Assert.That((await member.AskAsync(member.Client + "/health")).Text, Does.StartWith("{\"health\":"));

    [Test]
    public async Task No_other_port_serves_the_api_whatever_host_is_named()
    {
        Assert.That(
            (await member.AskAsync(member.Web + "/v3/kv/put", Put, ("Host", member.ClientAddress))).Text,
            Is.EqualTo("own page")
        );
        Wire.KV.KVClient kv = new(member.Channel(grpc));
        RpcException? refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await kv.PutAsync(new Wire.PutRequest { Key = ByteString.CopyFromUtf8("stolen") })
        );
        Assert.That(refused!.StatusCode, Is.EqualTo(StatusCode.Unimplemented));
        Assert.That(member.Store.Get("stolen"u8.ToArray()), Is.Null);
    }

    [Test]
    public async Task A_page_in_a_browser_cannot_write()
    {
        (HttpStatusCode status, _) = await member.AskAsync(
            member.Client + "/v3/kv/put",
            Put,
            ("Origin", "http://a.example")
        );
        Assert.That(status, Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(member.Store.Get("stolen"u8.ToArray()), Is.Null);
    }

    [Test]
    public async Task Each_has_its_own_grpc_options_and_services()
    {
        Wire.PutRequest large = new()
        {
            Key = ByteString.CopyFromUtf8("large"),
            Value = ByteString.CopyFrom(new byte[200_000]),
        };
        await new Wire.KV.KVClient(member.Channel(member.Client)).PutAsync(
            large,
            new Metadata { { "looked-at", "1" } }
        );
        Assert.That(await afterPut.Task.WaitAsync(WebMember.Timeout), Is.EqualTo((false, true)));

        Assert.That(
            (await CheckAsync(member.Client)).Status,
            Is.EqualTo(HealthCheckResponse.Types.ServingStatus.Serving)
        );
        RpcException? own = await Assert.ThrowsAsync<RpcException>(() => CheckAsync(grpc));
        Assert.That(own!.Status.Detail, Is.EqualTo("own interceptor"));
    }

    [Test]
    public async Task A_request_is_measured_before_it_is_parsed()
    {
        Wire.MemberAddRequest many = new();
        many.PeerURLs.AddRange(Enumerable.Repeat("", 100_000));
        Wire.Cluster.ClusterClient cluster = new(member.Channel(member.Client));
        RpcException? refused = await Assert.ThrowsAsync<RpcException>(async () => await cluster.MemberAddAsync(many));
        Assert.That(refused!.Status.Detail, Does.EndWith(" fields)"));
    }

    private async Task<HealthCheckResponse> CheckAsync(string url) =>
        await new Loom.Client.Protos.Health.HealthClient(member.Channel(url)).CheckAsync(new HealthCheckRequest());

    private sealed class OwnHealth : Loom.Client.Protos.Health.HealthBase;

    private sealed class Refusing : Interceptor
    {
        public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
            TRequest request,
            ServerCallContext context,
            UnaryServerMethod<TRequest, TResponse> continuation
        ) => throw new RpcException(new Status(StatusCode.Aborted, "own interceptor"));
    }
}
