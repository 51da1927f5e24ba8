using Loom.Core.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Core.Hosting;

/// <summary>
/// Stops the host with an error when its store has ended because the cluster was restored. The supervisor of the
/// process then starts it again, and the new store works with the new cluster (rule H2).
/// </summary>
internal sealed class RestartAfterRestore(ILoomStore store, IServiceProvider services) : BackgroundService
{
    private static readonly TimeSpan LastCopyInterval = TimeSpan.FromSeconds(1);

    private readonly ILogger log = services.GetService<ILoggerFactory>()?.CreateLogger("Loom.Store")
        ?? NullLogger.Instance;

    private volatile LoomException? failure;

    /// <exception cref="LoomException">The store has ended. Throwing here ends the process with an error, as a failed
    /// start does.</exception>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        if (failure is not null)
        {
            throw failure;
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(
            store.History.Ended,
            stoppingToken
        );
        await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!store.History.HasEnded)
        {
            return;
        }

        failure = store.History.Refusal();

        // Many applications catch what app.Run() throws. A supervisor may restart only a process that has failed.
        Environment.ExitCode = 1;
        await WaitWhileLastCopyIsHereAsync(stoppingToken).ConfigureAwait(false);
        log.LogCritical(
            StoreEvents.StoreEnded,
            "{Reason}. The store has ended, so the host stops. Start it again",
            store.History.Reason
        );
        services.GetService<IHostApplicationLifetime>()?.StopApplication();
    }

    /// <summary>Waits while another store of this host is an observer whose copy a stop would destroy (rule H3).</summary>
    private async Task WaitWhileLastCopyIsHereAsync(CancellationToken stoppingToken)
    {
        IStoreOpening[] replicas = [.. services.GetKeyedServices<IStoreOpening>(KeyedService.AnyKey)];
        bool MayHoldLastCopy() => replicas.Any(replica => replica.MayHoldLastCopy);
        if (MayHoldLastCopy())
        {
            log.LogCritical(
                StoreEvents.RestartPostponed,
                "{Reason}. The store has ended, but Loom does not stop the host, because an observer in it may have the only copy of some writes. Save that copy (ILoomMaintenance.OpenBackupAsync), and restart the process",
                store.History.Reason
            );
        }

        while (MayHoldLastCopy())
        {
            await Task.Delay(LastCopyInterval, stoppingToken).ConfigureAwait(false);
        }
    }
}
