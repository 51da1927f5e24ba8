namespace Loom.Store.Records;

/// <summary>Reads a value in a transaction, and returns the write that replaces it with the result of a function.</summary>
internal static class Updates
{
    public static async ValueTask<(Operation Write, T? Next)> OfKeyAsync<T>(
        Reader reader,
        byte[] key,
        Func<T?, T?> update,
        ILoomSerializer<T> serializer
    )
    {
        KeyValue? old = await reader.GetAsync(key).ConfigureAwait(false);
        T? value = update(old is null ? default : serializer.Read(KeyText.Of(key), old.Value));

        // The put keeps the lease without naming it. To name it, a user needs rights to all keys that share it.
        Operation write = value is null
            ? new DeleteOperation(KeyRange.Single(key))
            : new PutOperation(key, serializer.Write(value)) { IgnoreLease = old is { Lease: not 0 } };
        return (write, value);
    }

    public static async ValueTask<(Operation Write, TValue? Next)> OfRecordAsync<TKey, TValue>(
        Reader reader,
        MapLayout<TKey, TValue> map,
        string id,
        Func<TValue?, TValue?> update
    )
    {
        SeenRecord<TKey, TValue> seen = await SeenRecord.ReadAsync(map, reader, id).ConfigureAwait(false);
        TValue? next = update(seen.Value);
        return (
            await seen.ReplaceAsync(next is null ? null : map.Prepare(id, next), seen.Lease).ConfigureAwait(false),
            next
        );
    }
}
