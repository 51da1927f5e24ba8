using System.Collections.Concurrent;
using Loom.Jobs;

namespace Loom.TestSupport;

/// <summary>A worker whose jobs the test claims and ends by hand. Those that it still holds at its end are lost with it.</summary>
internal sealed class ManualWorker(JobWorker worker) : IAsyncDisposable
{
    private readonly ConcurrentDictionary<HeldJob, bool> claims = [];

    public WorkerParts Parts => worker.Parts;

    public async Task<JobContext> NextAsync()
    {
        // A worker claims no job whose last handler has not returned.
        foreach (HeldJob ended in claims.Keys.Where(one => one.HasEnded && claims.TryRemove(one, out _)))
        {
            await ended.DisposeAsync();
        }

        HeldJob held = (await worker.ClaimAsync(null, default).AsTask().WaitAsync(JobTesting.Limit)).Single();
        claims[held] = true;
        JobContext job = new(held, default);
        await job.LoadAsync();
        return job;
    }

    public ValueTask DisposeAsync() => worker.DisposeAsync();
}
