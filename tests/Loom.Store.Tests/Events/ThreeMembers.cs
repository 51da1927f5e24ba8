using Loom.TestSupport;

namespace Loom.Store.Tests.Events;

/// <summary>Three voters in this process, m0 to m2 in dc0 to dc2, that stop and start again.</summary>
internal sealed class ThreeMembers(string root, Action<LoomOptions> configure) : IAsyncDisposable
{
    private readonly LoomStore?[] stores = new LoomStore?[3];
    private readonly InitialMember[] members =
    [
        .. FreePorts
            .Take(3)
            .Select((port, i) => new InitialMember($"m{i}", $"dc{i}", MemberRole.Voter, [$"http://127.0.0.1:{port}"])),
    ];

    public LoomStore this[int member] => stores[member]!;

    public static async Task<ThreeMembers> StartAsync(string root, Action<LoomOptions> configure)
    {
        ThreeMembers cluster = new(root, configure);
        for (int i = 0; i < 3; i++)
        {
            await cluster.StartAsync(i);
        }

        await Wait.UntilAsync(() => cluster.stores.All(store => !store!.Status.Raft.Leader.IsNone));
        return cluster;
    }

    public async Task StartAsync(int member)
    {
        LoomOptions options = new()
        {
            Name = $"m{member}",
            DataDirectory = Path.Combine(root, $"m{member}"),
            InitialCluster = members,
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        configure(options);
        stores[member] = await LoomStore.OpenAsync(options);
    }

    public async Task StopAsync(int member)
    {
        if (Interlocked.Exchange(ref stores[member], null) is { } store)
        {
            await store.DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(Enumerable.Range(0, 3).Select(StopAsync));
}
