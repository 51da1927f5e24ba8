using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Authentication.BearerToken;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>Goal: the API in an application stops with its host, can be protected, serves each store, and names mistakes.</summary>
[TestFixture]
internal sealed class MapLoomTests
{
    private const string OpenWarning = "Any program that reaches";
    private const string EveryAddress = "Kestrel:Endpoints:Loom:Url=http://0.0.0.0:{port}";
    private const string Trusted = "Loom:TrustedNetwork=true";

    private static readonly Wire.WatchRequest WatchKey = new()
    {
        CreateRequest = new Wire.WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") },
    };

    [Test]
    public async Task A_host_that_begins_to_stop_is_not_ready_and_ends_its_watches()
    {
        await using WebMember member = await StartAsync(new WebMember());
        Wire.Watch.WatchClient watches = new(member.Channel(member.Client));
        using AsyncDuplexStreamingCall<Wire.WatchRequest, Wire.WatchResponse> watch = watches.Watch();
        await watch.RequestStream.WriteAsync(WatchKey);
        Assert.That(await watch.ResponseStream.MoveNext(), Is.True);
        string[] probes = [member.Web + "/readyz", member.Web + "/lb/write", member.Client + "/readyz"];
        foreach (string probe in probes)
        {
            await Wait.UntilAsync(() => member.AskAsync(probe), response => response.Status == HttpStatusCode.OK);
        }

        member.App.Lifetime.StopApplication();

        RpcException? end = await Assert.ThrowsAsync<RpcException>(() =>
            watch.ResponseStream.MoveNext().WaitAsync(WebMember.Timeout)
        );
        Assert.That(end!.StatusCode, Is.EqualTo(StatusCode.Unavailable));
        foreach (string probe in probes)
        {
            Assert.That((await member.AskAsync(probe)).Status, Is.EqualTo(HttpStatusCode.ServiceUnavailable), probe);
        }

        Assert.That((await member.AskAsync(member.Web + "/livez")).Status, Is.EqualTo(HttpStatusCode.OK));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_client_that_never_finishes_does_not_hold_the_host()
    {
        await using WebMember member = await StartAsync(new WebMember());
        using RawHttp2 client = await RawHttp2.ConnectAsync(member.ClientAddress);

        // This stream ends only with its client. The response behind it shows that the server has taken it.
        await client.OpenCallAsync("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
        Assert.That(
            await client.EndOfAsync(await client.CallAsync("/grpc.health.v1.Health/Check", [])),
            Is.EqualTo("done")
        );

        await member.App.StopAsync().WaitAsync(WebMember.Timeout);
    }

    [Test]
    public async Task Conventions_hold_for_grpc_and_json()
    {
        await using WebMember member = new(EveryAddress, Trusted);
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member
            .Builder.Services.AddAuthorization()
            .AddAuthentication(BearerTokenDefaults.AuthenticationScheme)
            .AddBearerToken();
        member.App.MapLoom().RequireAuthorization(policy => policy.RequireRole("operator"));
        await member.App.StartAsync();

        Wire.KV.KVClient kv = new(member.Channel(member.Client));
        RpcException? refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await kv.RangeAsync(new Wire.RangeRequest())
        );
        Assert.That(refused!.StatusCode, Is.EqualTo(StatusCode.Unauthenticated));
        Assert.That(
            (await member.AskAsync(member.Client + "/v3/kv/range", "{}")).Status,
            Is.EqualTo(HttpStatusCode.Unauthorized)
        );
        Assert.That(await WarningsAsync(member), Has.None.Contains(OpenWarning));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_short_circuit_passes_a_redirection_to_https()
    {
        await using WebMember member = new("HTTPS_PORT=443");
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.UseHttpsRedirection();
        member.App.MapLoom().ShortCircuit();
        await member.App.StartAsync();

        await member.LoomAsync("put", "k", "1");
    }

    [Test]
    public async Task The_users_of_the_store_protect_the_api_and_end_the_warning()
    {
        await using WebMember member = new(EveryAddress, Trusted, "Loom:PasswordCost=4");
        LoomOptions before = new() { DataDirectory = Path.Combine(member.Folder, "data"), PasswordCost = 4 };
        await using (LoomStore store = await LoomStore.OpenAsync(before))
        {
            await store.Auth.AddUserAsync("root", "secret");
            await store.Auth.GrantRoleAsync("root", "root");
            await store.Auth.EnableAsync();
        }

        await StartAsync(member);

        await member.LoomAsync("put", "k", "1", "--user", "root:secret");
        CommandRun stranger = await CommandRun.OfAsync("put", "k", "2", "--endpoints", member.Client);
        Assert.That(stranger.Code, Is.Not.Zero);
        Assert.That(member.Store.Get("k"u8.ToArray())?.Value.ToArray(), Is.EqualTo("1"u8.ToArray()));
        Assert.That(await WarningsAsync(member), Has.None.Contains(OpenWarning));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_endpoint_takes_tls_from_the_settings_of_kestrel()
    {
        using CertificateFolder files = new();
        await using WebMember member = await StartAsync(
            new WebMember(
                "Kestrel:Endpoints:Loom:Url=https://127.0.0.1:{port}",
                $"Kestrel:Endpoints:Loom:Certificate:Path={files["server.crt"]}",
                $"Kestrel:Endpoints:Loom:Certificate:KeyPath={files["server.key"]}"
            )
        );
        string url = $"https://{member.ClientAddress}";
        CommandRun run = await CommandRun.OfAsync(
            "member",
            "list",
            "-o",
            "json",
            "--endpoints",
            url,
            "--cacert",
            files["ca.crt"],
            "--timeout",
            "60s"
        );
        Assert.That(run.Output, Does.Contain(url), run.Error);
    }

    [Test]
    public async Task Each_store_has_its_own_endpoint()
    {
        string other = $"http://127.0.0.1:{FreePorts.Take()}";
        await using WebMember member = new($"Kestrel:Endpoints:Orders:Url={other}");
        WebApplicationBuilder builder = member.Builder;
        builder.Configuration["Orders:DataDirectory"] = Path.Combine(member.Folder, "orders");
        member.AddLoom().AddClientEndpoint().AddEtcdApi();

        // sample: named
        builder
            .Services.AddKeyedLoom("orders", builder.Configuration.GetSection("Orders"))
            .AddClientEndpoint("Orders");
        WebApplication app = builder.Build();
        app.MapLoom("orders"); // on the endpoint "Orders"
        app.MapGroup("/orders").MapLoomProbes("orders"); // /orders/readyz
        // end
        (member.App = app).MapLoom();
        await app.StartAsync();

        await member.LoomAsync("put", "first", "1");
        await CommandRun.OfAsync("put", "second", "2", "--endpoints", other, "--timeout", "60s");
        ILoomReplica orders = app.Services.GetRequiredKeyedService<ILoomReplica>("orders");
        Assert.That(Keys(member.Store), Is.EqualTo((true, false)));
        Assert.That(Keys(orders), Is.EqualTo((false, true)));
        Assert.That((await member.AskAsync(member.Web + "/orders/livez")).Status, Is.EqualTo(HttpStatusCode.OK));

        static (bool, bool) Keys(ILoomReplica store) =>
            (store.Get("first"u8.ToArray()) is not null, store.Get("second"u8.ToArray()) is not null);
    }

    [Test]
    public async Task Mistakes_are_told_with_what_to_do()
    {
        await using WebMember bare = new();
        bare.AddLoom();
        Refuses(() => bare.App.MapLoom(), "AddLoom(…).AddClientEndpoint()");
        Refuses(() => bare.App.MapLoom("/loom"), "leave it out, as in app.MapLoom()");
        Refuses(() => bare.App.MapLoomProbes("orders"), "AddKeyedLoom(\"orders\", …)");

        await using WebMember wrong = new();
        LoomBuilder loom = wrong.AddLoom().AddClientEndpoint("Missing");
        Refuses(() => loom.AddClientEndpoint(), "once for each store");
        Refuses(() => loom.Services.AddKeyedLoom("orders").AddClientEndpoint("missing"), "serves another store");
        Refuses(() => wrong.App.MapLoom(), "Set Kestrel:Endpoints:Missing:Url");

        static void Refuses(Action mistake, string advice) =>
            Assert.That(Assert.Throws<InvalidOperationException>(() => mistake())!.Message, Does.Contain(advice));
    }

    private static async Task<WebMember> StartAsync(WebMember member)
    {
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.MapLoom();
        member.App.MapLoomProbes();
        await member.App.StartAsync();
        return member;
    }

    /// <summary>The log, once the member has decided whether it warns.</summary>
    private static async Task<string[]> WarningsAsync(WebMember member)
    {
        BackgroundService service = member
            .App.Services.GetServices<IHostedService>()
            .OfType<Loom.AspNetCore.Mapping.EndpointService>()
            .Single();
        await service.ExecuteTask!.WaitAsync(WebMember.Timeout);
        return member.Log.Lines;
    }
}
