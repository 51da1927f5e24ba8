using System.Diagnostics.CodeAnalysis;
using Loom.Store.Records;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Loom;

// String keys, typed values and maps. The store and the fence of the transaction count, not those of a map.
public sealed partial class LoomTransaction
{
    /// <inheritdoc cref="Get(ReadOnlyMemory{byte})"/>
    public LoomTransaction Get(string key) => Get(KeyText.Bytes(key));

    /// <inheritdoc cref="GetAsync(ReadOnlyMemory{byte})"/>
    public ValueTask<KeyValue?> GetAsync(string key) => GetAsync(KeyText.Bytes(key));

    /// <summary>
    /// Reads a value now; the default of the type if the key is absent. The commit holds only if the key is unchanged.
    /// Errors are those of <see cref="GetAsync(ReadOnlyMemory{byte})"/>, and UnreadableRecord.
    /// </summary>
    public async ValueTask<T?> GetAsync<T>(string key) =>
        await GetAsync(key).ConfigureAwait(false) is { } pair
            ? StoreJson.OfPlainKey<T>(Reads.Store).Read(key, pair.Value)
            : default;

    /// <summary>
    /// Reads a record of a map now; the default of the type if the key is absent. The commit holds only if the record
    /// is unchanged. Errors are those of <see cref="GetAsync(ReadOnlyMemory{byte})"/>, and UnreadableRecord.
    /// </summary>
    public async ValueTask<TValue?> GetAsync<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        string id = map.Layout.IdOf(key);
        return await GetAsync(map.Layout.KeyOf(id)).ConfigureAwait(false) is { } pair
            ? map.Layout.ReadValue(id, pair)
            : default;
    }

    /// <summary>
    /// The same query of a map or an index, through the transaction. The commit holds only if no record that it has
    /// read has changed, entered or left. Errors are those of <see cref="GetAsync(ReadOnlyMemory{byte})"/>.
    /// </summary>
    public LoomQuery<TKey, TValue> Query<TKey, TValue>(LoomQuery<TKey, TValue> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return query.Through(Reader);
    }

    /// <summary>Puts a value, with a lease or without (0). Text and bytes stay as they are, and all else is JSON.</summary>
    /// <remarks>
    /// After a read of the key, or a condition on its revision or value, this is an update. It then keeps the members that
    /// your type does not know, or the commit fails with OutdatedMap. Any other put replaces the whole value.
    /// </remarks>
    public LoomTransaction Put<T>(string key, T value, long lease = 0)
    {
        ILoomSerializer<T> serializer = StoreJson.OfPlainKey<T>(Reads.Store);
        (byte[] name, byte[] next) = (KeyText.Bytes(key), serializer.Write(value));
        long basis = serializer is IKeepsUnknown ? BasisOf(name) : 0;
        return basis == 0
            ? Put(name, next, lease)
            : Plan(async reader =>
            {
                KeyValue? old = await reader.GetAsync(name).ConfigureAwait(false);
                byte[] whole = Updates.Continues(basis, old) ? serializer.Keep(key, old.Value, next) : next;
                return new PutOperation(name, whole) { Lease = lease };
            });
    }

    /// <summary>Deletes a key.</summary>
    public LoomTransaction Delete(string key) => Delete(KeyRange.Single(key));

    /// <summary>Changes a value, and returns the new one. The key keeps its time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the key is missing. Returns the new value, or null to delete the key.
    /// Its exception fails the whole transaction, also if the caller catches it.
    /// </param>
    public ValueTask<T?> UpdateAsync<T>(string key, Func<T?, T?> update) =>
        UpdateAsync(key, update, StoreJson.OfPlainKey<T>(Reads.Store));

    /// <summary>Changes a record of a map with its index entries, and returns the new value. The record keeps its time to live.</summary>
    /// <param name="map">The map.</param>
    /// <param name="key">The key.</param>
    /// <param name="update">As for a key outside of a map.</param>
    /// <exception cref="LoomException">UniqueViolation or OutdatedMap. The whole transaction fails with it.</exception>
    public ValueTask<TValue?> UpdateAsync<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        Func<TValue?, TValue?> update
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        return UpdateAsync(map.Layout, map.Layout.IdOf(key), update);
    }

    /// <summary>Puts a record of a map with its index entries, with a lease or without (0).</summary>
    /// <remarks>
    /// The transaction reads the old record by itself. If that gives UniqueViolation or OutdatedMap, the function's next
    /// read and the commit fail with it. After your own read of the record, this is an update, and keeps the members that
    /// your type does not know. Any other put replaces the whole record.
    /// </remarks>
    public LoomTransaction Put<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        long lease = 0
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        string id = map.Layout.IdOf(key);
        return Write(map.Layout, id, map.Layout.Prepare(id, value, BasisOf(map.Layout.KeyOf(id))), lease);
    }

    /// <summary>Deletes a record of a map with its index entries. Errors come as for a put.</summary>
    public LoomTransaction Delete<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        return Write(map.Layout, map.Layout.IdOf(key), null, 0);
    }

    /// <summary>
    /// Puts a record of a map, and adds the condition that the record has the expected revision (0: it is missing).
    /// Check <see cref="TransactionResult.Succeeded"/>. Call it before <see cref="Otherwise"/>.
    /// </summary>
    public LoomTransaction PutIfUnchanged<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        Revision expected
    )
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        return When(Conditions.ModRevision(map.Layout.KeyOf(map.Layout.IdOf(key))) == expected).Put(map, key, value);
    }

    /// <summary>Adds a write that must read first. The run keeps its error and waits for its end, so no caller needs to.</summary>
    internal Task PlanAsync(Func<Reader, ValueTask<Operation>> write) =>
        Reads.PlanAsync<bool>(async at => (await write(Reader with { At = at }).ConfigureAwait(false), true)).AsTask();

    internal ValueTask<T?> UpdateAsync<T>(string key, Func<T?, T?> update, ILoomSerializer<T> serializer)
    {
        ArgumentNullException.ThrowIfNull(update);
        byte[] bytes = KeyText.Bytes(key);
        return Reads.PlanAsync(at => Updates.OfKeyAsync(Reader with { At = at }, bytes, update, serializer));
    }

    internal ValueTask<TValue?> UpdateAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        string id,
        Func<TValue?, TValue?> update
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        return Reads.PlanAsync(at => Updates.OfRecordAsync(Reader with { At = at }, map, id, update));
    }

    private LoomTransaction Write<TKey, TValue>(MapLayout<TKey, TValue> map, string id, NewRecord? next, long lease) =>
        Plan(async reader =>
        {
            if (map.IsPlain && await reader.GetAsync(map.CheckedKey).ConfigureAwait(false) is null)
            {
                KeyValue? old = next is { Basis: not 0 }
                    ? await reader.GetAsync(map.KeyOf(id)).ConfigureAwait(false)
                    : null;
                return map.WriteOf(id, next, lease, old);
            }

            SeenRecord<TKey, TValue> seen = await SeenRecord.ReadAsync(map, reader, id).ConfigureAwait(false);
            return await seen.ReplaceAsync(next, lease).ConfigureAwait(false);
        });

    private LoomTransaction Plan(Func<Reader, ValueTask<Operation>> write)
    {
        _ = PlanAsync(write);
        return this;
    }

    /// <summary>The revision of a key that the function has seen, by a condition or by a read. 0: a put is blind.</summary>
    private long BasisOf(byte[] key)
    {
        KeyRange range = KeyRange.Single(key);
        lock (Reads.Gate)
        {
            Compare? unchanged = compares.Find(one =>
                !otherwise
                && one.Range == range
                && one
                    is { Operator: CompareOperator.Equal, Target: CompareTarget.Value }
                        or {
                            Operator: CompareOperator.Equal,
                            Target: CompareTarget.Mod or CompareTarget.Version,
                            Number: > 0
                        }
            );
            return unchanged is null ? Math.Max(0, Reads.Set.RevisionOf(range))
                : unchanged.Target == CompareTarget.Mod ? unchanged.Number
                : Updates.AnyRevision;
        }
    }
}
