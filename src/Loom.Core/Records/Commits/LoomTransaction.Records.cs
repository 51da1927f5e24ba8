using System.Diagnostics.CodeAnalysis;
using Loom.Core.Records;
using Loom.Core.Transactions;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Loom;

// The calls with string keys, typed values and maps. They have the rights of the transaction's user, also if a map was
// created with a view of the store for another user.
public sealed partial class LoomTransaction
{
    /// <inheritdoc cref="GetAsync(ReadOnlyMemory{byte})"/>
    public ValueTask<KeyValue?> GetAsync(string key) => GetAsync(KeyText.Bytes(key));

    /// <summary>
    /// Reads a typed value. The transaction commits only if the key is then unchanged, or still absent.
    /// </summary>
    /// <returns>The value, or the default of the type if the key does not exist. Ask for <c>int?</c> to tell that from
    /// 0.</returns>
    /// <exception cref="LoomException">UnreadableRecord, if the stored value is not of this type.</exception>
    /// <example>
    /// <code>
    /// await store.CommitAsync(async t =>
    /// {
    ///     if (await t.GetAsync&lt;string&gt;("coupon/7") is not null)
    ///     {
    ///         t.Delete("coupon/7");
    ///         t.Put("gift/ann", 100);
    ///     }
    /// });
    /// </code>
    /// </example>
    public async ValueTask<T?> GetAsync<T>(string key)
    {
        Reader reader = Reader.Pinned();
        KeyValue? pair = await reader.GetValueAsync(KeyText.Bytes(key)).ConfigureAwait(false);
        return reader.ValueOf(StoreJson.OfPlainKey<T>(Reads.Store), key, pair);
    }

    /// <summary>
    /// Reads a record of a map. The transaction commits only if the record is then unchanged, or still absent.
    /// </summary>
    /// <returns>The value, or the default of the type if the map has no such key.</returns>
    /// <exception cref="LoomException">UnreadableRecord, if the stored value is not of this type.</exception>
    public async ValueTask<TValue?> GetAsync<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        RequireOwn(map);
        string id = map.Layout.IdOf(key);
        Reader reader = Reader.Pinned();
        KeyValue? pair = await reader.GetValueAsync(map.Layout.KeyOf(id)).ConfigureAwait(false);
        await reader.CheckShapeAsync(map.Layout.Shape, pair is not null).ConfigureAwait(false);
        return reader.ValueOf(map.Layout, id, pair);
    }

    /// <summary>Reads a typed value with its revision, for example to compare that with an ETag.</summary>
    /// <returns>The record, or null if the key does not exist.</returns>
    /// <exception cref="LoomException">UnreadableRecord, if the stored value is not of this type.</exception>
    public async ValueTask<LoomRecord<string, T>?> GetRecordAsync<T>(string key)
    {
        Reader reader = Reader.Pinned();
        KeyValue? pair = await reader.GetAsync(KeyText.Bytes(key)).ConfigureAwait(false);
        return LoomRecord<string, T>.Of(key, reader.ValueOf(StoreJson.OfPlainKey<T>(Reads.Store), key, pair), pair);
    }

    /// <summary>Reads a record of a map with its revision, for example to compare that with an ETag.</summary>
    /// <returns>The record, or null if the map has no such key.</returns>
    /// <exception cref="LoomException">UnreadableRecord, if the stored value is not of this type.</exception>
    public async ValueTask<LoomRecord<TKey, TValue>?> GetRecordAsync<
        [DynamicallyAccessedMembers(PublicConstructors)] TKey,
        TValue
    >(LoomMap<TKey, TValue> map, TKey key)
        where TKey : notnull
    {
        RequireOwn(map);
        string id = map.Layout.IdOf(key);
        Reader reader = Reader.Pinned();
        KeyValue? pair = await reader.GetAsync(map.Layout.KeyOf(id)).ConfigureAwait(false);
        await reader.CheckShapeAsync(map.Layout.Shape, pair is not null).ConfigureAwait(false);
        return LoomRecord<TKey, TValue>.Of(key, reader.ValueOf(map.Layout, id, pair), pair);
    }

    /// <summary>
    /// Returns a map, or a query of one, as a query that reads through this transaction. The transaction commits only if no
    /// record that the query has read has then changed, entered or left.
    /// </summary>
    public LoomQuery<TKey, TValue> Query<TKey, TValue>(LoomQuery<TKey, TValue> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return new(query.Through(this));
    }

    /// <inheritdoc cref="Query{TKey, TValue}(LoomQuery{TKey, TValue})"/>
    public LoomQuery<T> Query<T>(LoomQuery<T> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return new(query.Through(this));
    }

    /// <summary>
    /// Postpones a transaction that would commit behind others of this process, because an unprotected read does not see
    /// their writes.
    /// </summary>
    internal void RequireFirstInGroup()
    {
        _ = Reads.Begin(Reads.Store);
        if (Reads.FollowsOthers)
        {
            throw Reads.LeaveGroup();
        }
    }

    /// <summary>
    /// Stores a value when the transaction commits. Text and bytes are stored as they are, and all else as JSON.
    /// </summary>
    /// <remarks>
    /// If the function has read the key, the put is an update. It keeps the key's time to live, and the JSON properties
    /// that your type does not know, so that an older version of your application loses nothing of a newer one. Where
    /// it cannot, the commit fails with OutdatedMap. A put of a key that the function has not read replaces all of
    /// that.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value. It is serialized now, so put it again if you change it afterwards. A second put of
    /// another object under this key fails the transaction: use <c>UpdateAsync</c> for that.</param>
    /// <param name="lease">A lease whose end deletes the key.</param>
    /// <example>
    /// <code>
    /// await store.CommitAsync(t =>
    /// {
    ///     t.Put("users/ann/name", "Ann");
    ///     t.Put("users/ann/invitation", 4711, TimeSpan.FromDays(7));
    /// });
    /// </code>
    /// </example>
    public void Put<T>(string key, T value, LeaseId lease = default) => PutValue(key, value, Named(lease));

    /// <summary>
    /// Stores a value that expires, when the transaction commits. Its time to live (TTL) counts from the commit.
    /// <see cref="TimeSpan.MaxValue"/> removes it.
    /// </summary>
    /// <inheritdoc cref="LoomStoreExtensions.PutAsync{T}(ILoomKeys, string, T, TimeSpan, CancellationToken)" path="/remarks"/>
    public void Put<T>(string key, T value, TimeSpan timeToLive) => PutValue(key, value, LeaseFor("", timeToLive));

    /// <summary>Stores a record of a map, with its index entries, when the transaction commits.</summary>
    /// <remarks>
    /// The store checks unique indexes at the commit, so two records can swap a value. The put keeps the JSON properties
    /// that your type does not know. If your function has read the record, it also keeps the time to live.
    /// </remarks>
    /// <param name="map">The map.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="value">The value. It is serialized now, so put it again if you change it afterwards. A second put of
    /// another object under this key fails the transaction: use <c>UpdateAsync</c> for that.</param>
    /// <param name="lease">A lease whose end deletes the record.</param>
    public void Put<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        LeaseId lease = default
    )
        where TKey : notnull
    {
        RequireOwn(map);
        RequireFence(map.Fence);
        PutRecord(map.Layout, key, value, Named(lease));
    }

    /// <summary>
    /// Stores a record of a map that expires together with its index entries, when the transaction commits. Its time to
    /// live (TTL) counts from the commit. <see cref="TimeSpan.MaxValue"/> removes it.
    /// </summary>
    /// <inheritdoc cref="LoomStoreExtensions.PutAsync{T}(ILoomKeys, string, T, TimeSpan, CancellationToken)" path="/remarks"/>
    public void Put<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        TimeSpan timeToLive
    )
        where TKey : notnull
    {
        RequireOwn(map);
        RequireFence(map.Fence);
        PutRecord(map.Layout, key, value, LeaseFor(map.Name, timeToLive));
    }

    /// <summary>
    /// Adds a new record to a map when the transaction commits. If the map has this key, the function's next read and
    /// the commit fail with <see cref="LoomErrorCode.RecordExists"/>, and nothing is applied.
    /// </summary>
    /// <param name="map">The map.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="value">The value. It is serialized now, so put it again if you change it afterwards.</param>
    /// <param name="timeToLive">After this time from the commit, the record is deleted. By default it stays.</param>
    public void Insert<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        TValue value,
        TimeSpan? timeToLive = null
    )
        where TKey : notnull
    {
        RequireOwn(map);
        RequireFence(map.Fence);
        string id = map.Layout.IdOf(key);
        byte[] name = map.Layout.KeyOf(id);
        NewRecord next = map.Layout.Prepare(id, value);
        LeaseId lease = LeaseFor(map.Name, timeToLive ?? TimeSpan.MaxValue);
        TrackedRecord<TValue> tracked = new(value, map.Layout.Serializer)
        {
            Bytes = next.Bytes,
            IsBoundToKey = RecordOrigins.FollowsWrite(Reads.Store, name, value),
        };
        lock (Reads.Gate)
        {
            Plan(
                reader => MapWrites.InsertAsync(map.Layout, reader, id, next, lease),
                () => [name, map.Layout.VersionKey]
            );
            Reads.NotePut(KeyRange.Single(name), tracked, Reads.Writes.Count);
        }
    }

    /// <inheritdoc cref="Delete(ReadOnlyMemory{byte})"/>
    public void Delete(string key) => Delete(KeyRange.Single(key));

    /// <summary>Deletes a record of a map, with its index entries, when the transaction commits.</summary>
    public void Delete<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key
    )
        where TKey : notnull
    {
        RequireOwn(map);
        RequireFence(map.Fence);
        string id = map.Layout.IdOf(key);
        lock (Reads.Gate)
        {
            Write(map.Layout, id, null, null);
            Reads.Objects.NoteDelete(KeyRange.Single(map.Layout.KeyOf(id)));
        }
    }

    /// <summary>Reads a value, and stores what a function makes of it. The key keeps its time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the key does not exist. Returns the new value, or null to delete
    /// the key. Its exception fails the whole transaction, also if you catch it.
    /// </param>
    /// <returns>The new value.</returns>
    public Task<T?> UpdateAsync<T>(string key, Func<T?, T?> update)
    {
        ArgumentNullException.ThrowIfNull(update);
        ILoomSerializer<T> serializer = StoreJson.OfPlainKey<T>(Reads.Store);
        byte[] bytes = KeyText.Bytes(key);
        return Reads
            .PlanAsync(at => Updates.OfKeyAsync(Reader with { At = at }, bytes, update, serializer), () => [bytes])
            .AsTask();
    }

    /// <summary>
    /// Reads a record of a map, and stores what a function makes of it. The record keeps its time to live.
    /// </summary>
    /// <param name="map">The map.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="update">
    /// Gets the value, or the default of the type if the map has no such key. Returns the new value, or null to delete
    /// the record. Its exception fails the whole transaction, also if you catch it.
    /// </param>
    /// <returns>The new value.</returns>
    public Task<TValue?> UpdateAsync<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(
        LoomMap<TKey, TValue> map,
        TKey key,
        Func<TValue?, TValue?> update
    )
        where TKey : notnull
    {
        RequireOwn(map);
        ArgumentNullException.ThrowIfNull(update);
        RequireFence(map.Fence);
        string id = map.Layout.IdOf(key);
        return Reads
            .PlanAsync(
                at => Updates.OfRecordAsync(Reader with { At = at }, map.Layout, id, update),
                () => [map.Layout.KeyOf(id)]
            )
            .AsTask();
    }

    /// <summary>
    /// Adds a write to the transaction that <paramref name="write"/> can build only after a read. The commit waits for
    /// that write and fails with its error, so the caller need not await the task.
    /// </summary>
    /// <param name="write">Reads, and builds the write.</param>
    /// <param name="keys">Returns the single keys that it will probably read, so that writes can share a request.</param>
    internal Task PlanAsync(Func<Reader, ValueTask<Operation>> write, Func<IEnumerable<byte[]>>? keys = null) =>
        Reads
            .PlanAsync<bool>(
                async at =>
                {
                    Reader reader = Reader with { At = at with { HidesKeys = true } };
                    return (await write(reader).ConfigureAwait(false), true);
                },
                keys
            )
            .AsTask();

    private void RequireOwn<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(LoomMap<TKey, TValue> map)
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        RequireStore(map.Store, "map", map.Name);
    }

    private void PutValue<T>(string key, T value, LeaseId? lease)
    {
        ILoomSerializer<T> serializer = StoreJson.OfPlainKey<T>(Reads.Store);
        byte[] name = KeyText.Bytes(key);
        byte[] next = serializer.WriteRecord(value);
        RecordOrigin? origin = RecordOrigins.Of(Reads.Store, name, value);
        lock (Reads.Gate)
        {
            if (!MayBeStale(origin, BasisOf(name)))
            {
                Put(name, next, lease, serializer is IKeepsUnknown ? old => serializer.Keep(key, old, next) : null);
            }
            else
            {
                Plan(
                    reader =>
                        PlainRecords.ReplaceAsync(reader, name, next, lease ?? LeaseId.None, origin.Value, serializer),
                    () => [name]
                );
            }

            NotePut(
                KeyRange.Single(name),
                new TrackedRecord<T>(value, serializer) { Bytes = next, IsBoundToKey = IsBound(name, value, origin) }
            );
        }
    }

    private void PutRecord<TKey, TValue>(MapLayout<TKey, TValue> map, TKey key, TValue value, LeaseId? lease)
    {
        string id = map.IdOf(key);
        byte[] name = map.KeyOf(id);
        RecordOrigin? origin = RecordOrigins.Of(Reads.Store, name, value);
        NewRecord next = map.Prepare(id, value, BasisOf(name));
        if (origin is null && next.Basis == 0)
        {
            map.RequireIdForBlindPut(id, value);
        }

        if (MayBeStale(origin, next.Basis))
        {
            next = next with { Origin = origin };
        }

        lock (Reads.Gate)
        {
            if (!TryUpdateAtOnce(map, id, name, next, lease))
            {
                Write(map, id, next, lease);
            }

            NotePut(
                KeyRange.Single(name),
                new TrackedRecord<TValue>(value, map.Serializer)
                {
                    Bytes = next.Bytes,
                    IsBoundToKey = IsBound(name, value, origin),
                }
            );
        }
    }

    /// <summary>Returns whether a put gives its object an origin. The put of a key that the function has read is an insert or an update.</summary>
    private bool IsBound<T>(byte[] key, T value, RecordOrigin? origin) =>
        origin is not null
        || (Reads.RevisionOf(KeyRange.Single(key)) >= 0 && RecordOrigins.FollowsWrite(Reads.Store, key, value));

    /// <summary>Returns whether the put of an object needs a read of its key, because no read of this run shows that it is current.</summary>
    private static bool MayBeStale([NotNullWhen(true)] RecordOrigin? origin, long basis) =>
        origin is { Revision: long revision } && (basis == 0 || basis > revision);

    /// <summary>Adds the usual update, whose old record the run still has, without the cost of a second read.</summary>
    private bool TryUpdateAtOnce<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        string id,
        byte[] key,
        NewRecord next,
        LeaseId? lease
    )
    {
        if (
            map.HasUnlistedRecords
            || next is { Basis: 0 } or { Origin: not null }
            || map.Shape.SeenIn(Reads.Store) is not { } seen
            || Reads.RecallUnwritten(KeyRange.Single(key)) is not { } old
        )
        {
            return false;
        }

        try
        {
            NoteWrite(map.Indexes);
            Add(map.WriteOf(id, next, lease, old, seen.Unknown));
            return true;
        }
        catch (LoomException)
        {
            // The planned write tries again with the newest shape, and makes the whole commit fail if it meets the same error.
            return false;
        }
    }

    /// <summary>Makes the value of the last write the object of its key, or fails the transaction if it is a second one.</summary>
    private void NotePut(KeyRange key, TrackedValue value)
    {
        Reads.RequireNoOtherPut(key, value);
        Reads.NotePut(key, value, Reads.Writes.Count);
    }

    /// <summary>Puts a record that is serialized already, or deletes it if <paramref name="next"/> is null.</summary>
    internal void Write<TKey, TValue>(MapLayout<TKey, TValue> map, string id, NewRecord? next, LeaseId? lease)
    {
        // The write needs no read if it is no update, and the run has already read a version key that allows that.
        if (map.Version == 1 && next is null or { Basis: 0, Origin: null } && IsKnownToBeBlind(map))
        {
            NoteWrite(map.Indexes);
            Add(map.WriteOf(id, next, lease));
        }
        else
        {
            Plan(
                reader => MapWrites.ReplaceAsync(map, reader, id, next, lease),
                () => MapWrites.WillReadOld(map, Reads.Store, next) ? [map.KeyOf(id)] : []
            );
        }
    }

    private bool IsKnownToBeBlind<TKey, TValue>(MapLayout<TKey, TValue> map)
    {
        if (map.Shape.SeenIn(Reads.Store) is not { AllowsBlindPut: true } seen)
        {
            return false;
        }

        KeyRange key = KeyRange.Single(map.VersionKey);
        lock (Reads.Gate)
        {
            return seen.Key.Text is null
                ? Reads.Set.RevisionOf(key) == 0
                : Reads.Set.Recall(key) is [{ } pair] && VersionKey.Of(pair) == seen.Key;
        }
    }

    private void Plan(Func<Reader, ValueTask<Operation>> write, Func<IEnumerable<byte[]>> keys) =>
        _ = PlanAsync(write, keys);

    /// <summary>
    /// Returns the mod revision with which this transaction has read a key. It is 0 if the key was absent or was not
    /// read, so that a put of it replaces the key blindly and is no update.
    /// </summary>
    private long BasisOf(ReadOnlyMemory<byte> key)
    {
        lock (Reads.Gate)
        {
            return Reads.SeenRevisionOf(KeyRange.Single(key));
        }
    }
}
