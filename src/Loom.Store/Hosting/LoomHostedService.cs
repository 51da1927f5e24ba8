using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Loom.Core.Diagnostics;
using Loom.Core.Hosting;
using Loom.Raft;
using Loom.Raft.Options;
using Loom.Store.Replica;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Hosting;

/// <summary>
/// Opens the store when the host starts, and closes it after all other services have stopped. Closing hands leadership
/// over to another member.
/// </summary>
/// <remarks>
/// <para>A quick opening ends before any other service starts, and its errors fail the start. A slow one goes on beside
/// the running host, which is live but not ready until then. Its errors stop the host.</para>
/// <para>The host cannot wait for a large store, because a liveness probe would end it at each start. Nor can it wait
/// for another process to release the data directory, because in an overlapped restart the old process is stopped only
/// after the new one has started.</para>
/// <para>A host that requires configuration from the store does wait for the load. Its services would otherwise bind
/// their options without those keys, and keep the wrong values for good.</para>
/// </remarks>
internal sealed class LoomHostedService(
    StoreStart start,
    Func<LoomOptions> readOptions,
    IEnumerable<StoreConfigurationSource> configurations,
    IHostApplicationLifetime? lifetime
) : IHostedLifecycleService, IAsyncDisposable
{
    private const string ConfigurationCategory = "Loom.Store.Configuration";

    private static readonly TimeSpan LockInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the start waits for an opening that is not known to be slow, such as a replay or a restore.</summary>
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a stop waits for a cancelled opening. A step that takes longer closes the files when it ends. If the
    /// process exits before that, the data is as safe as after a kill.
    /// </summary>
    private static readonly TimeSpan MaxStopDelay = TimeSpan.FromSeconds(5);

    // The token source has no timer, so cancelling it is enough.
    private readonly CancellationTokenSource stop = new();
    private readonly TaskCompletionSource directoryInUse = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock gate = new();
    private readonly OpenProgress progress = new();
    private bool hasBegun;
    private Task opening = Task.CompletedTask;
    private Task configuring = Task.CompletedTask;
    private Task? ending;
    private volatile Exception? lateFailure;

    /// <summary>Opens the store before the host starts. It does nothing if the opening has begun.</summary>
    public Task OpenEarlyAsync() => TryBegin(out _) ? opening : Task.CompletedTask;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        _ = TryBegin(out LoomOptions options);
        using (cancellationToken.Register(Cancel))
        {
            await WaitForOpeningAsync(options)
                .WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (opening.IsCompleted)
        {
            await opening.ConfigureAwait(false);
            return;
        }

        opening = StopHostOnFailureAsync(opening, options);
        cancellationToken.ThrowIfCancellationRequested();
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
        await DisposeAsync().ConfigureAwait(false);
        await start.DisposeAsync().ConfigureAwait(false);
        if (lateFailure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>Ends the opening, also in a host that is disposed of without a stop.</summary>
    public async ValueTask DisposeAsync()
    {
        Cancel();
        ending ??= Task.WhenAll(opening, configuring).WaitAsync(MaxStopDelay);
        await ending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static ILogger Log(LoomOptions options, string category = "Loom.Store") =>
        options.LoggerFactory?.CreateLogger(category) ?? NullLogger.Instance;

    /// <summary>Begins the opening, and returns false if that has been done before.</summary>
    private bool TryBegin(out LoomOptions options)
    {
        options = readOptions();
        lock (gate)
        {
            if (hasBegun)
            {
                return false;
            }

            hasBegun = true;
            if (options.TestReplica is null)
            {
                start.Replica.Begin(progress, options.RequestTimeout);
            }

            // Services that wait for the store would hold up the stop, so the opening ends before they are stopped.
            _ = lifetime?.ApplicationStopping.Register(Cancel);
            opening = OpenAsync(options, stop.Token);
            return true;
        }
    }

    private void Cancel()
    {
        start.Replica.Fail(new OperationCanceledException());
        stop.Cancel();
    }

    /// <summary>Completes when the other services may start. Without a limit here, the host's startup timeout is one.</summary>
    private async Task WaitForOpeningAsync(LoomOptions options)
    {
        if (configurations.Any(source => source.WaitForFirstLoad))
        {
            await opening.ConfigureAwait(false);
            return;
        }

        Task brief = Task.WhenAny(opening, progress.FoundSlow, directoryInUse.Task).WaitAsync(MaxStartDelay);
        await brief.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompleted || directoryInUse.Task.IsCompleted || configurations.All(source => source.IsOptional))
        {
            return;
        }

        Log(options, ConfigurationCategory)
            .LogWarning(
                StoreEvents.ConfigurationAwaited,
                "The application starts and listens only when the store is open, because its configuration is there. To listen meanwhile, set LoomConfigurationOptions.Optional, and read those settings with IOptionsMonitor"
            );
        await Task.WhenAny(opening, directoryInUse.Task).ConfigureAwait(false);
    }

    private async Task OpenAsync(LoomOptions options, CancellationToken cancellationToken)
    {
        ConfigurationStart configuration = new(start, Log(options, ConfigurationCategory));
        List<StoreConfigurationSource> later;
        StoreReplica? replica = null;
        try
        {
            replica = await OpenWhenFreeAsync(options, cancellationToken).ConfigureAwait(false);
            progress.Begin(static () => "The host checks its maps and loads its configuration");
            start.Replica.OpenForCheck(replica);
            await start.RunChecksAsync(cancellationToken).ConfigureAwait(false);
            later = await configuration.BeginAsync(configurations).ConfigureAwait(false);
            if (!start.Replica.TryComplete(replica))
            {
                throw new OperationCanceledException(cancellationToken);
            }
        }
        catch (Exception exception)
        {
            start.Replica.Fail(exception);
            if (replica is not null)
            {
                await replica.DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }

        StoreConfigurationSource[] first = [.. later.Where(source => source.WaitForFirstLoad)];
        await configuration.EndAsync(first, cancellationToken).ConfigureAwait(false);
        configuring = configuration.EndAsync([.. later.Except(first)], cancellationToken);
        start.SetOpened();
    }

    /// <summary>Opens the replica, and tries again while another process holds the data directory.</summary>
    private async Task<StoreReplica> OpenWhenFreeAsync(LoomOptions options, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            bool mayWait = Stopwatch.GetElapsedTime(began) < options.DirectoryLockTimeout;
            try
            {
                return await LoomStoreFactory
                    .OpenAsync(options, progress, start.Replica.History, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (LoomException exception)
                when (mayWait && exception.InnerException is RaftException { IsDirectoryInUse: true })
            {
                if (isFirst)
                {
                    NoteDirectoryInUse(options);
                }
            }

            await Task.Delay(LockInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private void NoteDirectoryInUse(LoomOptions options)
    {
        progress.Begin(() => $"Another process holds the data directory {options.DataDirectory}");
        Log(options)
            .LogWarning(
                StoreEvents.DirectoryAwaited,
                "Another process holds the data directory {Directory}. This one waits up to {Timeout} for it, and is not ready until then",
                options.DataDirectory,
                OptionText.Duration(options.DirectoryLockTimeout)
            );
        directoryInUse.SetResult();
    }

    private async Task StopHostOnFailureAsync(Task slow, LoomOptions options)
    {
        try
        {
            await slow.ConfigureAwait(false);
        }
        // The host may be stopping already, because a service that waited has got the same error.
        catch (Exception exception) when (exception is not OperationCanceledException || !stop.IsCancellationRequested)
        {
            lateFailure = exception;
            Log(options)
                .LogCritical(
                    StoreEvents.OpenFailed,
                    "The store cannot be opened, so the host stops: {Reason}",
                    exception.Message
                );
            lifetime?.StopApplication();
        }
    }
}
