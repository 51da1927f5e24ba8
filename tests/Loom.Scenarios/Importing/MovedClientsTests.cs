using System.Globalization;
using System.Text.Json.Nodes;
using Loom.Scenarios.Kubernetes;
using Loom.Scenarios.Patroni;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Importing;

/// <summary>
/// Goal: programs that run on etcd are moved under load, without a restart. Method: they know only HAProxy, whose
/// health checks follow the switch.
/// </summary>
[Category(Tier.Full)]
public sealed class MovedClientsTests
{
    private EtcdProcess etcd = null!;
    private ProcessCluster cluster = null!;
    private WatchedProcess follower = null!;
    private HaproxyProcess balancer = null!;

    [SetUp]
    public async Task StartAsync()
    {
        etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        cluster = await Clusters.ThreeAsync();
        follower = await cluster.FollowAsync(etcd.Endpoint);
        balancer = HaproxyProcess.StartForSwitch(etcd.Endpoint, cluster);
        await Wait.UntilAsync(
            () => cluster.Names.All(name => balancer.Output.Contains($"{name} is DOWN", StringComparison.Ordinal)),
            () => balancer.Output
        );
    }

    [TearDown]
    public void Stop()
    {
        balancer?.Dispose();
        follower?.Dispose();
        cluster?.Dispose();
        etcd?.Dispose();
    }

    [Test]
    public async Task Kubernetes_keeps_its_resource_versions_and_its_watches()
    {
        using KubeApiServer server = await KubeApiServer.StartAsync([balancer.Endpoint]);
        JsonNode first = (await server.CreateAsync(KubeApiServer.ConfigMaps, KubeApiServer.ConfigMap("first"))).Json;
        Task<List<(string, long)>> watched = WatchUntilLastAsync(server, first.ResourceVersion());
        List<(string Name, long Version)> created = [];
        int attempts = 0;
        async Task CreateAsync()
        {
            string name = $"map-{attempts++}";
            if (
                await server.CreateAsync(KubeApiServer.ConfigMaps, KubeApiServer.ConfigMap(name)) is
                { IsSuccess: true } done
            )
            {
                created.Add((name, done.Json.ResourceVersion()));
            }
        }

        await SwitchUnderAsync(CreateAsync, () => created.Count);
        await Wait.UntilAsync(
            () => server.CreateAsync(KubeApiServer.ConfigMaps, KubeApiServer.ConfigMap("last")),
            response => response.IsSuccess
        );
        Assert.That(await watched.WaitAsync(Wait.Timeout), Is.SupersetOf(created).And.Unique, "one watch saw them all");

        // A new API server has no cache: it reads everything from Loom.
        await server.RestartAsync(cluster.Members.Select(member => member.ClientUrl));
        JsonNode[] items = (await server.GetAsync(KubeApiServer.ConfigMaps)).Json.Items();
        Assert.That(items.Select(item => (item.Name(), item.ResourceVersion())), Is.SupersetOf(created));
        Assert.That((await server.UpdateAsync(KubeApiServer.ConfigMaps, first)).IsSuccess, "by its version of before");
    }

    [Test]
    public async Task Patroni_keeps_its_primary_and_its_lease()
    {
        PatroniPair.Require();
        using PatroniPair pair = await PatroniPair.StartAsync(
            [new Uri(balancer.Endpoint).Authority],
            "use_proxies: true"
        );
        PatroniMember primary = pair.Members[0];
        Assert.That(await primary.SqlAsync("create table rows (id int primary key)"), Is.Not.Null);
        Loom.Etcd.Protos.KeyValue held = await LeaderKeyAsync(etcd.Channel);
        int rows = 0;
        async Task InsertAsync() =>
            Assert.That(await primary.SqlAsync($"insert into rows values ({rows++})"), Is.Not.Null, primary.Output);

        await SwitchUnderAsync(InsertAsync, () => rows);

        // Longer than the lease, in rounds of two seconds: so Patroni has renewed it on Loom.
        for (int round = 0; round < 11; round++)
        {
            await primary.RenewedAsync();
            await InsertAsync();
        }

        Assert.That(await LeaderKeyAsync(cluster.Members[0].Channel), Is.EqualTo(held));
        Assert.That(
            await primary.SqlAsync("select count(*) from rows"),
            Is.EqualTo(rows.ToString(CultureInfo.InvariantCulture))
        );
        primary.Kill();
        await pair.UntilAsync(pair.Members[1].IsWritableAsync, "the replica did not take over on Loom");
    }

    private static async Task<Loom.Etcd.Protos.KeyValue> LeaderKeyAsync(Grpc.Net.Client.GrpcChannel store) =>
        (await store.AllAsync()).Kvs.Single(pair => pair.Key.ToStringUtf8() == "/service/demo/leader");

    private static async Task<List<(string, long)>> WatchUntilLastAsync(KubeApiServer server, long version)
    {
        List<(string, long)> seen = [];
        await foreach (JsonNode change in server.WatchAsync(KubeApiServer.ConfigMaps, version))
        {
            seen.Add((change["object"]!.Name(), change["object"]!.ResourceVersion()));
            if (seen[^1].Item1 == "last")
            {
                break;
            }
        }

        return seen;
    }

    /// <summary>Writes before, during and after the switch.</summary>
    private async Task SwitchUnderAsync(Func<Task> write, Func<int> written)
    {
        async Task WriteAsync(Func<bool> isEnough) =>
            await Wait.UntilAsync(async () =>
            {
                await write();
                return isEnough();
            });

        await WriteAsync(() => written() >= 20);
        Task<CommandRun> switching = Task.Run(() => cluster.SwitchAsync(etcd.Endpoint));
        await WriteAsync(() => switching.IsCompleted);
        CommandRun run = await switching;
        Assert.That(run.Code, Is.Zero, run.Error);
        await TestContext.Out.WriteLineAsync(run.Output);
        int before = written();
        await WriteAsync(() => written() >= before + 20);
    }
}
