using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Hosting;

/// <summary>
/// Opens the store before any other service of the host starts, and closes it after all have stopped (handing
/// leadership over).
/// </summary>
internal sealed class LoomHostedService(
    StoreStart start,
    Func<LoomOptions> readOptions,
    IEnumerable<StoreConfigurationSource> configurations
) : IHostedLifecycleService, IDisposable
{
    private readonly CancellationTokenSource stop = new();
    private Task configuring = Task.CompletedTask;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        LoomOptions options = readOptions();
        start.Store.Open(await LoomStoreFactory.OpenAsync(options, cancellationToken).ConfigureAwait(false));
        ConfigurationStart configuration = new(
            start,
            options.LoggerFactory?.CreateLogger("Loom.Store.Configuration") ?? NullLogger.Instance
        );
        List<StoreConfigurationSource> later = configuration.Begin(configurations);
        StoreConfigurationSource[] first = [.. later.Where(source => source.HoldsStart)];

        // The host's start-up timeout bounds it.
        await configuration.EndAsync(first, cancellationToken).ConfigureAwait(false);
        configuring = configuration.EndAsync([.. later.Except(first)], stop.Token);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await configuring.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await start.DisposeAsync().ConfigureAwait(false);
    }

    public void Dispose() => stop.Dispose();
}
