using Loom.Core.Diagnostics;
using Loom.Core.Records;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Subscriptions;

/// <summary>Reads the records of a map for a subscription, and refuses one that this process cannot read whole.</summary>
internal sealed class SubscriptionReader<TKey, TValue>(MapLayout<TKey, TValue> layout, SubscriptionProcess process)
{
    private const int CopyPageRecords = 1000;

    private readonly TypedWatch<TKey, TValue> typed = new(
        pair => layout.ReadKey(layout.IdOf(pair)),
        pair => layout.ReadValue(layout.IdOf(pair), pair)
    )
    {
        Shape = layout.Shape,
        Skipped = (pair, error) =>
            process.Log?.LogWarning(
                StoreEvents.SubscriptionSkips,
                "The subscription {Subscription} leaves out a change of revision {Revision} that it cannot read. The record was corrected since, and the target gets that correction. {Error}",
                process.Keys,
                pair.ModRevision,
                error.Message
            ),
    };

    private readonly MissedMembers<TKey, TValue> missed = new(layout, process.Store);

    public KeyRange Records { get; } = KeyText.Prefix(layout.RecordPrefix);

    /// <summary>Reads a page of a copy. <c>Last</c> is the key after which the next page starts, or null at the end.</summary>
    /// <param name="revision">The revision that is copied.</param>
    /// <param name="after">The last key of the page before, or no bytes.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async Task<(List<LoomChange<TKey, TValue>> Puts, byte[]? Last)> ReadPageAsync(
        long revision,
        byte[] after,
        CancellationToken ct
    )
    {
        RangeQuery query = new(after.Length == 0 ? Records : Scan.Behind(Records, after, isDescending: false))
        {
            Revision = new Revision(revision),
            Limit = CopyPageRecords,
            SkipsCount = true,
        };
        RangeResult page = await Scan.StepAsync(new Reader(process.Store), query, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        IEnumerable<WatchEvent> puts = page.KeyValues.Select(pair => new WatchEvent(WatchEventKind.Put, pair));
        byte[]? last = page.HasMore && page.KeyValues.Count > 0 ? page.KeyValues[^1].Key.ToArray() : null;
        return (await ReadAsync(puts, isCopy: true, ct).ConfigureAwait(false), last);
    }

    /// <summary>Throws the error at which a copy of this revision would stop, if there is one.</summary>
    public async Task RequireReadableAsync(long revision, CancellationToken ct)
    {
        byte[]? last = [];
        while (last is not null)
        {
            ct.ThrowIfCancellationRequested();
            (_, last) = await ReadPageAsync(revision, last, ct).ConfigureAwait(false);
        }
    }

    public Task<List<LoomChange<TKey, TValue>>> ReadAsync(IEnumerable<WatchEvent> events, CancellationToken ct) =>
        ReadAsync(events, isCopy: false, ct);

    private async Task<List<LoomChange<TKey, TValue>>> ReadAsync(
        IEnumerable<WatchEvent> events,
        bool isCopy,
        CancellationToken ct
    )
    {
        List<LoomChange<TKey, TValue>> changes = [];
        foreach (WatchEvent one in events)
        {
            if (await typed.ChangeOfAsync(process.Store, one, ct).ConfigureAwait(false) is { } change)
            {
                await RequireWholeAsync(one, change.Previous is null ? null : one.Previous, isCopy, ct)
                    .ConfigureAwait(false);
                changes.Add(change);
            }
            else if (
                !process.Options.IgnoresUnknownProperties
                && await missed.MayBeOfNewerClassAsync(ct).ConfigureAwait(false)
            )
            {
                // The later value is then no correction, and the target must get both.
                throw new LoomException(
                    LoomErrorCode.OutdatedMap,
                    $"A record has had a value that {typeof(TValue).Name} of this process cannot read, and a newer class writes the map, so the subscription waits for a process with that class. If none will come, as after a rollback, set SubscriptionOptions.IgnoresUnknownProperties, which leaves that value out. The record is {KeyText.Show(layout.RecordPrefix + layout.IdOf(one.KeyValue))}."
                );
            }
        }

        return changes;
    }

    /// <summary>Refuses a put with an unknown member, even if the record has changed since: a newer process can deliver both.</summary>
    private async ValueTask RequireWholeAsync(WatchEvent change, KeyValue? replaced, bool isCopy, CancellationToken ct)
    {
        if (change.Kind != WatchEventKind.Put || process.Options.IgnoresUnknownProperties)
        {
            return;
        }

        bool isReplacedLost = !isCopy && replaced is null && change.KeyValue.Version > 1;
        if (await missed.FindAsync(change.KeyValue, replaced, isReplacedLost, ct).ConfigureAwait(false) is { } member)
        {
            throw new LoomException(
                LoomErrorCode.OutdatedMap,
                $"A record has the property {KeyText.Show(member)}, which {typeof(TValue).Name} of this process lacks, so the subscription waits for a process that has it. If none will come, as after a rollback, or if the target needs only some properties, set SubscriptionOptions.IgnoresUnknownProperties, and raise the version of the subscription in the release that delivers the property. If the property is gone for good, name it in [LoomRemoved] on its class. The record is {KeyText.Show(layout.RecordPrefix + layout.IdOf(change.KeyValue))}, and was not delivered."
            );
        }
    }
}
