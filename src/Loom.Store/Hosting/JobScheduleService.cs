using Loom.Store.Jobs;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Stores one schedule when the cluster can take it. The host's start does not wait: servers start in any order.</summary>
internal sealed class JobScheduleService(LoomJobs jobs, JobSchedule schedule, ILogger log) : BackgroundService
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="StoreStart.Opened"/>
    public Task Opened { get; init; } = Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        for (TimeSpan pause = IdempotentRetry.Pause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            try
            {
                await jobs.ScheduleAsync(
                        schedule.Name,
                        schedule.Cron,
                        schedule.Payload,
                        schedule.Options,
                        stoppingToken
                    )
                    .ConfigureAwait(false);
                return;
            }
            catch (LoomException exception)
            {
                if (pause == LongestPause || !exception.MayRetryIfIdempotent)
                {
                    log.ScheduleRefused(schedule.Name, jobs.Name, exception.Message);
                }

                await Task.Delay(pause, stoppingToken).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
        }
    }
}
