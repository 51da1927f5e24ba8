using System.Net;
using System.Text.Json;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>Goal: <c>loom</c> and etcdctl reach a cluster of three web applications, written as docs/embed/serving.md shows.</summary>
[TestFixture]
internal sealed class EmbeddedClusterTests
{
    private InProcessCluster<WebMember> cluster = null!;
    private WebMember[] members = [];

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = await new SampleKind().StartClusterAsync(new ClusterLayout(["east", "west", "south"]));
        members = [.. cluster.Names.Select(name => cluster[name])];
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Status_finds_all_members_from_one_address()
    {
        await Wait.UntilAsync(
            () => CommandRun.OfAsync("status", "-o", "json", "--endpoints", members[0].Client),
            run => run.Code == 0 && Reached(run.Output) == members.Length
        );
        string list = await members[0].LoomAsync("member", "list", "-o", "json");
        Assert.That(
            members.Select(member => member.Client),
            Has.All.Matches<string>(url => list.Contains(url!, StringComparison.Ordinal)),
            list
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Commands_and_the_application_share_keys_and_jobs()
    {
        await members[0].LoomAsync("put", "colour", "red");
        Assert.That(await members[1].LoomAsync("get", "colour"), Does.Contain("red"));
        KeyValue? seen = await members[2].Store.GetAsync("colour"u8.ToArray(), ReadConsistency.Linearizable);
        Assert.That(seen?.Value.ToArray(), Is.EqualTo("red"u8.ToArray()));

        string job = await new JobQueue(members[2].Store, "mail").EnqueueAsync(
            "hello"u8.ToArray(),
            new() { Kind = "Send" }
        );
        Assert.That(await members[0].LoomAsync("jobs", "list"), Does.Contain(job));

        string file = Path.Combine(members[1].Folder, "backup");
        await members[1].LoomAsync("backup", "save", file);
        Assert.That((await CommandRun.OfAsync("backup", "test", file)).Code, Is.Zero);
    }

    /// <summary>etcdctl 3.4 sends an address with its scheme as the authority, which Kestrel refuses by itself.</summary>
    [Test]
    public void Etcdctl_writes_reads_and_asks_all_members()
    {
        Assert.That(Ctl(members[0].Client, "put", "size", "7"), Is.EqualTo("OK\n"));
        Assert.That(Ctl(members[1].ClientAddress, "get", "size"), Is.EqualTo("size\n7\n"));
        string status = Ctl(members[2].Client, "endpoint", "status", "--cluster");
        Assert.That(
            members.Select(member => member.Client),
            Has.All.Matches<string>(url => status.Contains(url!, StringComparison.Ordinal)),
            status
        );
    }

    [Test]
    public async Task Json_and_metrics_share_the_port_with_grpc()
    {
        WebMember member = members[1];
        await member.AskAsync(member.Client + "/v3/kv/put", """{"key":"ag==","value":"Mg=="}""");
        Assert.That(
            (await member.AskAsync(member.Client + "/v3/kv/range", """{"key":"ag=="}""")).Text,
            Does.Contain("\"value\":\"Mg==\"")
        );
        Assert.That(
            (await member.AskAsync(member.Client + "/metrics")).Text,
            Does.Contain("etcd_server_has_leader").And.Contain("grpc_method=\"Put\"").And.Contain("\nloom_")
        );
    }

    [Test]
    public async Task Only_the_member_on_every_address_warns()
    {
        await Wait.UntilAsync(() => Task.FromResult(Warns(members[2])), warns => warns);
        Assert.That(members.Select(Warns), Is.EqualTo(new[] { false, false, true }));
        Assert.That(members.SelectMany(member => member.Log.Lines), Has.None.Contains("HTTP/2"));

        static bool Warns(WebMember member) =>
            member.Log.Lines.Any(line =>
                line.StartsWith("Warning: Any program that reaches", StringComparison.Ordinal)
            );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_same_application_with_seeds_is_an_observer_and_serves_the_same()
    {
        await members[0].LoomAsync("put", "before", "1");
        await using WebMember observer = new(
            $"Loom:Seeds={members[0].Store.Cluster.Members[0].PeerUrls[0]}",
            "Loom:ElectionTimeout=5s"
        );
        await (observer.App = Sample(observer.Builder)).StartAsync();
        await Wait.UntilAsync(
            () => observer.AskAsync(observer.Web + "/readyz"),
            response => response.Status == HttpStatusCode.OK
        );
        Assert.That(observer.Store.Get("before"u8.ToArray()), Is.Not.Null, "ready means caught up");

        HealthCheckService checks = observer.App.Services.GetRequiredService<HealthCheckService>();
        HealthReport health = await Wait.UntilAsync(
            () => checks.CheckHealthAsync(),
            report => report.Status == HealthStatus.Healthy
        );
        Assert.That(health.Entries["loom-ready"].Data["role"], Is.EqualTo("observer"));
        Assert.That(Ctl(observer.Client, "put", "through", "2"), Is.EqualTo("OK\n"));
        Assert.That(
            (await observer.AskAsync(observer.Web + "/lb/leader")).Status,
            Is.EqualTo(HttpStatusCode.ServiceUnavailable)
        );
        await Wait.UntilAsync(
            () => observer.AskAsync(observer.Client + "/metrics"),
            response => response.Text.Contains("\nloom_raft_applied_index ", StringComparison.Ordinal)
        );

        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
            await observer.Store.Cluster.TransferLeadershipAsync()
        );
        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.NotLeader));
        Assert.That(refusal.Message, Does.Contain("observer").And.Contain("transfer leadership").And.Contain("Call "));
    }

    private static WebApplication Sample(WebApplicationBuilder builder)
    {
        // sample: etcd
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddClientEndpoint().AddEtcdApi();
        // end
        WebApplication app = builder.Build();
        app.MapLoom();
        app.MapLoomProbes();
        return app;
    }

    private static string Ctl(string endpoint, params string[] arguments) =>
        Interop.Run("etcdctl", ["--dial-timeout=60s", "--endpoints", endpoint, .. arguments]);

    private static int Reached(string status)
    {
        using JsonDocument json = JsonDocument.Parse(status);
        return json
            .RootElement.GetProperty("members")
            .EnumerateArray()
            .Count(m => m.GetProperty("reachable").GetBoolean());
    }

    /// <summary>Each member is the sample application. It is ready when it also knows the client URLs of all members.</summary>
    private sealed class SampleKind : MemberKind<WebMember>
    {
        public override async Task<WebMember> StartAsync(ClusterLayout layout, string name)
        {
            WebMember member = new([
                .. layout.SettingsOf(name),
                // A busy machine must not cause an election under a write.
                "Loom:ElectionTimeout=5s",
                "Loom:TrustedNetwork=true",
                // The last one listens on every address, which is none to advertise.
                $"Kestrel:Endpoints:Loom:Url=http://{(name == "south" ? "0.0.0.0" : "127.0.0.1")}:{{port}}",
            ]);
            member.App = Sample(member.Builder);
            await member.App.StartAsync();
            return member;
        }

        public override Task WaitUntilReadyAsync(WebMember member) =>
            Wait.UntilAsync(
                () => member.AskAsync(member.Web + "/readyz"),
                response =>
                    response.Status == HttpStatusCode.OK
                    && member.Store.Status.Configuration.Members.All(known => known.ClientUrls.Count > 0)
            );

        public override ValueTask StopAsync(WebMember member) => member.DisposeAsync();
    }
}
