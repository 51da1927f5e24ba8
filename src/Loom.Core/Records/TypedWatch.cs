using System.Runtime.CompilerServices;

namespace Loom.Store.Records;

/// <summary>Turns the events of a watch into typed changes.</summary>
/// <param name="readKey">The key of a pair.</param>
/// <param name="readValue">The value of a pair.</param>
internal sealed class TypedWatch<TKey, TValue>(Func<KeyValue, TKey> readKey, Func<KeyValue, TValue> readValue)
{
    /// <summary>Not an iterator itself: the watch begins at the call, not at the first read.</summary>
    public IAsyncEnumerable<LoomChange<TKey, TValue>> Open(
        ILoomStore store,
        KeyRange range,
        Revision from,
        CancellationToken ct
    ) => ReadAsync(store.WatchAsync(new WatchQuery(range) { From = from, IncludePrevious = true }, ct), ct);

    private async IAsyncEnumerable<LoomChange<TKey, TValue>> ReadAsync(
        IAsyncEnumerable<WatchBatch> batches,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        await foreach (WatchBatch batch in batches.WithCancellation(ct).ConfigureAwait(false))
        {
            for (int i = 0; i < batch.Events.Count; i++)
            {
                WatchEvent change = batch.Events[i];
                Revision at = change.KeyValue.ModRevision;
                bool isLast = i + 1 == batch.Events.Count || batch.Events[i + 1].KeyValue.ModRevision != at;
                TKey key = readKey(change.KeyValue);
                TValue? value = change.Kind == WatchEventKind.Put ? readValue(change.KeyValue) : default;
                yield return new(change.Kind, key, value, Previous(key, change), at, isLast ? at.Next : at);
            }
        }
    }

    private LoomRecord<TKey, TValue>? Previous(TKey key, WatchEvent change)
    {
        try
        {
            return change.Previous is { } old ? new(key, readValue(old), old.ModRevision) : null;
        }
        catch (LoomException exception)
            when (exception.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.OutdatedMap)
        {
            // The put that mends an unreadable record must not end the watch.
            return null;
        }
    }
}
