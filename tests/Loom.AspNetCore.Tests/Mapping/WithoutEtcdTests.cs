using System.Net;
using Grpc.Core;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>
/// Goal: an application that does not call <c>AddEtcdApi</c> serves nothing of etcd, and <c>loom</c> can do all its work
/// there. Method: the application is the sample of docs/embed/serving.md.
/// </summary>
[TestFixture]
internal sealed class WithoutEtcdTests
{
    [Test]
    public async Task Nothing_of_etcd_is_served()
    {
        await using WebMember member = await StartAsync(new WebMember());
        Wire.KV.KVClient keys = new(member.Channel(member.Client));

        RpcException? refusal = await Assert.CatchAsync<RpcException>(async () => await keys.RangeAsync(new()));
        (HttpStatusCode gateway, _) = await member.AskAsync(member.Client + "/v3/kv/range", "{}");
        (HttpStatusCode version, _) = await member.AskAsync(member.Client + "/version");
        (_, string metrics) = await member.AskAsync(member.Client + "/metrics");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refusal!.StatusCode, Is.EqualTo(StatusCode.Unimplemented));
            Assert.That(gateway, Is.EqualTo(HttpStatusCode.NotFound));
            Assert.That(version, Is.EqualTo(HttpStatusCode.NotFound));
            Assert.That(metrics, Does.Contain("\nloom_raft_has_leader 1").And.Not.Contain("etcd_"));
        }
    }

    [Test]
    public async Task Loom_takes_a_backup_and_disarms_an_alarm()
    {
        await using WebMember member = await StartAsync(new WebMember());
        await member.LoomAsync("put", "colour", "red");
        string file = Path.Combine(member.Folder, "backup");
        await member.LoomAsync("backup", "save", file);
        await member.Store.Maintenance.SetAlarmAsync(
            AlarmKind.Corrupt,
            member.Store.Status.Raft.MemberId,
            true,
            CancellationToken.None
        );

        string disarmed = await member.LoomAsync("alarm", "disarm");

        using (Assert.EnterMultipleScope())
        {
            Assert.That((await CommandRun.OfAsync("backup", "test", file)).Code, Is.Zero);
            Assert.That(disarmed, Does.Contain("CORRUPT"));
            Assert.That(member.Store.Status.Alarms, Is.Empty);
        }
    }

    [Test]
    public async Task Loom_manages_users_and_logs_in()
    {
        await using WebMember member = await StartAsync(new WebMember("Loom:PasswordCost=4"));
        await member.Store.Auth.AddUserAsync("root", "a long password");
        await member.LoomAsync("user", "grant", "root", "root");
        await member.LoomAsync("auth", "enable");

        string users = await member.LoomAsync("user", "list", "--user", "root:a long password");
        CommandRun stranger = await CommandRun.OfAsync("user", "list", "--endpoints", member.Client);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(users, Does.Contain("root"));
            Assert.That(stranger.Error, Does.Contain(LoomError.NameOf(LoomErrorCode.AuthenticationRequired)));
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_single_member_can_grow_after_the_advice_for_an_application()
    {
        using ClusterLayout layout = new(["a"]);
        string directory = $"Loom:DataDirectory={layout.DirectoryOf("a")}";
        string[] add = ["member", "add", "b", "--peer-urls", $"http://127.0.0.1:{FreePorts.Take()}"];
        string advice;
        await using (WebMember alone = await StartAsync(new WebMember(directory)))
        {
            advice = (await CommandRun.OfAsync([.. add, "--endpoints", alone.Client])).Error;
        }

        string list = advice.Split("set Loom:InitialCluster to ")[1].Split("HOST:2380")[0];
        await using WebMember reachable = await StartAsync(
            new WebMember(directory, $"Loom:InitialCluster={list}127.0.0.1:{FreePorts.Take()}")
        );

        // A member reports its address through the log, just after its start.
        await Wait.UntilAsync(() => reachable.Store.Cluster.Members[0].PeerUrls.Count > 0);
        await reachable.LoomAsync(add);

        Assert.That(reachable.Store.Cluster.Members, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task Etcds_API_without_a_client_endpoint_is_refused_with_advice_that_works()
    {
        await using WebMember member = new();
        LoomBuilder loom = member.AddLoom();
        Assert.That(
            () => loom.AddEtcdApi(),
            Throws.InvalidOperationException.With.Message.Contains(".AddClientEndpoint().AddEtcdApi()")
        );

        loom.AddClientEndpoint().AddEtcdApi();
        member.App.MapLoom();
        await member.App.StartAsync();

        Assert.That((await member.AskAsync(member.Client + "/version")).Text, Does.Contain("etcdserver"));
    }

    private static async Task<WebMember> StartAsync(WebMember member)
    {
        WebApplicationBuilder builder = member.Builder;

        // sample: serve
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddClientEndpoint();
        WebApplication app = builder.Build();
        app.MapLoom(); // the whole API, only on the endpoint "Loom"
        app.MapLoomProbes(); // /livez, /readyz and /lb/…, on all endpoints
        // end
        await (member.App = app).StartAsync();
        await Wait.UntilAsync(
            () => member.AskAsync(member.Web + "/readyz"),
            response => response.Status == HttpStatusCode.OK
        );
        return member;
    }
}
