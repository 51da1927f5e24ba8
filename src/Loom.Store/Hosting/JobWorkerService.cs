using Loom.Store.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Store.Hosting;

/// <summary>Runs the worker of one queue for as long as the host runs. A fault of the worker does not end the host.</summary>
internal sealed class JobWorkerService<T>(LoomJobs jobs, IServiceProvider services, JobWorkerOptions options)
    : BackgroundService
    where T : class, IJobHandler
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="StoreStart.Opened"/>
    public Task Opened { get; init; } = Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await jobs.RunAsync(HandleAsync, options, stoppingToken).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The store is closed for good.
                return;
            }
#pragma warning disable CA1031 // Whatever ends the worker must not end the host.
            catch (Exception fault)
#pragma warning restore CA1031
            {
                options.LoggerFactory?.CreateLogger(JobEvents.Category).WorkerEnded(fault, jobs.Name);
                await Task.Delay(RestartDelay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task HandleAsync(JobClaim job, CancellationToken token)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredService<T>().RunAsync(job, token).ConfigureAwait(false);
        }
    }
}
