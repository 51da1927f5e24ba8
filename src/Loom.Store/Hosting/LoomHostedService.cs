using System.Diagnostics;
using Loom.Core.Diagnostics;
using Loom.Core.Hosting;
using Loom.Raft;
using Loom.Raft.Options;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Hosting;

/// <summary>
/// Opens the store before any other service of the host starts, and closes it after all have stopped. Closing hands
/// leadership over to another member.
/// </summary>
/// <remarks>
/// If another process holds the data directory, the host starts without the store and is not ready until the directory
/// is free. It cannot wait, because in an overlapped restart the old process is stopped only after the new one has
/// started.
/// </remarks>
internal sealed class LoomHostedService(
    StoreStart start,
    Func<LoomOptions> readOptions,
    IEnumerable<StoreConfigurationSource> configurations,
    IHostApplicationLifetime? lifetime
) : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan LockInterval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource stop = new();
    private Task opening = Task.CompletedTask;
    private Task configuring = Task.CompletedTask;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        LoomOptions options = readOptions();
        if (
            await TryOpenAsync(options, options.DirectoryLockTimeout > TimeSpan.Zero, cancellationToken)
                .ConfigureAwait(false)
        )
        {
            await ConfigureAsync(options, cancellationToken).ConfigureAwait(false);
            return;
        }

        start.Store.Awaited = $"Another process holds the data directory {options.DataDirectory}.";
        Log(options)
            .LogWarning(
                StoreEvents.DirectoryAwaited,
                "Another process holds the data directory {Directory}. This one waits up to {Timeout} for it, and is not ready until then",
                options.DataDirectory,
                OptionText.Duration(options.DirectoryLockTimeout)
            );
        if (configurations.Any(source => source.WaitForFirstLoad))
        {
            await OpenWhenFreeAsync(options, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            opening = OpenOrStopHostAsync(options, stop.Token);
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Closes the store, after all other services of the host have stopped.</summary>
    /// <exception cref="LoomException">The store could not be opened after the host had started. Throwing here ends the
    /// process with an error, as a failed start does.</exception>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await configuring.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await start.DisposeAsync().ConfigureAwait(false);
        if (opening.IsFaulted)
        {
            await opening.ConfigureAwait(false);
        }
    }

    // A host may be disposed of without a stop. The token source has no timer, so cancelling it is enough.
    public void Dispose() => stop.Cancel();

    private static ILogger Log(LoomOptions options, string category = "Loom.Store") =>
        options.LoggerFactory?.CreateLogger(category) ?? NullLogger.Instance;

    /// <summary>
    /// Opens the store. Returns false if another process holds the data directory and <paramref name="mayWait"/> is
    /// true.
    /// </summary>
    private async Task<bool> TryOpenAsync(LoomOptions options, bool mayWait, CancellationToken cancellationToken)
    {
        try
        {
            start.Store.Open(await LoomStoreFactory.OpenAsync(options, cancellationToken).ConfigureAwait(false));
            return true;
        }
        catch (LoomException exception)
            when (mayWait && exception.InnerException is RaftException { IsDirectoryInUse: true })
        {
            return false;
        }
    }

    private async Task OpenWhenFreeAsync(LoomOptions options, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        bool mayWait;
        do
        {
            await Task.Delay(LockInterval, cancellationToken).ConfigureAwait(false);
            mayWait = Stopwatch.GetElapsedTime(began) < options.DirectoryLockTimeout;
        } while (!await TryOpenAsync(options, mayWait, cancellationToken).ConfigureAwait(false));
        await ConfigureAsync(options, cancellationToken).ConfigureAwait(false);
    }

    private async Task OpenOrStopHostAsync(LoomOptions options, CancellationToken stopped)
    {
        try
        {
            await OpenWhenFreeAsync(options, stopped).ConfigureAwait(false);
        }
        catch (Exception exception) when (!stopped.IsCancellationRequested)
        {
            Log(options)
                .LogCritical(
                    StoreEvents.OpenFailed,
                    "The store cannot be opened, so the host stops: {Reason}",
                    exception.Message
                );
            lifetime?.StopApplication();
            throw;
        }
    }

    private async Task ConfigureAsync(LoomOptions options, CancellationToken cancellationToken)
    {
        ConfigurationStart configuration = new(start, Log(options, "Loom.Store.Configuration"));
        List<StoreConfigurationSource> later = await configuration.BeginAsync(configurations).ConfigureAwait(false);
        if (later.Count == 0)
        {
            start.Store.Awaited = null;
        }

        StoreConfigurationSource[] first = [.. later.Where(source => source.WaitForFirstLoad)];

        // This wait has no limit of its own. The host's startup timeout ends it.
        await configuration.EndAsync(first, cancellationToken).ConfigureAwait(false);
        configuring = configuration.EndAsync([.. later.Except(first)], stop.Token);
        start.SetOpened();
    }
}
