using System.Diagnostics.CodeAnalysis;
using Loom.Core.Locks;

namespace Loom.Core.Subscriptions;

/// <summary>
/// Runs a subscription while this process is elected to do so. It delivers what is left of the initial copy of the map,
/// and then the changes. Any error ends this leadership, and the next leader, here or in another process, continues
/// from the stored state.
/// </summary>
internal sealed class SubscriptionTerm<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
    TValue
>(LoomMap<TKey, TValue> map, SubscriptionProcess process, LockHandle lead)
    where TKey : notnull
{
    private const string HistoryGone =
        "The history that the subscription needs is gone. It lagged for longer than MaxLag, the quota needed the space, or a caller has compacted it.";

    /// <summary>How often a target that gets no batches is asked for its position, to notice that it was restored.</summary>
    private static readonly TimeSpan AskInterval = TimeSpan.FromMinutes(1);

    private readonly SubscriptionLedger ledger = new(process, lead);
    private readonly SubscriptionReader<TKey, TValue> reader = new(map.Layout, process);
    private long askedAt = map.Store.Time.GetTimestamp();

    public async Task RunAsync(CancellationToken ct)
    {
        await RestorePause
            .WaitAsync(map.Store, $"The subscription {process.Keys}", process.Log, ct)
            .ConfigureAwait(false);

        await ledger.LoadAsync(ct).ConfigureAwait(false);
        try
        {
            // A class that does not fit the map must not start a copy, which may clear the target.
            await map.Layout.Shape.CheckReadAsync(map.Store, hasRecord: false, ct).ConfigureAwait(false);
            ledger.GiveWayToNewerVersion();
            await WithHandlerAsync(async handler =>
                    await ledger
                        .ReconcileAsync(await handler.GetPositionAsync(ct).ConfigureAwait(false), ct)
                        .ConfigureAwait(false)
                )
                .ConfigureAwait(false);
            while (true)
            {
                ct.ThrowIfCancellationRequested();
                bool copies = ledger.Done.CopyReason is not null || ledger.HasOtherVersion;
                await (copies ? CopyPageAsync(ct) : FollowAsync(ct)).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            await ledger.CloseAsync(ct.IsCancellationRequested ? null : exception).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Delivers the next page of a full copy of the map to the subscriber. All pages show one revision, also if the
    /// leader changes between them.
    /// </summary>
    private async Task CopyPageAsync(CancellationToken ct)
    {
        SubscriptionProgress done = ledger.Done;
        List<LoomChange<TKey, TValue>> puts = [];
        byte[]? last = [];
        try
        {
            if (done.CopiedThrough is { } after && !ledger.HasOtherVersion)
            {
                (puts, last) = await reader.ReadPageAsync(done.Revision, after, ct).ConfigureAwait(false);
            }
            else if (ledger.HasFed)
            {
                // The first batch may clear the target. Old rows are better than a copy that this process cannot finish.
                await reader.RequireReadableAsync(done.Revision, ct).ConfigureAwait(false);
            }
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.Compacted)
        {
            await ledger.StartCopyAsync(HistoryGone, ct).ConfigureAwait(false);
            return;
        }

        // Only now, so that a version which cannot read the map leaves no copy behind for the other one to send.
        ledger.StartCopyForVersion();
        SubscriptionProgress next = last is null ? new(done.Revision, null) : ledger.Done with { CopiedThrough = last };
        await DeliverAsync(puts, next, ct).ConfigureAwait(false);
    }

    /// <summary>
    /// Watches the map, and delivers its changes to the subscriber. It returns only if the subscription must start over
    /// with a full copy of the map.
    /// </summary>
    private async Task FollowAsync(CancellationToken ct)
    {
        ChangeFeed feed = new(map.Store, reader.Records, new Revision(ledger.Done.Revision).Next, ct);
        await using (feed.ConfigureAwait(false))
        {
            while (await TakeAsync(feed, ct).ConfigureAwait(false) is { } batch)
            {
                if (batch.Events is [{ } oldest, ..])
                {
                    ledger.FallBehind(oldest.KeyValue.ModRevision);
                }

                await DeliverChangesAsync(batch, ct).ConfigureAwait(false);
                if (!feed.IsReady)
                {
                    await ledger.RestAsync().ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>
    /// Waits for the next changes of the subscribed map. It returns null if the watch cannot deliver them, and a full
    /// copy of the map was started in their place.
    /// </summary>
    private async Task<WatchBatch?> TakeAsync(ChangeFeed feed, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        while (!await feed.WaitAsync(AskInterval - map.Store.Time.GetElapsedTime(askedAt)).ConfigureAwait(false))
        {
            await WithHandlerAsync(handler => RequirePositionAsync(handler, ct)).ConfigureAwait(false);
        }

        try
        {
            return await feed.TakeAsync().ConfigureAwait(false);
        }
        catch (LoomException error)
            when (error.Code is LoomErrorCode.Compacted or LoomErrorCode.WatchLost or LoomErrorCode.Corruption)
        {
            string reason = error.Code == LoomErrorCode.Compacted ? HistoryGone : error.Message;
            await ledger.StartCopyAsync(reason, ct).ConfigureAwait(false);
            return null;
        }
    }

    private async Task DeliverChangesAsync(WatchBatch batch, CancellationToken ct)
    {
        (IReadOnlyList<WatchEvent> events, bool hasSwap) = await UniqueOrder
            .ApplyAsync(process, batch.Events, ct)
            .ConfigureAwait(false);
        List<LoomChange<TKey, TValue>> changes = await reader.ReadAsync(events, ct).ConfigureAwait(false);
        if (changes.Count == 0)
        {
            ledger.Pass(batch.Revision);
            return;
        }

        try
        {
            await DeliverAsync(changes, new(batch.Revision.Number, null), ct).ConfigureAwait(false);
        }
        catch (Exception error)
            when (hasSwap && error is not (LoomException or SubscriptionException or OperationCanceledException))
        {
            throw new SubscriptionException(
                $"The target has failed with {error.GetType().Name} at a batch in which records swap the values of a unique index. The batch is retried. If the target has the same constraint, let it check that at the commit (DEFERRABLE INITIALLY DEFERRED), or set SubscriptionOptions.SplitsSwaps.",
                error
            );
        }
    }

    /// <summary>
    /// Passes one batch of changes to the subscriber. A fenced write before that proves that this process still leads
    /// the subscription.
    /// </summary>
    private Task DeliverAsync(
        List<LoomChange<TKey, TValue>> changes,
        SubscriptionProgress next,
        CancellationToken ct
    ) =>
        WithHandlerAsync(async handler =>
        {
            SubscriptionProgress done = ledger.Done;
            await RequirePositionAsync(handler, ct).ConfigureAwait(false);
            SubscriptionBatch<TKey, TValue> batch = new()
            {
                Changes = changes,
                Position = await ledger.OfferAsync(next).ConfigureAwait(false),
                PreviousPosition = done.Position,
                Revision = new Revision(next.Revision),
                CopyReason = done.CopyReason,
                EndsCopy = done.CopyReason is not null && next.CopyReason is null,
            };
            bool beginsCopy = done is { CopyReason: not null, CopiedThrough: null };
            await (beginsCopy ? handler.BeginCopyAsync(batch, ct) : handler.HandleAsync(batch, ct)).ConfigureAwait(
                false
            );
            ledger.Confirm();
        });

    private async Task RequirePositionAsync(LoomSubscription<TKey, TValue> handler, CancellationToken ct)
    {
        string? target = await handler.GetPositionAsync(ct).ConfigureAwait(false);
        askedAt = map.Store.Time.GetTimestamp();
        if (target != LoomSubscription.PositionNotKept && target != ledger.Done.Position)
        {
            throw WrongPosition(target, ledger.Done.Position);
        }
    }

    private Task WithHandlerAsync(Func<LoomSubscription<TKey, TValue>, Task> use) =>
        process.WithHandler(handler => use((LoomSubscription<TKey, TValue>)handler));

    private SubscriptionException WrongPosition(string? target, string? expected) =>
        new(
            $"The target of the subscription {process.Keys} has the position '{target}', and its last batch had '{expected}'. No further batch was delivered, and a new copy follows. If this repeats, let BeginCopyAsync and HandleAsync store batch.Position, and let GetPositionAsync return it."
        );
}
