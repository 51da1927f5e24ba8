using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Client.Tests;

/// <summary>
/// Goal: a client's query tells its server which keys it depends on, so that a read lease for its map can serve it.
/// Method: a member takes such a lease only for a read that lies inside the prefixes.
/// </summary>
[Category(Tier.Slow)]
internal sealed class LeasedPrefixesTests
{
    [Test]
    public async Task A_query_of_a_leased_map_makes_its_server_take_a_lease()
    {
        await using TestServer server = await new TestServer().StartAsync();
        await using LoomClient client = server.Connect();
        LoomMap<int, string> users = new(client, "users");
        await users.PutAsync(1, "ann");
        await server.Store.Cluster.ChangeSettingAsync("read-leases", "users/");

        await Wait.UntilAsync(
            async () =>
            {
                Assert.That((await users.All().ToPageAsync(10)).Items, Has.Count.EqualTo(1));
                return server.Store.Status.Raft.HoldsReadLease;
            },
            holds => holds
        );
    }
}
