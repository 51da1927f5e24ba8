using Loom.Store.Locks;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>Stores one schedule when the cluster can take it. The host's start does not wait: servers start in any order.</summary>
internal sealed class JobScheduleService(JobQueue jobs, JobSchedule schedule, ILogger log) : JobService(jobs)
{
    /// <summary>A passing fault is logged only from this try on, which comes after about 13 seconds.</summary>
    private const int FirstLoggedTry = 8;

    private readonly TaskCompletionSource declared = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the cluster has first taken the schedule, or has kept its own.</summary>
    public Task Declared => declared.Task;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        try
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                // The next history may be older than this version of the application (H3).
                using CancellationTokenSource next = CancellationTokenSource.CreateLinkedTokenSource(
                    stoppingToken,
                    Jobs.History.Ended
                );
                if (
                    !await Retries
                        .RunAsync(() => Jobs.DeclareAsync(schedule, stoppingToken), PauseAfter, stoppingToken)
                        .ConfigureAwait(false)
                )
                {
                    log.ScheduleNotPutBack(schedule.Name, Jobs.Name);
                }

                NoteBegun();
                _ = declared.TrySetResult();
                await Task.Delay(Timeout.Infinite, next.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (ObjectDisposedException)
        {
            // The host stops, and has closed its store.
        }
    }

    private TimeSpan? PauseAfter(LoomException error, int tries)
    {
        if (tries >= FirstLoggedTry || !error.MayRetryIfIdempotent)
        {
            log.ScheduleRefused(schedule.Name, Jobs.Name, error.Message);
        }

        NoteBegun();
        return Retries.Doubled(IdempotentRetry.Pause, tries);
    }
}
