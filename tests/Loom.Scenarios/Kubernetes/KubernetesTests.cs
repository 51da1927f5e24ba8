using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Scenarios.Kubernetes.KubeApiServer;

namespace Loom.Scenarios.Kubernetes;

/// <summary>
/// Goal: Kubernetes' control plane runs on Loom unchanged. Method: a real kube-apiserver and kube-controller-manager on six
/// members. In the middle of each test, the leader's datacenter dies. Secrets have no cache in the API server, so their
/// lists and watches are the store's own.
/// </summary>
[Category(Tier.Full)]
public sealed class KubernetesTests
{
    private const string Secrets = "/api/v1/namespaces/default/secrets";
    private static readonly string[] Flags = ["--watch-cache-sizes=secrets#0", "--event-ttl=10s"];

    private ProcessCluster store = null!;
    private KubeApiServer server = null!;

    private IEnumerable<string> Endpoints => store.Members.Select(member => member.ClientUrl);

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        Programs.Require("kube-apiserver");
        store = await Clusters.SixAsync();
        server = await KubeApiServer.StartAsync(Endpoints, Flags);
        server.StartControllers("garbagecollector", "namespace");
    }

    [TearDown]
    public async Task BringBackAsync()
    {
        store.Members.Where(member => !member.ShouldRun).ToList().ForEach(member => store.Start(member));
        await store.WaitUntilServingAsync();
    }

    [OneTimeTearDown]
    public void Stop()
    {
        server?.Dispose();
        store?.Dispose();
    }

    [Test]
    public async Task Custom_resources_keep_their_versions()
    {
        const string Widgets = "/apis/example.org/v1/namespaces/default/widgets";
        JsonNode definition = JsonNode.Parse(
            """
            {"metadata": {"name": "widgets.example.org"},
             "spec": {"group": "example.org", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
                      "versions": [{"name": "v1", "served": true, "storage": true,
                                    "schema": {"openAPIV3Schema": {"type": "object", "properties": {"size": {"type": "integer"}}}}}]}}
            """
        )!;
        await server.EnsureAsync("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition);
        JsonNode first = await server.EnsureAsync(
            Widgets,
            JsonNode.Parse(
                """{"apiVersion": "example.org/v1", "kind": "Widget", "metadata": {"name": "a"}, "size": 1}"""
            )!
        );

        await LoseDatacenterAsync();
        Assert.That(JsonNode.DeepEquals(await server.ReadAsync(Widgets + "/a"), first));
        first["size"] = 2;
        await Wait.UntilAsync(
            () => server.UpdateAsync(Widgets, first),
            update => update.IsSuccess || update.Status == HttpStatusCode.Conflict
        );
        first["size"] = 3;
        KubeResponse stale = await Wait.UntilAsync(
            () => server.UpdateAsync(Widgets, first),
            update => (int)update.Status is > 0 and < 500
        );
        Assert.That(stale.Status, Is.EqualTo(HttpStatusCode.Conflict));
        Assert.That((await server.ReadAsync(Widgets)).Items().Select(item => (int)item["size"]!), Is.EqualTo([2]));
    }

    [Test]
    public async Task The_pages_of_a_list_show_one_moment([Values("secrets", "configmaps")] string resource)
    {
        await NamespaceAsync("paged-" + resource);
        string collection = $"/api/v1/namespaces/paged-{resource}/{resource}";
        string[] names = [.. Enumerable.Range(10, 50).Select(number => $"item-{number}")];
        foreach (string name in names)
        {
            await server.EnsureAsync(collection, Named(name));
        }

        JsonNode first = await server.ReadAsync(collection + "?limit=7");
        Assert.That((int?)first["metadata"]!["remainingItemCount"], Is.EqualTo(43));
        await server.RemoveAsync($"{collection}/{names[^2]}");
        await server.EnsureAsync(collection, Named("item-99"));

        await LoseDatacenterAsync();
        List<JsonNode> items = [.. first.Items()];
        for (JsonNode page = first; (string?)page["metadata"]!["continue"] is { Length: > 0 } token; )
        {
            page = await server.ReadAsync($"{collection}?limit=7&continue={Uri.EscapeDataString(token)}");
            Assert.That(page.ResourceVersion(), Is.EqualTo(first.ResourceVersion()));
            items.AddRange(page.Items());
        }

        Assert.That(items.Select(item => item.Name()), Is.EqualTo(names));
    }

    [Test]
    public async Task A_watch_gets_each_update_once_and_in_order([Values(Secrets, ConfigMaps)] string collection)
    {
        KubeCounter counter = new(server, collection, "counter");
        using CancellationTokenSource end = new();
        Task watching = counter.WatchAsync(await counter.CreateAsync(), end.Token);
        try
        {
            int last = KubeCounter.ValueOf(await counter.CountThroughAsync(LoseDatacenterAsync));
            await Wait.UntilAsync(() => counter.Watched >= last || watching.IsCompleted);
        }
        finally
        {
            await end.CancelAsync();
        }

        await Assert.CatchAsync<OperationCanceledException>(() => watching);
        TestContext.Out.WriteLine($"the watch had {counter.Gaps} gaps");
        Assert.That(counter.Gaps == 0 || collection == ConfigMaps, "the store has the whole history");
    }

    /// <summary>
    /// The cache must prove that it is as new as the store. After a write to another resource, only the store's response
    /// to a progress request can tell it so.
    /// </summary>
    [Test]
    public async Task Consistent_lists_come_from_the_cache()
    {
        int number = 0;
        await Wait.UntilAsync(ComesFromCacheAsync);
        await LoseDatacenterAsync();
        await Wait.UntilAsync(ComesFromCacheAsync);

        async Task<bool> ComesFromCacheAsync()
        {
            string name = $"cached-{number++}";
            await server.EnsureAsync(ConfigMaps, Named(name));
            long newest = (await server.EnsureAsync(Secrets, Named(name))).ResourceVersion();
            double before = await ReadsFromCacheAsync();
            JsonNode list = await server.ReadAsync(ConfigMaps);
            Assert.That(list.Items().Select(item => item.Name()), Does.Contain(name));
            Assert.That(list.ResourceVersion(), Is.AtLeast(newest));
            return await ReadsFromCacheAsync() > before;
        }
    }

    [Test]
    public async Task An_event_ends_with_its_lease()
    {
        const string Events = "/api/v1/namespaces/default/events";
        JsonNode created = await server.EnsureAsync(
            Events,
            JsonNode.Parse(
                """{"metadata": {"name": "seen"}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": "a"}}"""
            )!
        );
        RangeRequest stored = new()
        {
            Key = ByteString.CopyFromUtf8("/registry/events/default/seen"),
            Revision = created.ResourceVersion(),
        };
        Assert.That((await store.Members[0].Kv().RangeAsync(stored)).Kvs.Single().Lease, Is.Not.Zero);

        await LoseDatacenterAsync();
        await GoneAsync(Events + "/seen");
    }

    [Test]
    public async Task Garbage_is_collected()
    {
        const string Collection = "/api/v1/namespaces/garbage/configmaps";
        await NamespaceAsync("garbage");
        JsonNode owner = await server.EnsureAsync(Collection, Named("owner"));
        JsonNode owned = Named("owned");
        owned["metadata"]!["ownerReferences"] = JsonNode.Parse(
            $$"""[{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "{{owner["metadata"]!["uid"]}}"}]"""
        );
        await server.EnsureAsync(Collection, owned);
        await server.EnsureAsync(Collection, Named("other"));

        await LoseDatacenterAsync();
        await server.RemoveAsync(Collection + "/owner");
        await GoneAsync(Collection + "/owned");
        await server.ReadAsync(Collection + "/other");
        await server.RemoveAsync("/api/v1/namespaces/garbage");
        await GoneAsync("/api/v1/namespaces/garbage");
        await GoneAsync(Collection + "/other");
    }

    [Test]
    public async Task An_API_server_starts_while_a_datacenter_is_lost()
    {
        await server.EnsureAsync(ConfigMaps, ConfigMap("kept", "1"));
        await LoseDatacenterAsync();
        await server.RestartAsync(Endpoints, Flags);
        Assert.That(server.Kubectl(["get", "configmap", "kept", "-o", "jsonpath={.data.value}"]), Is.EqualTo("1"));
    }

    /// <summary>The longest update, which this prints, is the figure in docs/operate/kubernetes.md.</summary>
    [Test]
    public async Task Updates_go_on_when_the_API_server_has_given_up_a_frozen_member()
    {
        KubeCounter counter = new(server, ConfigMaps, "frozen");
        await counter.CreateAsync();
        MemberProcess frozen = store.Members.First(member => member.IsStandby);
        try
        {
            await counter.CountThroughAsync(() =>
            {
                frozen.Pause();
                return Task.CompletedTask;
            });
        }
        finally
        {
            frozen.Kill();
        }
    }

    private static JsonObject Named(string name) => new() { ["metadata"] = new JsonObject { ["name"] = name } };

    private Task<JsonNode> NamespaceAsync(string name) => server.EnsureAsync("/api/v1/namespaces", Named(name));

    private Task<KubeResponse> GoneAsync(string path) =>
        server.UntilAsync(path, response => response.Status == HttpStatusCode.NotFound);

    private async Task LoseDatacenterAsync() =>
        store.In((await store.LeaderAsync()).Datacenter).ToList().ForEach(member => member.Kill());

    private async Task<double> ReadsFromCacheAsync() =>
        (await server.UntilAsync("/metrics", response => response.IsSuccess))
            .Text.Split('\n')
            .Where(line =>
                line.StartsWith(
                    "apiserver_watch_cache_consistent_read_total{fallback=\"false\"",
                    StringComparison.Ordinal
                ) && line.Contains("resource=\"configmaps\",success=\"true\"", StringComparison.Ordinal)
            )
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
}
