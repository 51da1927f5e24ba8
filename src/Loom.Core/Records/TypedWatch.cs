using System.Runtime.CompilerServices;

namespace Loom.Core.Records;

/// <summary>Turns the events of a watch into typed changes.</summary>
/// <param name="readKey">Decodes the key of a stored record.</param>
/// <param name="readValue">Deserializes the value of a stored record.</param>
internal sealed class TypedWatch<TKey, TValue>(Func<KeyValue, TKey> readKey, Func<KeyValue, TValue> readValue)
{
    /// <summary>
    /// A callback for each event that is left out because it cannot be read. It gets the record and the error.
    /// </summary>
    public Action<KeyValue, LoomException>? Skipped { get; init; }

    /// <summary>The check of a map's classes. Plain keys have none.</summary>
    public ShapeGuard? Shape { get; init; }

    /// <summary>
    /// Starts a watch, and returns its changes, one transaction at a time. This is not an iterator itself, so that the
    /// watch starts at the call, and not at the first read.
    /// </summary>
    public IAsyncEnumerable<LoomChangeSet<TKey, TValue>> Open(
        ILoomStore store,
        KeyRange range,
        Revision from,
        CancellationToken ct
    ) => ReadAsync(store, store.WatchAsync(new WatchQuery(range) { From = from, IncludePrevious = true }, ct), ct);

    /// <summary>
    /// Returns the change of an event, or null if it cannot be read and its record has been corrected since. History
    /// never changes, so a reader could otherwise never get past that event. The correction follows as an event of its
    /// own.
    /// </summary>
    /// <exception cref="LoomException">UnreadableRecord or OutdatedMap, while the record is not corrected.</exception>
    public async ValueTask<LoomChange<TKey, TValue>?> ChangeOfAsync(
        ILoomStore store,
        WatchEvent change,
        CancellationToken ct
    )
    {
        await (Shape?.CheckEventAsync(store, ct) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            TKey key = readKey(change.KeyValue);
            TValue? value =
                change.Kind == WatchEventKind.Put
                    ? RecordOrigins.NoteRead(store, change.KeyValue, readValue(change.KeyValue))
                    : default;
            return new(change.Kind, key, value, Previous(store, key, change), change.KeyValue.ModRevision);
        }
        catch (LoomException error) when (IsUnreadable(error))
        {
            KeyValue? now = await store.GetAsync(change.KeyValue.Key, ReadConsistency.Local, ct).ConfigureAwait(false);

            // A record of a newer version is not broken. Its delete is no correction, and a newer process can read it.
            bool isCorrected = now is null
                ? error.Code == LoomErrorCode.UnreadableRecord
                : now.ModRevision > change.KeyValue.ModRevision && CanRead(now);
            if (!isCorrected)
            {
                throw;
            }

            Skipped?.Invoke(change.KeyValue, error);
            return null;
        }
    }

    private static bool IsUnreadable(LoomException error) =>
        error.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.OutdatedMap;

    private async IAsyncEnumerable<LoomChangeSet<TKey, TValue>> ReadAsync(
        ILoomStore store,
        IAsyncEnumerable<WatchBatch> batches,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        await foreach (WatchBatch batch in batches.WithCancellation(ct).ConfigureAwait(false))
        {
            // A batch never ends inside a transaction. All events of a transaction are read before it is delivered, so an
            // unreadable record cannot end the watch inside one either.
            List<LoomChange<TKey, TValue>> changes = [];
            for (int i = 0; i < batch.Events.Count; i++)
            {
                if (await ChangeOfAsync(store, batch.Events[i], ct).ConfigureAwait(false) is { } change)
                {
                    changes.Add(change);
                }

                Revision revision = batch.Events[i].KeyValue.ModRevision;
                bool endsTransaction =
                    i + 1 == batch.Events.Count || batch.Events[i + 1].KeyValue.ModRevision != revision;
                if (endsTransaction && changes.Count > 0)
                {
                    yield return new() { Revision = revision, Changes = changes };
                    changes = [];
                }
            }
        }
    }

    private bool CanRead(KeyValue pair)
    {
        try
        {
            _ = readKey(pair);
            _ = readValue(pair);
            return true;
        }
        catch (LoomException error) when (IsUnreadable(error))
        {
            return false;
        }
    }

    private LoomRecord<TKey, TValue>? Previous(ILoomStore store, TKey key, WatchEvent change)
    {
        try
        {
            return change.Previous is { } old
                ? new(key, RecordOrigins.NoteRead(store, old, readValue(old)), old.ModRevision)
                : null;
        }
        catch (LoomException error) when (IsUnreadable(error))
        {
            // The put that fixes an unreadable record must not end the watch.
            return null;
        }
    }
}
