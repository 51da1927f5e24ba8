using Loom.Jobs;
using Loom.TestSupport;
using static Loom.Page.Tests.Support.DashboardCalls;

namespace Loom.Page.Tests.Support;

/// <summary>Something for every view, once under <c>app/</c> and once under <c>secret/</c>, one running job, and jobs with steps.</summary>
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
                await store.Leases.GrantAsync(Long, new LeaseId(id));
                await new LockQueue(store, Bytes(folder + "lock")).EnterAsync(id, Bytes($"holder {id:x}"));
            }
        }

        await store.PutAsync(Bytes("secret/beside"), default, lease: new LeaseId(0xa1));
        JobQueue mail = new(store, "mail");
        await mail.EnqueueAsync("", new() { Id = "now", Kind = "Send" });
        await mail.EnqueueAsync(
            "",
            new()
            {
                Id = "later",
                Kind = "Send",
                Delay = Long,
            }
        );
        JobWorkerOptions options = new() { SilenceTimeout = Long, DrainTimeout = TimeSpan.Zero };
        sample.held.Push(new RunningWorker(mail, (_, token) => Task.Delay(Timeout.Infinite, token), options));
        await RunningWorker.UntilAsync(mail, "now", job => job.State == JobState.Running);

        JobQueue provision = new(store, "provision");
        options = new() { SilenceTimeout = Long, Kinds = ["CreateCluster", "CreateVm"] };
        sample.held.Push(new RunningWorker(provision, ProvisionAsync, options));
        foreach (string id in (string[])["cluster-6", "cluster-7", "cluster-8"])
        {
            await provision.EnqueueAsync(
                id,
                new()
                {
                    Id = id,
                    Kind = "CreateCluster",
                    MaxAttempts = 1,
                }
            );
            await RunningWorker.UntilAsync(provision, id, job =>
                job is { State: JobState.Dead } or { WaitDescription: "signal 'approve/ops#1'" }
            );
        }

        return sample;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable one in held)
        {
            await one.DisposeAsync();
        }
    }

    /// <summary>cluster-6 is undone, an undo of cluster-7 fails, and cluster-8 waits for its approval.</summary>
    private static Task ProvisionAsync(JobContext job, CancellationToken token) =>
        job.RunWorkflowAsync(job.Info.Kind == "CreateVm" ? CreateVmAsync : CreateClusterAsync);

    private static Task WorkAsync(CancellationToken token) => Task.Delay(20, token);

    private static async Task CreateVmAsync(WorkflowContext job)
    {
        await job.StepAsync("create", WorkAsync, undo: WorkAsync);
        job.SetResult(Bytes("10.0.0.7"));
    }

    private static async Task CreateClusterAsync(WorkflowContext job)
    {
        await job.StepAsync("network", WorkAsync, undo: ct =>
            job.Id == "cluster-7" ? throw new JobFailedException("The network is in use.") : WorkAsync(ct)
        );
        await Task.WhenAll(
            Enumerable.Range(1, 2).Select(n => job.CallChildAsync($"vm-{n}", n, new() { Kind = "CreateVm" }))
        );
        await (
            job.Id == "cluster-8"
                ? job.WaitForSignalAsync<Approval>(Long, "ops")
                : job.StepAsync("dns", _ => Task.FromException(new JobFailedException("The zone is full.")))
        );
    }

    [JobKind("approve")]
    private sealed record Approval(string By);
}
