using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Extensions.Caching;

/// <summary>
/// Invalidates the in-memory entries of this server's HybridCache when other servers set or remove them.
/// </summary>
/// <remarks>By itself, HybridCache reads the time of a tag's removal once, and believes it until the process ends. So
/// this service watches the cache's prefix in the store, and repeats each change of another server as a
/// <see cref="LocalRemoval"/>. If it may have missed changes, it invalidates all entries.</remarks>
internal sealed class HybridCacheFollower(StoreCache cache, IServiceProvider services, ILogger log)
    : IHostedLifecycleService,
        IDisposable
{
    private const string AllEntries = LocalRemoval.TagPrefix + "*";

    // A key that no caller would choose. Removing it shows whether a HybridCache keeps its entries in this cache.
    private const string Probe = "__LOOM_PROBE__";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestSkew = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource stop = new();
    private Task following = Task.CompletedTask;

    /// <summary>
    /// Starts to watch the cache's keys for changes by other servers. No service has started yet that could read the
    /// cache.
    /// </summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        following = RunAsync(stop.Token);
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stops watching the cache's keys. That happens only after all services have stopped, because requests are served
    /// until then.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A host may be disposed of without a stop. The token source has no timer, so once cancelled it holds nothing.
    public void Dispose() => stop.Cancel();

    private async Task RunAsync(CancellationToken stopped)
    {
        await cache.WaitUntilOpenAsync(stopped).ConfigureAwait(false);
        string? said = null;
        while (true)
        {
            try
            {
                await FollowAsync(stopped).ConfigureAwait(false);
                return;
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.NotInitialized)
            {
                // A new member serves no reads either, and the store logs what it waits for.
            }
            catch (Exception exception) when (!stopped.IsCancellationRequested)
            {
                if (exception.Message != said)
                {
                    said = exception.Message;
                    log.LogWarning(
                        ExtensionEvents.CacheNotFollowed,
                        exception,
                        "HybridCache does not learn what other servers change. This is tried again each second"
                    );
                }
            }

            await Task.Delay(Pause, stopped).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Watches the cache and invalidates entries, until the watch fails. It returns at once if no HybridCache uses this
    /// cache.
    /// </summary>
    private async Task FollowAsync(CancellationToken stopped)
    {
        // Fix the start of the watch before any HybridCache is created, because a new one reads at once.
        IAsyncEnumerable<WatchBatch> changes = cache.WatchAsync(stopped);
        bool mayHaveMissed = cache.WasRead;
        List<HybridCache> hybrids = await FindAsync().ConfigureAwait(false);
        if (hybrids.Count == 0)
        {
            return;
        }

        if (mayHaveMissed)
        {
            await RemoveAsync(hybrids, [AllEntries]).ConfigureAwait(false);
        }

        await foreach (WatchBatch batch in changes.ConfigureAwait(false))
        {
            await TakeAsync(hybrids, batch, stopped).ConfigureAwait(false);
        }
    }

    private async Task<List<HybridCache>> FindAsync()
    {
        List<HybridCache> found = [];
        foreach (
            HybridCache hybrid in services
                .GetServices<HybridCache>()
                .Concat(services.GetKeyedServices<HybridCache>(KeyedService.AnyKey))
        )
        {
            if (await LocalRemoval.RunAsync(hybrid, Probe).ConfigureAwait(false))
            {
                found.Add(hybrid);
            }
            else
            {
                log.LogInformation(
                    ExtensionEvents.HybridCacheElsewhere,
                    "{Type} does not keep its entries in Loom's cache, and is not told of changes there",
                    hybrid.GetType()
                );
            }
        }

        return found;
    }

    private async Task TakeAsync(List<HybridCache> hybrids, WatchBatch batch, CancellationToken stopped)
    {
        List<string> keys = [];
        List<string> tags = [];
        long latest = 0;
        foreach (WatchEvent change in batch.Events)
        {
            CacheEntry? entry = CacheEntry.Decode(change.KeyValue.Value);
            if (entry?.Writer == cache.Writer)
            {
                continue;
            }

            string key = cache.NameOf(change.KeyValue.Key);
            if (!key.StartsWith(LocalRemoval.TagPrefix, StringComparison.Ordinal))
            {
                keys.Add(key);
            }
            else if (entry is { Value: var stamp })
            {
                tags.Add(key);
                latest = Math.Max(
                    latest,
                    stamp.Length == sizeof(long) ? BinaryPrimitives.ReadInt64LittleEndian(stamp.FirstSpan) : 0
                );
            }
        }

        // HybridCache drops what is older than the removal, which it dates by this server's clock. If the other
        // server's clock is ahead, its entries look newer than that. So the removal is repeated when this clock has
        // caught up.
        long ahead = latest - cache.Now;
        await RemoveAsync(hybrids, [.. tags, .. keys]).ConfigureAwait(false);
        if (ahead > 0)
        {
            await Task.Delay(
                    TimeSpan.FromTicks(Math.Min(ahead + (20 * TimeSpan.TicksPerMillisecond), LongestSkew.Ticks)),
                    stopped
                )
                .ConfigureAwait(false);
            await RemoveAsync(hybrids, tags).ConfigureAwait(false);
        }
    }

    private static async Task RemoveAsync(List<HybridCache> hybrids, List<string> keys)
    {
        foreach (HybridCache hybrid in hybrids)
        {
            foreach (string key in keys)
            {
                await LocalRemoval.RunAsync(hybrid, key).ConfigureAwait(false);
            }
        }
    }
}
