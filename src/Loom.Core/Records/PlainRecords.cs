using System.Buffers;
using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Transactions;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Records;

/// <summary>
/// Reads and writes typed values under plain keys, outside of a map. Each is one key, with the serializer's bytes as
/// its value.
/// </summary>
internal static class PlainRecords
{
    private const int FirstListStep = 256;
    private const int KeyBufferBytes = 512;
    private const int KeptValueBytes = 64 << 10;

    [ThreadStatic]
    private static Buffers? spare;

    /// <summary>
    /// Reads a typed value from the replica in this process. It reuses buffers of the thread, so it allocates no copy
    /// of the key or the value.
    /// </summary>
    public static T? Get<T>(ILoomLocalStore store, string key, ILoomSerializer<T> serializer, out Revision revision)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(key);
        if (TransactionReads.Current is not null)
        {
            Reader reader = new Reader(store).Pinned();
            KeyValue? pair = store.Get(KeyText.Bytes(key));
            revision = pair?.ModRevision ?? default;
            return reader.ValueOf(serializer, key, pair);
        }

        // Take the buffers away while they are in use, because the serializer is the application's code and may read
        // too.
        Buffers buffers = spare ?? new Buffers();
        spare = null;
        ReadOnlyMemory<byte> bytes = KeyText.Strict.TryGetBytes(key, buffers.Key, out int length)
            ? buffers.Key.AsMemory(0, length)
            : KeyText.Bytes(key);
        buffers.Value.ResetWrittenCount();
        T? value = store.TryGet(bytes, buffers.Value, out revision)
            ? serializer.Read(key, buffers.Value.WrittenMemory)
            : default;
        RecordOrigins.Note(store, bytes.Span, value, buffers.Value.WrittenSpan, revision);
        spare = buffers.Value.Capacity <= KeptValueBytes ? buffers : null;
        return value;
    }

    public static async ValueTask<T?> GetAsync<T>(
        ILoomStore store,
        string key,
        ILoomSerializer<T> serializer,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        Reader reader = new Reader(store).Pinned();
        KeyValue? pair = await reader.GetAsync(KeyText.Bytes(key), consistency, ct).ConfigureAwait(false);
        return reader.ValueOf(serializer, key, pair);
    }

    public static async ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(
        ILoomStore store,
        string key,
        ILoomSerializer<T> serializer,
        CancellationToken ct
    )
    {
        Reader reader = new Reader(store).Pinned();
        KeyValue? pair = await store.GetAsync(key, ct).ConfigureAwait(false);
        return LoomRecord<string, T>.Of(key, reader.ValueOf(serializer, key, pair), pair);
    }

    public static async ValueTask<bool> ExistsAsync(ILoomKeys store, byte[] key, CancellationToken ct)
    {
        RangeQuery query = new(KeyRange.Single(key)) { KeysOnly = true };
        RangeResult found = await store.RangeAsync(query, ct).ConfigureAwait(false);
        return found.KeyValues.Count > 0;
    }

    public static async IAsyncEnumerable<LoomRecord<string, T>> ListAsync<T>(
        ILoomStore store,
        KeyRange range,
        ILoomSerializer<T> serializer,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        // All steps read the revision of the barrier. Inside a transaction, that is the transaction's own.
        Reader reader = new Reader(store).ForQuery();
        Revision at = await store.ReadBarrierAsync(ct).ConfigureAwait(false);
        RangeQuery first = new(range) { Revision = at, Limit = FirstListStep };
        await foreach (KeyValue pair in Scan.PairsAsync(reader, first, ct).ConfigureAwait(false))
        {
            string key = KeyText.Of(pair.Key);
            yield return new(key, reader.ValueOf(serializer, key, pair)!, pair.ModRevision);
        }
    }

    public static Task<Revision> PutAsync<T>(Writer writer, string key, T value, LeaseId lease, CancellationToken ct) =>
        new PlainPut<T>(writer, key, value).SendAsync(lease, ct);

    public static Task<Revision> PutAsync<T>(
        Writer writer,
        string key,
        T value,
        TimeSpan timeToLive,
        CancellationToken ct
    ) => new PlainPut<T>(writer, key, value).SendAsync(timeToLive, ct);

    /// <summary>
    /// Builds the put of an object that was read from its key before the transaction. It keeps the stored properties that the
    /// object's type does not know.
    /// </summary>
    /// <exception cref="LoomException">Conflict, if the key has changed since <paramref name="origin"/>.</exception>
    public static async ValueTask<Operation> ReplaceAsync<T>(
        Reader reader,
        byte[] key,
        byte[] next,
        LeaseId lease,
        RecordOrigin origin,
        ILoomSerializer<T> serializer
    )
    {
        await RecordOrigins.RequireCurrentAsync(reader, key, origin).ConfigureAwait(false);
        KeyValue? old = await MapWrites.ReadOldAsync(reader, key).ConfigureAwait(false);
        return new PutOperation(key, serializer.Keep(KeyText.Of(key), old?.Value ?? default, next)) { Lease = lease };
    }

    /// <summary>
    /// Deletes a key, and returns whether it existed. A condition finds that out, because its result survives a retry,
    /// and a count of deleted keys does not (rule P2).
    /// </summary>
    public static async Task<bool> DeleteAsync(Writer writer, ReadOnlyMemory<byte> key, CancellationToken ct)
    {
        Transaction delete = new([Exists(key)], [new DeleteOperation(KeyRange.Single(key))], []);
        return (await writer.Keys.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded;
    }

    public static async Task<T?> UpdateAsync<T>(
        Writer writer,
        string key,
        Func<T?, T?> update,
        ILoomSerializer<T> serializer,
        CancellationToken ct
    )
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(update);
        byte[] bytes = KeyText.Bytes(key);
        return await Updates
            .RunAsync(writer, bytes, reader => Updates.OfKeyAsync(reader, bytes, update, serializer), ct)
            .ConfigureAwait(false);
    }

    public static async Task<long> IncrementAsync(Writer writer, string key, long amount, CancellationToken ct)
    {
        Transaction add = new(
            [],
            [new PutOperation(KeyText.Bytes(key), StoredNumber.Write(amount)) { Adds = true }],
            []
        );
        try
        {
            return (await writer.Keys.TransactAsync(add, ct).ConfigureAwait(false)).Counter;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.UnreadableRecord)
        {
            throw TypedErrors.Unreadable(key, typeof(long), new FormatException("It is no decimal number", refusal));
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.Overflow)
        {
            throw TypedErrors.Overflow(key, amount);
        }
    }

    private sealed class Buffers
    {
        public byte[] Key { get; } = new byte[KeyBufferBytes];

        public ArrayBufferWriter<byte> Value { get; } = new();
    }
}
