using Loom.Store.Jobs;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Stores one schedule when the cluster can take it. The host's start does not wait: servers start in any order.</summary>
internal sealed class JobScheduleService(LoomJobs jobs, JobSchedule schedule, ILogger log) : JobService(jobs)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        for (TimeSpan pause = IdempotentRetry.Pause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            try
            {
                if (!await Jobs.DeclareAsync(schedule, stoppingToken).ConfigureAwait(false))
                {
                    log.ScheduleNotPutBack(schedule.Name, Jobs.Name);
                }

                return;
            }
            catch (LoomException exception)
            {
                if (pause == LongestPause || !exception.MayRetryIfIdempotent)
                {
                    log.ScheduleRefused(schedule.Name, Jobs.Name, exception.Message);
                }

                NoteBegun();
                await Task.Delay(pause, stoppingToken).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
        }
    }
}
