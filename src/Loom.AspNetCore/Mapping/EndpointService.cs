using Loom.AspNetCore.Errors;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Mapping;

/// <summary>
/// Starts the API of a store once the server listens, and logs one warning if nothing checks its callers.
/// </summary>
internal sealed class EndpointService(IServiceProvider host, ClientEndpoint endpoint) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly TaskCompletionSource<bool> started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        HostedApi api = host.GetRequiredKeyedService<HostedApi>(endpoint.Key);
        host.GetRequiredService<IHostApplicationLifetime>()
            .ApplicationStarted.Register(() => started.SetResult(TryStart(api)));
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            bool isStarted = await started.Task.WaitAsync(stoppingToken).ConfigureAwait(false);
            while (!isStarted)
            {
                await Task.Delay(Pause, stoppingToken).ConfigureAwait(false);
                isStarted = TryStart(host.GetRequiredKeyedService<HostedApi>(endpoint.Key));
            }

            if (endpoint.TakesStrangers && HasOpenRoute() && !await HasUsersAsync(stoppingToken).ConfigureAwait(false))
            {
                host.GetRequiredService<ILoggerFactory>()
                    .CreateLogger("Loom.Server.Port")
                    .LogWarning(
                        NodeEvents.EndpointOpen,
                        "Any program that reaches {Url} {Effect}. " + EndpointProtection.Advice,
                        endpoint.BoundUrl,
                        endpoint.IsNetworkTrusted
                            ? "can read and change all keys"
                            : "from another machine is refused, because nothing checks its rights"
                    );
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The host stops before its cluster is ready.
        }
    }

    /// <summary>
    /// Starts the API if the store is open. Returns false while the host still opens it.
    /// </summary>
    private bool TryStart(HostedApi api)
    {
        if (!api.IsStoreOpen)
        {
            return false;
        }

        api.Start();
        api.RegisterDoctorHandlers(Facts, Certificates);
        return true;
    }

    private PortReport Facts() =>
        new()
        {
            OpenUrls =
                endpoint is { TakesStrangers: true, IsNetworkTrusted: true, BoundUrl: { } url } && HasOpenRoute()
                    ? [url]
                    : [],
            Certificates = Certificates(),
        };

    private IReadOnlyList<CertificateReport> Certificates() =>
        endpoint.Certificate is { } shown ? [CertificateReport.Of("client certificate", "", shown)] : [];

    /// <summary>Returns whether any route of the store is mapped without a policy of the application.</summary>
    private bool HasOpenRoute() =>
        host.GetRequiredService<EndpointDataSource>()
            .Endpoints.Select(route => route.Metadata)
            .Where(route => route.GetMetadata<ClientEndpoint>() == endpoint)
            .Any(route => !EndpointProtection.HasPolicy(route));

    /// <summary>
    /// Returns whether users are enabled. Only a cluster with a leader can tell, so it retries until there is one or
    /// the host stops.
    /// </summary>
    private async Task<bool> HasUsersAsync(CancellationToken stop)
    {
        ILoomReplica store = Stores.Find(host, endpoint.StoreName);
        while (true)
        {
            try
            {
                return await store.HasUsersAsync(stop).ConfigureAwait(false);
            }
            catch (LoomException error)
            {
                store.DroppedErrors.Note(error, "check whether users are enabled");
                await Task.Delay(Pause, stop).ConfigureAwait(false);
            }
        }
    }
}
