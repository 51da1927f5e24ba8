using Loom.TestNodes;

namespace Loom.Client.Tests;

/// <summary>Three voters and an observer for the tests of the client itself. The tests run one after the other.</summary>
[SetUpFixture]
internal sealed class SharedServers
{
    private static ServerCluster cluster = null!;

    public static IReadOnlyList<TestServer> Voters => cluster.Voters;

    public static TestServer Observer => cluster.Observer;

    public static TestServer Follower => cluster.Follower;

    [OneTimeSetUp]
    public async Task StartAsync() => cluster = await ServerCluster.RentAsync();

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();
}
