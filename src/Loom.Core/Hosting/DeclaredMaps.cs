using Loom.Store.Diagnostics;
using Loom.Store.Locks;
using Loom.Store.Records;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>
/// Runs an <see cref="IndexMaintenance"/> for each map that a host has declared on one store. They share one lease,
/// which tells the other processes that this one is running. This service never ends before the host does, and never
/// stops the host.
/// </summary>
internal sealed class DeclaredMaps(ILoomStore store, IReadOnlyList<MapIndexes> maps, Task opened, ILoggerFactory? logs)
    : BackgroundService
{
    /// <summary>
    /// The time to live of the lease that tells other processes that this one is running and needs its indexes. It
    /// outlasts a short outage, because once the lease has ended, they may drop an index that only this process has.
    /// </summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private readonly ILogger? log = logs?.CreateLogger("Loom.Store.Indexes");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await opened.WaitAsync(stoppingToken).ConfigureAwait(false);
            for (
                int failures = 0;
                ;
                failures = await TryRunAsync(stoppingToken).ConfigureAwait(false) ? 1 : failures + 1
            )
            {
                await Task.Delay(failures == 0 ? TimeSpan.Zero : Retries.Doubled(FirstPause, failures), stoppingToken)
                    .ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The host stops.
        }
    }

    /// <summary>Grants a lease, and maintains the maps until that lease is lost or the host stops.</summary>
    /// <returns>Whether it got a lease.</returns>
    private async Task<bool> TryRunAsync(CancellationToken stopping)
    {
        try
        {
            // By the machine's clock, so that a test that moves its own by months does not wait for renewals.
            await using RenewedLease lease = await RenewedLease
                .GrantAsync(store, TimeToLive, TimeProvider.System, stopping)
                .ConfigureAwait(false);
            using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
                stopping,
                lease.Lost
            );
            await Task.WhenAll(maps.Select(map => new IndexMaintenance(store, map, lease, log).RunAsync(ending.Token)))
                .ConfigureAwait(false);
            return true;
        }
        catch (Exception error) when (error is LoomException or ObjectDisposedException)
        {
            log?.LogWarning(
                StoreEvents.IndexWorkFailed,
                "This process could not announce its maps, and tries again: {Message}",
                error.Message
            );
            return false;
        }
    }
}
