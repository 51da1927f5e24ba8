using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Kubernetes;

/// <summary>Goal: Kubernetes' control plane runs on Loom unchanged.</summary>
[NonParallelizable]
[Category(Tier.Full)]
public sealed class KubernetesTests
{
    [Test]
    public async Task A_restarted_API_server_finds_its_objects()
    {
        using ProcessCluster store = await Clusters.ThreeAsync();
        string[] endpoints = [.. store.Members.Select(member => member.ClientUrl)];
        using KubeApiServer server = await KubeApiServer.StartAsync(endpoints);
        long version = (
            await server.CreateAsync(KubeApiServer.ConfigMaps, KubeApiServer.ConfigMap("a", "1"))
        ).Json.ResourceVersion();

        await server.RestartAsync(endpoints);
        Assert.That(
            (await server.GetAsync(KubeApiServer.ConfigMaps + "/a")).Json.ResourceVersion(),
            Is.EqualTo(version)
        );
        Assert.That(server.Kubectl(["get", "configmap", "a", "-o", "jsonpath={.data.value}"]), Is.EqualTo("1"));
    }
}
