using System.Diagnostics.CodeAnalysis;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>Reads a value in a transaction, and returns the write that replaces it with the result of a function.</summary>
internal static class Updates
{
    /// <summary>The basis of a write that continues whatever is stored.</summary>
    public const long AnyRevision = -1;

    /// <summary>
    /// Whether a write is an update of this pair, and so keeps the members that its type does not know. A blind put has
    /// the basis 0. With another revision as its basis, the write's own condition fails.
    /// </summary>
    public static bool Continues(long basis, [NotNullWhen(true)] KeyValue? old) =>
        old is { ModRevision.Number: var revision }
        && basis != 0
        && (basis == AnyRevision || basis == revision || revision == OwnWrites.Uncommitted);

    public static async ValueTask<(Operation Write, T? Next)> OfKeyAsync<T>(
        Reader reader,
        byte[] key,
        Func<T?, T?> update,
        ILoomSerializer<T> serializer
    )
    {
        KeyValue? old = await reader.GetAsync(key).ConfigureAwait(false);
        string name = KeyText.Of(key);
        T? value = update(old is null ? default : serializer.Read(name, old.Value));

        // The put keeps the lease without naming it. To name it, a user needs rights to all keys that share it.
        Operation write = value is null
            ? new DeleteOperation(KeyRange.Single(key))
            : new PutOperation(
                key,
                old is null
                    ? serializer.WriteRecord(value)
                    : serializer.Keep(name, old.Value, serializer.WriteRecord(value))
            )
            {
                KeepLease = old is not null && old.Lease != LeaseId.None,
            };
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
            await seen.ReplaceAsync(next is null ? null : map.Prepare(id, next, AnyRevision), seen.Lease)
                .ConfigureAwait(false),
            next
        );
    }
}
