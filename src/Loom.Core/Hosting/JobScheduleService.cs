using Loom.Store.Jobs;
using Loom.Store.Locks;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Stores one schedule when the cluster can take it. The host's start does not wait: servers start in any order.</summary>
internal sealed class JobScheduleService(LoomJobs jobs, JobSchedule schedule, ILogger log) : JobService(jobs)
{
    /// <summary>A passing fault is logged only from this try on, which comes after about 13 seconds.</summary>
    private const int FirstLoggedTry = 8;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        try
        {
            if (
                !await Retries
                    .RunAsync(() => Jobs.DeclareAsync(schedule, stoppingToken), PauseAfter, stoppingToken)
                    .ConfigureAwait(false)
            )
            {
                log.ScheduleNotPutBack(schedule.Name, Jobs.Name);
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
