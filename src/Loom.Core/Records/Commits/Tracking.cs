using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Passes the typed values that a transaction's function reads and puts through its <see cref="IdentityMap"/>. That
/// needs a reader with a position, as <c>Pinned</c> returns inside such a function. Any other reader tracks nothing.
/// </summary>
internal static class Tracking
{
    /// <summary>Returns the value of a plain key that was read, or the default if <paramref name="pair"/> is null.</summary>
    public static T? ValueOf<T>(this Reader reader, ILoomSerializer<T> serializer, string key, KeyValue? pair)
    {
        T? value = pair is null
            ? default
            : RecordOrigins.NoteRead(reader.Store, pair, serializer.Read(key, pair.Value));
        if (reader.At is null)
        {
            return value;
        }

        TrackedRecord<T>? copy = pair is null ? null : new(value!, serializer) { Bytes = pair.Value };
        return Exchange(reader, KeyText.Bytes(key), copy);
    }

    /// <summary>Returns the value of a record that was read, or the default if <paramref name="pair"/> is null.</summary>
    public static TValue? ValueOf<TKey, TValue>(
        this Reader reader,
        MapLayout<TKey, TValue> map,
        string id,
        KeyValue? pair
    )
    {
        if (pair is null)
        {
            return reader.At is null ? default : Exchange<TValue>(reader, map.KeyOf(id), null);
        }

        TValue value = RecordOrigins.NoteRead(reader.Store, pair, map.ReadValue(id, pair));
        return reader.At is null ? value : reader.Track(map, pair, value);
    }

    /// <summary>Exchanges a record that was just deserialized for the transaction's object of its key.</summary>
    public static TValue Track<TKey, TValue>(
        this Reader reader,
        MapLayout<TKey, TValue> map,
        KeyValue pair,
        TValue value
    )
    {
        TrackedRecord<TValue> copy = TrackedRecord<TValue>.CanChange(value)
            ? WithEarlierState(map, pair, value)
            : new(value, map.Serializer) { Bytes = pair.Value };
        return Exchange(reader, pair.Key, copy)!;
    }

    /// <summary>Makes the result of an update the object of its key. The update is the write at the reader's position.</summary>
    public static void NoteUpdate<T>(
        this Reader reader,
        byte[] key,
        T value,
        ILoomSerializer<T> serializer,
        byte[] bytes
    )
    {
        if (reader is { Transaction: { } run, At: { } at })
        {
            lock (run.Gate)
            {
                run.NotePut(
                    KeyRange.Single(key),
                    new TrackedRecord<T>(value, serializer)
                    {
                        Bytes = bytes,
                        IsBoundToKey = RecordOrigins.FollowsWrite(reader.Store, key, value),
                    },
                    at.Count + 1
                );
            }
        }
    }

    private static TrackedRecord<TValue> WithEarlierState<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        KeyValue pair,
        TValue value
    )
    {
        // An upgrade function need not return the same twice, so its result is serialized now.
        if (map.IsOlder(pair.Value) && TrackedRecord<TValue>.FormatOf(map.Serializer).TryWrite(value!) is { } upgraded)
        {
            return new(value, map.Serializer) { Bytes = upgraded };
        }

        return new(value, map.Serializer) { Bytes = pair.Value, Restore = () => map.ReadValue(map.IdOf(pair), pair) };
    }

    private static T? Exchange<T>(Reader reader, ReadOnlyMemory<byte> key, TrackedRecord<T>? copy)
    {
        TransactionReads run = reader.Transaction!;
        bool isQuery = reader.At!.HidesKeys;
        copy?.IsFromStore = true;
        lock (run.Gate)
        {
            run.ThrowIfEnded();
            if (isQuery)
            {
                run.Set.NoteSeen(KeyRange.Single(key));
            }

            TrackedValue? own = run.Objects.Read(KeyRange.Single(key), copy, reader.At.Count, isQuery);
            return own is null ? default : ((TrackedRecord<T>)own).Value;
        }
    }
}
