using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Jobs;

/// <summary>
/// Runs the worker of one queue for as long as the host runs. If the worker fails, it is restarted after a pause, and
/// the host keeps running.
/// </summary>
internal sealed class JobWorkerService(JobQueue jobs, IServiceProvider services, QueueHandlers handlers)
    : JobService(jobs)
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    private readonly JobWorkerOptions options = handlers.OptionsIn(services);
    private readonly CancellationTokenSource abandon = new();

    /// <summary>
    /// Stops the worker. If the host's shutdown timeout ends first, it abandons the handlers, and returns their jobs to
    /// the queue while the store is still open.
    /// </summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        if (ExecuteTask is { IsCompleted: false } running)
        {
            // Without a quorum, the worker's lease bounds this wait.
            await abandon.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public override void Dispose()
    {
        base.Dispose();
        abandon.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);

        // The host stops its services one after the other. With this token, all workers start to drain at once, and
        // before the services that their handlers use are stopped.
        CancellationToken hostStops = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, hostStops);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                Task running = Jobs.RunUntilAsync(HandleAsync, options, stop.Token, abandon.Token);
                foreach ((string kind, int version) in handlers.Versions.Where(one => one.Value > 1))
                {
                    // We can ignore an error, because a job that is not woken here still runs when its wait ends.
                    await Jobs
                        .Store.DroppedErrors.AwaitAsync(
                            Jobs.WakeOlderAsync(kind, version, stop.Token),
                            "wake the jobs of an older version"
                        )
                        .ConfigureAwait(false);
                }

                NoteBegun();
                await running.ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The store is closed for good.
                return;
            }
            // Whatever ends the worker must not end the host.
            catch (Exception exception)
            {
                options.LoggerFactory?.CreateLogger(JobLog.Category).WorkerEnded(exception, Jobs.Name);
                await Task.Delay(RestartDelay, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private Task HandleAsync(JobContext job, CancellationToken token) => handlers.RunAsync(services, job, token);
}
