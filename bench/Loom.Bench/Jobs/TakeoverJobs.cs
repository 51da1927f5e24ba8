using System.Text;
using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>What a member does in <see cref="TakeoverRun"/>: it holds the jobs, or it takes them over.</summary>
internal sealed class TakeoverJobs(ILoomReplica store)
{
    private const string Results = "results/";
    private static readonly ParallelOptions SideBySide = new() { MaxDegreeOfParallelism = 64 };
    private readonly JobQueue jobs = new(store, "takeover");
    private Task working = Task.CompletedTask;
    private int finished;

    /// <summary>Enqueues and claims the jobs, and saves progress for each. The claims last until the kill.</summary>
    public async Task HoldAsync(int count)
    {
        await Parallel.ForAsync(0, count, SideBySide, async (i, token) =>
            await jobs.EnqueueAsync(new byte[JobLoad.PayloadBytes], JobShapes.Options with { Id = IdOf(i) }, token)
        );
        int saved = 0;
        working = jobs.RunWorkerAsync(
            async (job, token) =>
            {
                await job.HeartbeatAsync(ProgressOf(job.Id), token);
                Interlocked.Increment(ref saved);
                await Task.Delay(Timeout.Infinite, token);
            },
            new() { MaxConcurrency = count, SilenceTimeout = TimeSpan.FromSeconds(1) }
        );
        await JobLoad.UntilAsync(
            "the progress of all jobs",
            () => Task.FromResult(Volatile.Read(ref saved) >= count),
            CancellationToken.None
        );
    }

    public void StartWorker() => working = jobs.RunWorkerAsync(FinishAsync);

    /// <summary>How many completions of this member are durable.</summary>
    public int Finished()
    {
        // A worker that has failed must not look like a slow one.
        if (working.IsFaulted)
        {
            throw working.Exception;
        }

        return Volatile.Read(ref finished);
    }

    public async Task<TakeoverAudit> AuditAsync(int count)
    {
        await store.ReadBarrierAsync();
        (string Id, KeyValue? Result)[] all =
        [
            .. Enumerable.Range(0, count).Select(IdOf).Select(id => (id, store.Get(ResultKey(id)))),
        ];
        return new TakeoverAudit(
            Lost: all.Count(job => job.Result is null),
            Twice: all.Count(job => job.Result is { Version: > 1 }),
            WithoutProgress: all.Count(job => job.Result?.Value.Span.SequenceEqual(ProgressOf(job.Id)) == false),
            StillOpen: await JobsNode.OpenAsync(jobs)
        );
    }

    private static string IdOf(int number) => $"job-{number}";

    private static byte[] ProgressOf(string id) => Encoding.UTF8.GetBytes("half of " + id);

    private static byte[] ResultKey(string id) => Encoding.UTF8.GetBytes(Results + id);

    /// <summary>The result is the progress that this attempt found. It has no condition, so a second one would show.</summary>
    private async Task FinishAsync(JobContext job, CancellationToken token)
    {
        await job.CompleteAsync(transaction => transaction.Put(ResultKey(job.Id), job.Progress), token);
        Interlocked.Increment(ref finished);
    }
}

/// <summary>Jobs that went wrong in a takeover, by kind.</summary>
internal sealed record TakeoverAudit(int Lost, int Twice, int WithoutProgress, long StillOpen)
{
    public bool IsClean => this is (0, 0, 0, 0);
}
