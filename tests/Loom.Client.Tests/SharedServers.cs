using Loom.Client.Tests.Support;
using Loom.TestSupport;

namespace Loom.Client.Tests;

/// <summary>Three voters and an observer for all tests of this project. The tests run one after the other.</summary>
[SetUpFixture]
internal sealed class SharedServers
{
    private static InProcessCluster<TestServer> cluster = null!;

    public static IReadOnlyList<TestServer> Voters => [.. cluster.Names.Select(name => cluster[name])];

    public static TestServer Observer => cluster["observer"];

    public static TestServer Follower => Voters.First(voter => voter.Store.Status.Raft.Role != ReplicaRole.Leader);

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = await new TestServer.Kind().StartClusterAsync(ClusterLayout.OfVoters(3));
        TestServer observer = new($"Loom:Seeds={cluster.Layout.PeerUrlOf("m0")}", "Loom:Datacenter=edge");
        cluster.Add("observer", observer);
        await observer.StartAsync();
        await Wait.UntilAsync(() => Observer.Store.Cluster.Members.All(member => member.ClientUrls.Count > 0));
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();
}
