using System.Diagnostics.CodeAnalysis;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Builds updates. An update reads a value in a transaction, and replaces it with the result of a function. Unlike a
/// put, it keeps the key's lease.
/// </summary>
/// <remarks>
/// The <em>basis</em> of a write is the revision of the stored value from which the caller has derived the new one. A
/// blind put has the basis 0.
/// </remarks>
internal static class Updates
{
    /// <summary>
    /// The value to pass in place of the revision on which a write is based, if the write updates whichever revision is
    /// stored.
    /// </summary>
    public const long AnyRevision = -1;

    /// <summary>
    /// Returns whether a write that has read the revision <paramref name="basis"/> is an update of
    /// <paramref name="old"/>. A put without a read, whose basis is
    /// 0, is not. Nor is a write that is based on another revision, whose own condition will fail.
    /// </summary>
    public static bool Continues(long basis, [NotNullWhen(true)] KeyValue? old) =>
        old is { ModRevision.Number: var revision }
        && basis != 0
        && (basis == AnyRevision || basis == revision || revision == OwnWrites.Uncommitted);

    /// <summary>
    /// Returns whether a put that names no lease, and has read the revision <paramref name="basis"/>, keeps the lease
    /// of the stored key. An update does, because otherwise a key with a time to live would never expire. The put does
    /// not name that lease, because a user would then need rights to all keys that share it.
    /// </summary>
    public static bool KeepsLease(long basis, KeyValue? old) => Continues(basis, old) && old.Lease != LeaseId.None;

    /// <summary>Commits the update of one key as a transaction of its own, and returns the new value.</summary>
    public static async Task<T> RunAsync<T>(
        Writer writer,
        byte[] key,
        Func<Reader, ValueTask<(Operation Write, T Next)>> update,
        CancellationToken ct
    )
    {
        T next = default!;
        Operation? write = null;
        Revision written = await (writer.Loop with { Key = key }).RunAsync(AddAsync, ct).ConfigureAwait(false);

        // The rare update that also writes the version key has a checksum that fits nothing, so its revision alone counts.
        RecordOrigins.NoteWrite(writer.Store, key, next, write is PutOperation put ? put.Value.Span : default, written);
        return next;

        async ValueTask AddAsync(LoomTransaction t)
        {
            (write, next) = await update(t.Reader).ConfigureAwait(false);
            t.Add(write);
        }
    }

    /// <summary>Reads a plain key and runs the update function. It returns the write and the new value.</summary>
    public static async ValueTask<(Operation Write, T? Next)> OfKeyAsync<T>(
        Reader reader,
        byte[] key,
        Func<T?, T?> update,
        ILoomSerializer<T> serializer
    )
    {
        KeyValue? old = await reader.GetValueAsync(key).ConfigureAwait(false);
        string name = KeyText.Of(key);
        T? value = update(reader.ValueOf(serializer, name, old));
        if (value is null)
        {
            return (new DeleteOperation(KeyRange.Single(key)), value);
        }

        byte[] next = serializer.WriteRecord(value);
        reader.NoteUpdate(key, value, serializer, next);
        PutOperation write = new(key, old is null ? next : serializer.Keep(name, old.Value, next))
        {
            KeepLease = KeepsLease(AnyRevision, old),
        };
        return (write, value);
    }

    /// <summary>Reads a record of a map and runs the update function. It returns the write and the new value.</summary>
    public static async ValueTask<(Operation Write, TValue? Next)> OfRecordAsync<TKey, TValue>(
        Reader reader,
        MapLayout<TKey, TValue> map,
        string id,
        Func<TValue?, TValue?> update
    )
    {
        byte[] key = map.KeyOf(id);
        KeyValue? old = await reader.GetValueAsync(key).ConfigureAwait(false);
        await reader.CheckShapeAsync(map.Shape, old is not null).ConfigureAwait(false);
        TValue? value = reader.ValueOf(map, id, old);
        value = update(value);
        NewRecord? next = value is null ? null : map.Prepare(id, value, AnyRevision);
        if (next is not null)
        {
            reader.NoteUpdate(key, value!, map.Serializer, next.Bytes);
        }

        Operation write = await MapWrites.AfterAsync(map, reader, id, next, lease: null, old).ConfigureAwait(false);
        return (write, value);
    }
}
