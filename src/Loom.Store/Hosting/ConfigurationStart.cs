using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>
/// Fills the host's configuration from the store. A member that has its state does it before any other service starts.
/// One whose cluster has not formed, or that is new, does it as soon as it can, and the host starts meanwhile: its port
/// has to open, or an orchestrator that starts servers one by one never starts the others that the cluster waits for.
/// Until then the health check of readiness says what is awaited.
/// </summary>
internal sealed class ConfigurationStart(StoreStart start, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(5);

    private string? said;
    private long saidAt;

    /// <summary>Attaches what can be attached now.</summary>
    /// <returns>The rest.</returns>
    /// <exception cref="LoomException">A value is no text, or the store has failed: the start of the host
    /// ends.</exception>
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

    /// <summary>Attaches the rest, one after the other, as soon as each can be.</summary>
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
            // A value that is no text, too: once it is mended in the store, this member goes on by itself.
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
        if (awaited == said || (said is not null && Environment.TickCount64 - saidAt < Quiet.TotalMilliseconds))
        {
            return;
        }

        (said, saidAt) = (awaited, Environment.TickCount64);
        log.LogWarning(
            StoreEvents.ConfigurationAwaited,
            "The configuration from the store is awaited: {Awaited}. The application is not ready until it is there",
            awaited
        );
    }
}
