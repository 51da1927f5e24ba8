using Microsoft.Extensions.Logging;

namespace Loom.Store.Jobs;

/// <summary>What a worker and its claims share.</summary>
internal sealed record WorkerParts(
    ILoomStore Store,
    LoomJobs Queue,
    JobWorkerOptions Options,
    QueueView View,
    WorkerLease Lease,
    RunningHooks Hooks,
    ILogger Log
)
{
    public JobKeys Keys => Queue.Keys;

    /// <summary>How many claims, and how many completions, may be under way. Few make the entries full.</summary>
    public int Senders => SendersOf(Options);

    public CompletionBatcher Completions { get; } = new(Store, SendersOf(Options));

    /// <summary>This worker has put a job aside. Never throws.</summary>
    public async Task DiedAsync(string id, JobRecord record, CancellationToken token)
    {
        Log.JobIsDead(id, Keys.Queue, record.Attempts, record.Error);
        try
        {
            await (
                Options.OnDead?.Invoke(record.ToInfo(Keys.Queue, id, JobState.Dead), token) ?? Task.CompletedTask
            ).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Whatever the user's code throws must not end the worker.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Log.HookFailed(exception, nameof(Options.OnDead), id, Keys.Queue);
        }
    }

    /// <summary>The wait after a failed attempt; null: the job is dead.</summary>
    public TimeSpan? RetryDelayOf(JobInfo job, Exception? failure)
    {
        try
        {
            if (Options.RetryPolicy is { } policy)
            {
                return policy(job, failure) is { } wait
                    ? new(Math.Clamp(wait.Ticks, 0, JobRecord.LongestWait.Ticks))
                    : null;
            }
        }
#pragma warning disable CA1031 // As above.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Log.HookFailed(exception, nameof(Options.RetryPolicy), job.Id, Keys.Queue);
        }

        return Options.DelayAfter(job.Attempts);
    }

    private static int SendersOf(JobWorkerOptions options) => 2 + (options.Concurrency / Claimer.MostInEntry);
}
