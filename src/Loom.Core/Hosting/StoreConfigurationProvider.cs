using Loom.Core.Model;
using Microsoft.Extensions.Configuration;

namespace Loom.Core.Hosting;

/// <summary>
/// Provides configuration from keys of the store. It reads them from the local replica, and then follows them with a
/// watch. Its data is replaced as a whole with each change, so a reader never sees half of a transaction.
/// </summary>
/// <param name="options">The options, which say which keys to read.</param>
/// <param name="store">The store, or null if <see cref="AttachAsync"/> will pass it later.</param>
internal sealed class StoreConfigurationProvider(LoomConfigurationOptions options, ILoomStore? store)
    : ConfigurationProvider,
        IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConfigurationPairs pairs = new ConfigurationPairs(options);
    private readonly KeyRange range = KeyRange.Prefix(options.Prefix);
    private readonly Lock gate = new();
    private readonly CancellationTokenSource stop = new();
    private Task? following;

    /// <summary>
    /// Loads the configuration's keys from a store that has just been opened, and starts to watch them for changes.
    /// </summary>
    /// <exception cref="LoomException">The store cannot be read. The provider then waits for the next call.</exception>
    public async ValueTask AttachAsync(ILoomStore opened)
    {
        store = opened;
        try
        {
            await LoadAsync().ConfigureAwait(false);
        }
        catch
        {
            store = null;
            throw;
        }

        Announce();
    }

    /// <summary>
    /// Loads the keys synchronously, as .NET's configuration requires. On a client, that blocks the thread for the
    /// read.
    /// </summary>
#pragma warning disable RS0030 // .NET's configuration has no asynchronous load. A host uses AttachAsync.
    public override void Load() => LoadAsync().GetAwaiter().GetResult();
#pragma warning restore RS0030

    private async Task LoadAsync()
    {
        if (store is not { } known)
        {
            return;
        }

        Revision at = default;
        try
        {
            at = await ReadAllAsync(known, isLoad: true).ConfigureAwait(false);
        }
        catch (LoomException exception) when (options.Optional && exception.Code != LoomErrorCode.InvalidConfiguration)
        {
            Tell(exception);
        }

        lock (gate)
        {
            following ??= FollowAsync(known, at, stop.Token);
        }
    }

    /// <summary>Stops following changes. The settings that were read stay.</summary>
    public void Dispose() => stop.Cancel();

    /// <summary>
    /// Applies all changes after a revision, and reads all keys again whenever the watch ends. The default revision
    /// means that nothing could be read yet.
    /// </summary>
    private async Task FollowAsync(ILoomStore known, Revision from, CancellationToken stopped)
    {
        bool wasOpen = false;
        try
        {
            while (true)
            {
                (from, LoomException? end) =
                    from.Number == 0 ? await ReadAgainAsync(known).ConfigureAwait(false) : (from, null);
                if (end is null)
                {
                    wasOpen = true;
                    end = await WatchAsync(known, from, stopped).ConfigureAwait(false);
                }

                if (wasOpen && end.Code == LoomErrorCode.Stopped)
                {
                    // The store was closed by the code that shuts this process down. What was read stays, and nothing
                    // went wrong. A store that was never open is still being opened.
                    return;
                }

                Tell(end);
                from = default;
                await Task.Delay(Pause, stopped).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) { }
    }

    private async Task<LoomException> WatchAsync(ILoomStore known, Revision from, CancellationToken stopped)
    {
        try
        {
            WatchQuery changes = new(range) { From = from.Next };
            await foreach (WatchBatch batch in known.WatchAsync(changes, stopped).ConfigureAwait(false))
            {
                Take(batch.Events);
            }

            return Refusals.Closed();
        }
        catch (LoomException end)
        {
            return end;
        }
        catch (ObjectDisposedException)
        {
            return Refusals.Closed();
        }
    }

    private async ValueTask<(Revision At, LoomException? Error)> ReadAgainAsync(ILoomStore known)
    {
        try
        {
            Revision at = await ReadAllAsync(known, isLoad: false).ConfigureAwait(false);
            Announce();
            return (at, null);
        }
        catch (LoomException exception)
        {
            return (default, exception);
        }
    }

    /// <summary>
    /// Reads all keys under the prefix. A configuration may outlive its store, so a store that was disposed of is
    /// reported as stopped.
    /// </summary>
    private async ValueTask<RangeResult> ReadRangeAsync(ILoomStore known)
    {
        try
        {
            return known is ILoomLocalStore local
                ? local.Range(range)
                : await known.RangeAsync(range, ReadConsistency.Local).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            throw Refusals.Closed();
        }
    }

    private async ValueTask<Revision> ReadAllAsync(ILoomStore known, bool isLoad)
    {
        RangeResult read = await ReadRangeAsync(known).ConfigureAwait(false);
        lock (gate)
        {
            LoomException? error = pairs.Replace(read.KeyValues);
            if (isLoad && error is not null)
            {
                throw error;
            }

            Data = pairs.ToData();
            if (error is not null)
            {
                Tell(error);
            }
        }

        return read.Revision;
    }

    private void Take(IReadOnlyList<WatchEvent> events)
    {
        if (events.Count == 0)
        {
            return;
        }

        lock (gate)
        {
            foreach (WatchEvent change in events)
            {
                if (pairs.Take(change) is { } error)
                {
                    Tell(error);
                }
            }

            Data = pairs.ToData();
        }

        Announce();
    }

    /// <summary>
    /// Tells the listeners of a change. A listener's exception does not end the provider: the data is already updated,
    /// and later changes still arrive.
    /// </summary>
    private void Announce()
    {
        try
        {
            OnReload();
        }
        // A listener may throw anything, and no caller would handle it.
        catch (Exception exception)
        {
            Exception cause = exception.GetBaseException();
            Tell(
                new LoomException(
                    LoomErrorCode.InvalidConfiguration,
                    $"what listens for changes of the configuration threw {cause.GetType().Name}: {cause.Message} The configuration itself is taken over, and followed on.",
                    inner: exception
                )
            );
        }
    }

    private void Tell(LoomException error)
    {
        try
        {
            options.OnError?.Invoke(error);
        }
        // The option promises that exceptions of the callback are ignored.
        catch (Exception) { }
    }
}
