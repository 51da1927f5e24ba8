using System.Net;
using System.Text.Json.Nodes;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Scenarios.Kubernetes.KubeApiServer;

namespace Loom.Scenarios.Kubernetes;

/// <summary>The parts of Kubernetes on Loom that need a store or an API server with other flags.</summary>
[Category(Tier.Full)]
public sealed class KubernetesSetupTests
{
    private const string Check = "ExternalEtcdVersion";

    [Test]
    public async Task Kubeadm_accepts_the_members_that_it_reaches()
    {
        Programs.Require("kubeadm");
        using ProcessCluster store = await Clusters.ThreeAsync();
        Assert.That(Preflight(store, "east", "west", "south"), Does.Not.Contain(Check));

        store["east"].Kill();
        Assert.That(Preflight(store, "west", "south"), Does.Not.Contain(Check));
        Assert.That(Preflight(store, "east", "west", "south"), Does.Contain(Check).And.Contain(store["east"].Endpoint));

        store.Start("east", "--reported-etcd-version", "3.5.0");
        await store.WaitUntilServingAsync();
        Assert.That(Preflight(store, "east"), Does.Contain(Check).And.Contain("3.5.0"), "kubeadm reads the version");
    }

    [Test]
    public async Task An_API_server_on_a_Unix_socket_compacts_the_history()
    {
        Programs.Require("kube-apiserver");
        using ProcessCluster store = new(["east"]);
        string socket = $"unix://{store.Root}/loom.sock";
        store.Start("east", "--listen-client-urls", socket);
        await store.WaitUntilReadyAsync();
        using KubeApiServer server = await StartAsync([socket], "--etcd-compaction-interval=1s", "--watch-cache=false");
        await server.EnsureAsync(ConfigMaps, ConfigMap("a"));
        await server.EnsureAsync(ConfigMaps, ConfigMap("b"));

        JsonNode page = await server.ReadAsync(ConfigMaps + "?limit=1");
        string next = $"{ConfigMaps}?limit=1&continue={Uri.EscapeDataString((string)page["metadata"]!["continue"]!)}";
        await server.UntilAsync(next, response => response.Status == HttpStatusCode.Gone);
        Assert.That((await server.ReadAsync(ConfigMaps)).Items(), Has.Length.EqualTo(2));
    }

    /// <summary>Helm keeps each release in a secret. The API server asks for all of them in one page to fill its cache.</summary>
    [Test]
    public async Task An_API_server_with_a_thousand_secrets_of_110_kB_starts_on_a_heap_of_768_MiB()
    {
        const string Secrets = "/api/v1/namespaces/default/secrets";
        Programs.Require("kube-apiserver");
        using ProcessCluster store = new(["east"]);
        store["east"].Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{768 << 20:x}" };
        await store.StartAsync();
        string[] endpoints = [store["east"].ClientUrl];
        using KubeApiServer server = await StartAsync(endpoints);
        string release = Convert.ToBase64String(new byte[110_000]);
        for (int i = 0; i < 1000; i++)
        {
            JsonObject secret = new()
            {
                ["metadata"] = new JsonObject { ["name"] = $"release-{i:D4}" },
                ["data"] = new JsonObject { ["release"] = release },
            };
            await server.EnsureAsync(Secrets, secret);
        }

        await server.RestartAsync(endpoints);

        // With resourceVersion=0 the cache responds, so it must have read behind each short page.
        Assert.That((await server.ReadAsync(Secrets + "?resourceVersion=0")).Items(), Has.Length.EqualTo(1000));
    }

    /// <summary>This machine is no node of Kubernetes, so other checks fail. kubeadm lists all that do, by their names.</summary>
    private static string Preflight(ProcessCluster store, params string[] members)
    {
        string file = Path.Combine(store.Root, "kubeadm.yaml");
        File.WriteAllText(
            file,
            $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: {advertiseAddress: 192.0.2.1, bindPort: {{FreePorts.Take()}} }
            nodeRegistration: {name: localhost, criSocket: "unix://{{store.Root}}/absent.sock"}
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: v1.34.0
            etcd:
              external:
                endpoints: [{{string.Join(", ", members.Select(name => $"\"{store[name].ClientUrl}\""))}}]
            """
        );
        string said = Interop.Run(
            Programs.Require("kubeadm"),
            ["init", "phase", "preflight", "--config", file, "--ignore-preflight-errors=IsPrivilegedUser", "--v=1"],
            mayFail: true
        );
        Assert.That(said, Does.Contain("validating the external etcd version"));
        return said;
    }
}
