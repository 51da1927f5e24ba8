using Loom.Store;
using static Loom.Page.Tests.Support.Fleet;

namespace Loom.Page.Tests.Support;

/// <summary>Something for every view, once under <c>app/</c> and once under <c>secret/</c>, and one running job.</summary>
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
        return sample;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable one in held)
        {
            await one.DisposeAsync();
        }
    }
}
