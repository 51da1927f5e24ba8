using Loom.Store;
using static Loom.Page.Tests.Support.Fleet;

namespace Loom.Page.Tests.Support;

/// <summary>Something for every view, once under <c>app/</c> and once under <c>secret/</c>, one running job, and a graph.</summary>
internal sealed class Sample : IAsyncDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    private readonly Stack<IAsyncDisposable> held = [];

    public static async Task<Sample> AddAsync(ILoomReplica store)
    {
        Sample sample = new();
        LoomWatchStream watches = store.OpenWatches();
        sample.held.Push(watches);
        foreach ((string folder, long lease) in ((string, long)[])[("app/", 0xa0), ("secret/", 0xb0)])
        {
            await store.PutAsync(Bytes(folder + "config"), Bytes("""{"rate":1}"""));
            await store.PutAsync(Bytes(folder + "config"), Bytes("""{"rate":2}"""));
            watches.Add(lease, new WatchQuery(KeyRange.Prefix(folder)));

            // The lease with the greater id comes first, and holds the lock.
            foreach (long id in (long[])[lease + 2, lease + 1])
            {
                await store.Leases.GrantAsync(Long, id);
                await new LockQueue(store, Bytes(folder + "lock")).EnterAsync(id, Bytes($"holder {id:x}"));
            }
        }

        await store.PutAsync(Bytes("secret/beside"), default, lease: 0xa1);
        LoomJobs mail = new(store, "mail");
        await mail.EnqueueAsync(default, new JobOptions { Key = "now" });
        await mail.EnqueueAsync(default, new JobOptions { Key = "later", Delay = Long });
        JobWorker worker = mail.OpenWorker(new JobWorkerOptions { TimeToLive = Long });
        sample.held.Push(worker);
        sample.held.Push(await worker.ClaimAsync());
        await AddGraphAsync(new LoomJobs(store, "provision"));
        return sample;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable one in held)
        {
            await one.DisposeAsync();
        }
    }

    /// <summary>Its first step is done, and one of the next three is dead.</summary>
    private static async Task AddGraphAsync(LoomJobs queue)
    {
        JobGraph graph = new();
        string network = graph.Add("network", default, options: new() { Kind = "CreateNetwork" });
        string[] machines =
        [
            .. Enumerable
                .Range(1, 3)
                .Select(n => graph.Add($"vm-{n}", default, [network], new() { Kind = "CreateVm", Priority = -n })),
        ];
        graph.Add("dns", default, machines, new() { Kind = "AddRecords" });
        graph.OnFailure(default, new() { Kind = "TearDown" });
        await queue.EnqueueAsync(graph, new() { Key = "cluster-7" });
        await using JobWorker worker = queue.OpenWorker(new JobWorkerOptions { TimeToLive = Long });
        await using JobClaim first = await worker.ClaimAsync();
        first.SetResult(Bytes("10.0.0.0/24"));
        await first.CompleteAsync();
        await using JobClaim second = await worker.ClaimAsync();
        await second.FailAsync("The zone has no capacity.", retry: false);
    }
}
