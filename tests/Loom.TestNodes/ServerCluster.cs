using System.Collections.Concurrent;
using Loom.Core.Model;
using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>
/// Three voters and an observer in this process, with real files and client ports. A start takes far longer than most
/// tests. So a test rents a cluster for itself alone, and the cluster is emptied for the next one.
/// </summary>
internal sealed class ServerCluster(InProcessCluster<TestServer> cluster) : IAsyncDisposable
{
    // It holds at most as many clusters as tests have rented at one time.
    private static readonly ConcurrentStack<ServerCluster> Idle = [];

    private AuthStatus? firstUsers;

    public IReadOnlyList<TestServer> Voters => [.. cluster.Names.Select(name => cluster[name])];

    public TestServer Leader => Voters.First(voter => voter.Store.Status.IsLeader);

    public TestServer Follower => Voters.First(voter => !voter.Store.Status.IsLeader);

    public TestServer Observer => cluster["observer"];

    /// <summary>Returns a cluster without keys and leases, and with only the observer's user. Its revision may be any.</summary>
    public static Task<ServerCluster> RentAsync()
    {
        if (Idle.TryPop(out ServerCluster? idle))
        {
            return Task.FromResult(idle);
        }

        // The cluster outlives the test, so its threads must not inherit the test's context.
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(StartAsync);
        }
    }

    public static async Task StopIdleAsync()
    {
        while (Idle.TryPop(out ServerCluster? idle))
        {
            await idle.DisposeAsync();
        }
    }

    /// <summary>Empties the cluster for the next test. If the test has changed users or left an alarm, it stops instead.</summary>
    public async Task ReturnAsync()
    {
        Follower.BeforeLoss = null;
        ILoomReplica store = Observer.Store;
        if (
            (await store.Auth.GetStatusAsync()).AuthRevision != firstUsers!.AuthRevision
            || store.Status.Alarms.Count > 0
        )
        {
            await DisposeAsync();
            return;
        }

        // The store refuses to delete the rows of a table while it has its shape.
        RangeResult shapes = await store.RangeAsync(StoredShape.Query(KeyRange.All), ReadConsistency.Linearizable);
        foreach (KeyValue table in shapes.KeyValues.Where(shape => StoredShape.IsOfTable(shape.Value.Span)))
        {
            await store.TransactAsync(StoredShape.Replace(new(table.Key), table.Value, next: default));
        }

        // The observer's way to the log is the longest, so writes that the test has left under way come before this.
        await store.DeleteAsync(KeyRange.All);
        await Task.WhenAll((await store.Leases.ListAsync()).Ids.Select(id => RevokeAsync(store, id)));
        await store.DeleteAsync(KeyRange.All);
        foreach (KeyValue index in store.Range(StoredIndex.Query(KeyRange.All)).KeyValues)
        {
            await store.ApplyAsync(IndexOperation.Of(IndexAction.Drop, new(index.Key), StoredIndex.Read(index).Id));
        }

        foreach (KeyValue shape in store.Range(StoredShape.Query(KeyRange.All)).KeyValues)
        {
            await store.TransactAsync(StoredShape.Replace(new(shape.Key), shape.Value, next: default));
        }

        await Task.WhenAll(Voters.Select(voter => voter.Store.ReadBarrierAsync().AsTask()));
        Idle.Push(this);
    }

    public ValueTask DisposeAsync() => cluster.DisposeAsync();

    private static async Task<ServerCluster> StartAsync()
    {
        InProcessCluster<TestServer> cluster = await new TestServer.Kind().StartClusterAsync(ClusterLayout.OfVoters(3));
        TestServer observer = new(
            $"Loom:Seeds={cluster.Layout.PeerUrlOf("m0")}",
            "Loom:Datacenter=edge",
            "Loom:User=observer",
            "Loom:Password=observer"
        );
        cluster.Add("observer", observer);
        await observer.StartAsync();
        await Wait.UntilAsync(() => observer.Store.Cluster.Members.All(member => member.ClientUrls.Count > 0));

        // A test may enable authentication, and the observer must then log in.
        await observer.Store.Auth.AddUserAsync("observer", "observer");
        await observer.Store.Auth.GrantRoleAsync("observer", "root");
        return new ServerCluster(cluster) { firstUsers = await observer.Store.Auth.GetStatusAsync() };
    }

    private static async Task RevokeAsync(ILoomReplica store, LeaseId id)
    {
        try
        {
            await store.Leases.RevokeAsync(id);
        }
        catch (LoomException gone) when (gone.Code == LoomErrorCode.LeaseNotFound)
        {
            // It has ended since it was listed.
        }
    }
}
