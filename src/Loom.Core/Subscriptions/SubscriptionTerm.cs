using System.Diagnostics.CodeAnalysis;
using Loom.Store.Diagnostics;
using Loom.Store.Records;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Subscriptions;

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
    private const int CopyPageRecords = 1000;
    private const string HistoryGone =
        "The history that the subscription needs is gone. It lagged for longer than MaxLag, the quota needed the space, or a caller has compacted it.";

    private readonly SubscriptionLedger ledger = new(process, lead);
    private readonly KeyRange records = KeyText.Prefix(map.Layout.RecordPrefix);
    private readonly TypedWatch<TKey, TValue> reader = new(
        pair => map.Layout.ReadKey(map.Layout.IdOf(pair)),
        pair => map.Layout.ReadValue(map.Layout.IdOf(pair), pair)
    )
    {
        Skipped = (pair, error) =>
            process.Log?.LogWarning(
                StoreEvents.SubscriptionSkips,
                "The subscription {Subscription} leaves out a change of revision {Revision} that it cannot read. The record was corrected since, and the target gets that correction. {Error}",
                process.Keys,
                pair.ModRevision,
                error.Message
            ),
    };

    public async Task RunAsync(CancellationToken ct)
    {
        await ledger.LoadAsync(ct).ConfigureAwait(false);
        try
        {
            await WithHandlerAsync(async handler =>
                    await ledger
                        .ReconcileAsync(await handler.GetPositionAsync(ct).ConfigureAwait(false), ct)
                        .ConfigureAwait(false)
                )
                .ConfigureAwait(false);
            while (true)
            {
                ct.ThrowIfCancellationRequested();
                await (ledger.Done.CopyReason is null ? FollowAsync(ct) : CopyPageAsync(ct)).ConfigureAwait(false);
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
        if (done.CopiedThrough is not { } last)
        {
            await DeliverAsync([], done with { CopiedThrough = [] }, ct).ConfigureAwait(false);
            return;
        }

        RangeQuery query = new(last.Length == 0 ? records : Scan.Behind(records, last, isDescending: false))
        {
            Revision = new Revision(done.Revision),
            Limit = CopyPageRecords,
            SkipsCount = true,
        };
        RangeResult page;
        try
        {
            page = await Scan.StepAsync(new Reader(map.Store), query, ReadConsistency.Local, ct).ConfigureAwait(false);
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.Compacted)
        {
            await ledger.StartCopyAsync(HistoryGone, ct).ConfigureAwait(false);
            return;
        }

        SubscriptionProgress next =
            page.HasMore && page.KeyValues.Count > 0
                ? done with
                {
                    CopiedThrough = page.KeyValues[^1].Key.ToArray(),
                }
                : new(done.Revision, null);
        IEnumerable<WatchEvent> puts = page.KeyValues.Select(pair => new WatchEvent(WatchEventKind.Put, pair));
        await DeliverAsync(await ReadAsync(puts, ct).ConfigureAwait(false), next, ct).ConfigureAwait(false);
    }

    /// <summary>
    /// Watches the map, and delivers its changes to the subscriber. It returns only if the subscription must start over
    /// with a full copy of the map.
    /// </summary>
    private async Task FollowAsync(CancellationToken ct)
    {
        ChangeFeed feed = new(map.Store, records, new Revision(ledger.Done.Revision).Next, ct);
        await using (feed.ConfigureAwait(false))
        {
            while (await TakeAsync(feed, ct).ConfigureAwait(false) is { } batch)
            {
                if (batch.Events is [{ } oldest, ..])
                {
                    ledger.FallBehind(oldest.KeyValue.ModRevision);
                }

                List<LoomChange<TKey, TValue>> changes = await ReadAsync(batch.Events, ct).ConfigureAwait(false);
                if (changes.Count > 0)
                {
                    await DeliverAsync(changes, new(batch.Revision.Number, null), ct).ConfigureAwait(false);
                }
                else
                {
                    ledger.Pass(batch.Revision);
                }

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

    private async Task<List<LoomChange<TKey, TValue>>> ReadAsync(IEnumerable<WatchEvent> events, CancellationToken ct)
    {
        List<LoomChange<TKey, TValue>> changes = [];
        foreach (WatchEvent one in events)
        {
            if (await reader.ChangeOfAsync(map.Store, one, ct).ConfigureAwait(false) is { } change)
            {
                changes.Add(change);
            }
        }

        return changes;
    }

    /// <summary>
    /// Passes one batch of changes to the subscriber. A fenced write before that proves that this process still leads
    /// the subscription, and that the changes belong to the <c>StoreHistory</c> in which its progress is stored.
    /// </summary>
    private Task DeliverAsync(
        List<LoomChange<TKey, TValue>> changes,
        SubscriptionProgress next,
        CancellationToken ct
    ) =>
        WithHandlerAsync(async handler =>
        {
            SubscriptionProgress done = ledger.Done;
            string? target = await handler.GetPositionAsync(ct).ConfigureAwait(false);
            if (target != LoomSubscription.PositionNotKept && target != done.Position)
            {
                throw WrongPosition(target, done.Position);
            }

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

    private Task WithHandlerAsync(Func<LoomSubscription<TKey, TValue>, Task> use) =>
        process.WithHandler(handler => use((LoomSubscription<TKey, TValue>)handler));

    private WrongPositionException WrongPosition(string? target, string? expected) =>
        new(
            $"The target of the subscription {process.Keys} has the position '{target}', and its last batch had '{expected}'. No further batch was delivered, and a new copy follows. If this repeats, let BeginCopyAsync and HandleAsync store batch.Position, and let GetPositionAsync return it."
        );
}
