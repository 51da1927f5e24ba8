using System.Globalization;
using System.Threading.Channels;
using Loom.Store.Diagnostics;
using Loom.Store.Locks;
using Loom.Store.Model;
using Loom.Store.Records;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Keeps the indexes of one declared map correct, in the background (rule X7).</summary>
/// <remarks>
/// It announces which indexes this process has, stores their definitions, and then watches the map's index states
/// and processes. Of all processes that have an index, the one that has run longest does the work on it
/// (<see cref="IndexWork"/>). That choice only avoids duplicate work, so it needs no fence.
/// </remarks>
internal sealed class IndexMaintenance(ILoomStore store, MapIndexes map, RenewedLease lease, ILogger? log)
{
    /// <summary>
    /// The maximum time between two checks of whether a map's indexes need work, even if no watch has reported a
    /// change.
    /// </summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The minimum time between two checks of whether a map's indexes need work. It lets the starts of many
    /// processes share one check.
    /// </summary>
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(20);

    private readonly Channel<bool> changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );
    private readonly IndexWork[] work = [.. map.All.Select(index => new IndexWork(store, map, index, log))];
    private readonly byte[] ownKey =
    [
        .. map.Keys.Processes.Start.Span,
        .. KeyText.Bytes(lease.Id.ToString("x", CultureInfo.InvariantCulture)),
    ];
    private string? lastError;

    /// <summary>
    /// Maintains the indexes until the token is cancelled. It logs errors and retries, and never throws.
    /// </summary>
    public async Task RunAsync(CancellationToken ending)
    {
        for (int failures = 0; !ending.IsCancellationRequested; )
        {
            try
            {
                await Task.Delay(failures == 0 ? TimeSpan.Zero : Retries.Doubled(FirstPause, failures), ending)
                    .ConfigureAwait(false);
                await FollowAsync(ending).ConfigureAwait(false);
            }
            catch (Exception error) when (!ending.IsCancellationRequested)
            {
                failures = lastError is null ? 1 : failures + 1;
                await ReportAsync(error).ConfigureAwait(false);
            }
            catch (Exception) when (ending.IsCancellationRequested)
            {
                // The host stops, or the lease is lost.
            }
        }
    }

    private void Wake() => changes.Writer.TryWrite(true);

    private async ValueTask ReportAsync(Exception error)
    {
        if (error is LoomException { Code: LoomErrorCode.LeaseNotFound })
        {
            await lease.LoseAsync("its lease has ended").ConfigureAwait(false);
        }
        else if (error.Message != lastError)
        {
            log?.LogWarning(
                StoreEvents.IndexWorkFailed,
                "The indexes of the map {Map} could not be maintained. This is tried again: {Message}",
                map.Name,
                error.Message
            );
        }

        lastError = error.Message;
    }

    /// <summary>
    /// Checks whether the map's indexes need work whenever the state of an index changes, or a process that declares the
    /// map comes or goes. It ends only with an exception.
    /// </summary>
    private async Task FollowAsync(CancellationToken ending)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(ending);
        Revision from = (await store.ReadBarrierAsync(ending).ConfigureAwait(false)).Next;
        KeyRange[] ranges = [map.Keys.IndexStates, map.Keys.Processes];
        Task[] watches = Array.ConvertAll(ranges, range => WatchAsync(range, from, stop.Token));
        try
        {
            while (true)
            {
                await LookAsync(ending).ConfigureAwait(false);
                lastError = null;
                await Task.Delay(ShortestWait, ending).ConfigureAwait(false);
                await WaitAsync(ending).ConfigureAwait(false);
                await (Array.Find(watches, watch => watch.IsCompleted) ?? Task.CompletedTask).ConfigureAwait(false);
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(watches).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchAsync(KeyRange range, Revision from, CancellationToken ct)
    {
        try
        {
            await foreach (WatchBatch _ in store.WatchAsync(range, from, ct).ConfigureAwait(false))
            {
                Wake();
            }
        }
        finally
        {
            Wake();
        }
    }

    private async Task WaitAsync(CancellationToken ending)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(ending);
        limit.CancelAfter(LongestWait);
        await ((Task)changes.Reader.ReadAsync(limit.Token).AsTask()).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
        );
        ending.ThrowIfCancellationRequested();
    }

    private async Task LookAsync(CancellationToken ct)
    {
        if (await store.GetAsync(ownKey, ReadConsistency.Local, ct).ConfigureAwait(false) is null)
        {
            await store
                .PutAsync(ownKey.AsMemory(), IndexDefinitions.WriteProcess(map).AsMemory(), new LeaseId(lease.Id), ct)
                .ConfigureAwait(false);
        }

        await new IndexDefinitions(store, map).SynchronizeAsync(ct).ConfigureAwait(false);
        RangeResult processes = await store
            .RangeAsync(map.Keys.Processes, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        StoredIndex[] stored = await map.ReadStoredAsync(new Reader(store), ct).ConfigureAwait(false);
        foreach (IndexWork one in work)
        {
            KeyValue? oldest = processes
                .KeyValues.Where(process => IndexDefinitions.ProcessHas(process, one.Id))
                .MinBy(process => process.CreateRevision);
            if (
                oldest?.Key.Span.SequenceEqual(ownKey) == true
                && Array.Find(stored, index => index.Id == one.Id) is { } state
            )
            {
                await one.DoAsync(state, ct).ConfigureAwait(false);
            }
        }
    }
}
