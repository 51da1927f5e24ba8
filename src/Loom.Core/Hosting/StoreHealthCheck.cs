using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.Core.Hosting;

/// <summary>
/// Reports a store as healthy if it has a quorum. For a client, the server must also respond, and accept the client's
/// user.
/// </summary>
internal sealed class StoreHealthCheck(ILoomStore store) : IHealthCheck
{
    // Long enough for a client to leave a frozen server, and shorter than a call's own timeout.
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
            StoreInfo info = await store.GetInfoAsync(timeout.Token).ConfigureAwait(false);
            return info.HasQuorum
                ? HealthCheckResult.Healthy(
                    null,
                    new Dictionary<string, object> { ["revision"] = info.Revision.Number }
                )
                : HealthCheckResult.Unhealthy(
                    "No leader with a quorum is known: writes and linearizable reads wait; local reads work."
                );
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
