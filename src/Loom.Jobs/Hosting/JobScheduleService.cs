using Loom.Core.Runtime;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// Stores the schedule of one <c>AddJobSchedule</c> call as soon as the cluster accepts it. The host's start does not
/// wait for that, because servers start in any order, and the first has no quorum.
/// </summary>
internal sealed class JobScheduleService(JobQueue jobs, JobSchedule schedule, ILogger log) : JobService(jobs)
{
    /// <summary>A transient error is logged only from this try on, which comes after about 13 seconds.</summary>
    private const int FirstLoggedTry = 8;

    private readonly TaskCompletionSource declared = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Completes when the schedule was first stored, or was left as it is because it had been declared before.
    /// </summary>
    public Task Declared => declared.Task;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        try
        {
            bool isStored = await Retries
                .RunAsync(() => Jobs.DeclareAsync(schedule, stoppingToken), PauseAfter, stoppingToken)
                .ConfigureAwait(false);
            if (!isStored)
            {
                log.ScheduleNotPutBack(schedule.Name, Jobs.Name);
            }

            NoteBegun();
            _ = declared.TrySetResult();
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
