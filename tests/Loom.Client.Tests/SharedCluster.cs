using Loom.Client.Tests.Support;
using Loom.TestSupport;

namespace Loom.Client.Tests;

/// <summary>Three voters and an observer for all tests of this project. The tests run one after the other.</summary>
[SetUpFixture]
internal sealed class SharedCluster
{
    public static IReadOnlyList<TestServer> Voters { get; private set; } = [];

    public static TestServer Observer { get; private set; } = null!;

    public static TestServer Follower => Voters.First(voter => voter.Store.Status.Raft.Role != ReplicaRole.Leader);

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        string[] peers = [.. FreePorts.Take(3).Select(port => $"http://127.0.0.1:{port}")];
        string members = string.Join(',', peers.Select((url, i) => $"m{i}@dc{i}={url}"));
        Voters = await Task.WhenAll(
            peers.Select((_, i) => new TestServer($"Loom:Name=m{i}", $"Loom:InitialCluster={members}").StartAsync())
        );
        Observer = await new TestServer($"Loom:Seeds={peers[0]}", "Loom:Datacenter=edge").StartAsync();
        await Wait.UntilAsync(() => Observer.Store.Cluster.Members.All(member => member.ClientUrls.Count > 0));
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await Observer.DisposeAsync();
        await Task.WhenAll(Voters.Select(voter => voter.DisposeAsync().AsTask()));
    }
}
