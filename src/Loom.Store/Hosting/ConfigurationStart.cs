using Loom.Core.Diagnostics;
using Loom.Core.Hosting;
using Loom.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Loads the configuration sources of a host that read their values from the store.</summary>
/// <remarks>
/// A member that has its data loads them as soon as its store is open. A new member, or one whose cluster has not
/// formed, loads them as soon as it can, and the host starts meanwhile. Its port has to open, because an orchestrator
/// that starts servers one by one would otherwise never start the other members that the cluster waits for. Until the
/// sources are loaded, the readiness check says what the host is waiting for.
/// </remarks>
internal sealed class ConfigurationStart(StoreStart start, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly LogThrottle warnings = new(firstSeconds: 5, longestSeconds: 5);
    private string? said;

    /// <summary>
    /// Connects each configuration source that reads its values from the store to that store, if the store can already
    /// serve it.
    /// </summary>
    /// <returns>The sources that must be attached later, with <see cref="EndAsync"/>.</returns>
    /// <exception cref="LoomException">A value is not text, or the store has failed. The host's start then
    /// fails.</exception>
    public async Task<List<StoreConfigurationSource>> BeginAsync(IEnumerable<StoreConfigurationSource> sources)
    {
        List<StoreConfigurationSource> later = [];
        foreach (StoreConfigurationSource source in sources)
        {
            try
            {
                await source.AttachAsync(start.Store).ConfigureAwait(false);
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.NotInitialized)
            {
                later.Add(source);
                LogFailure(exception);
            }
        }

        return later;
    }

    /// <summary>
    /// Connects the configuration sources that the store could not serve at the host's start. It takes them one after
    /// the other, and retries each until it succeeds.
    /// </summary>
    public async Task EndAsync(IReadOnlyList<StoreConfigurationSource> sources, CancellationToken cancellationToken)
    {
        foreach (StoreConfigurationSource source in sources)
        {
            while (!await TryAttachAsync(source).ConfigureAwait(false))
            {
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }

        if (said is not null)
        {
            start.Store.Awaited = null;
            log.LogInformation(StoreEvents.ConfigurationComplete, "The configuration from the store is complete");
        }
    }

    private async ValueTask<bool> TryAttachAsync(StoreConfigurationSource source)
    {
        try
        {
            await source.AttachAsync(start.Store).ConfigureAwait(false);
            return true;
        }
        catch (LoomException exception)
        {
            // A value that is not text is retried too, so this member continues once the value is fixed in the store.
            LogFailure(exception);
            return false;
        }
    }

    private void LogFailure(LoomException exception)
    {
        string awaited =
            exception.Code == LoomErrorCode.NotInitialized
                ? start.Status?.Raft.Problem ?? "this member has no data yet"
                : exception.Message;
        start.Store.Awaited = $"The configuration from the store is awaited: {awaited}";
        if (awaited == said || !warnings.TryTake())
        {
            return;
        }

        said = awaited;
        log.LogWarning(
            StoreEvents.ConfigurationAwaited,
            "The configuration from the store is awaited: {Awaited}. The application is not ready until it is there",
            awaited
        );
    }
}
