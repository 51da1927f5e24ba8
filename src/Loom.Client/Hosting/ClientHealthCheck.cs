using Loom.Store;
using Loom.Store.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.Client.Hosting;

/// <summary>Healthy if a server responds, takes the client's user, and hears a leader.</summary>
internal sealed class ClientHealthCheck(ILoomStore store) : IHealthCheck
{
    // Enough to leave a frozen server, and less than a call's own time.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(Timeout);
        try
        {
            LoomStatus status = await store.Maintenance.StatusAsync(timeout.Token).ConfigureAwait(false);
            return LoomHealthCheck.Check(status, LoomHealthProbe.Quorum);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Unhealthy("No server responds. The log of Loom.Client says why.");
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return HealthCheckResult.Unhealthy(exception.Message);
        }
    }
}
