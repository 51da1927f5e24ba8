namespace Loom.Core.Records;

/// <summary>
/// Builds the write of one record inside a transaction. The store maintains the index entries, so the old record is
/// read only if it may have members that this process must keep, or a version that it must not replace.
/// </summary>
internal static class MapWrites
{
    /// <summary>Puts or deletes a record.</summary>
    /// <param name="map">The map.</param>
    /// <param name="reader">The reader of the transaction.</param>
    /// <param name="id">The id of the record.</param>
    /// <param name="next">Its new value, or null to delete it.</param>
    /// <param name="lease">Its new lease. With null, an update keeps the lease that the record has.</param>
    public static async ValueTask<Operation> ReplaceAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id,
        NewRecord? next,
        LeaseId? lease
    )
    {
        if (next is { Origin: { } origin })
        {
            await RecordOrigins.RequireCurrentAsync(reader, map.KeyOf(id), origin).ConfigureAwait(false);
        }

        bool readsOld =
            AlwaysReadsOld(map, next)
            || (
                next is null
                    ? await HasVersionsAsync(map, reader).ConfigureAwait(false)
                    : !await AllowsBlindPutAsync(map, reader).ConfigureAwait(false)
            );
        KeyValue? old = readsOld ? await ReadOldAsync(reader, map.KeyOf(id)).ConfigureAwait(false) : null;
        return await AfterAsync(map, reader, id, next, lease, old).ConfigureAwait(false);
    }

    /// <summary>Returns whether <see cref="ReplaceAsync"/> will read the old record, if the map is as it was last seen.</summary>
    public static bool WillReadOld<TKey, TValue>(MapLayout<TKey, TValue> map, ILoomStore store, NewRecord? next) =>
        AlwaysReadsOld(map, next)
        || (map.Shape.SeenIn(store) is { } seen && (next is null ? seen.Key.RequiresRead : !seen.AllowsBlindPut));

    /// <summary>Builds the put of a record that must not exist yet.</summary>
    /// <exception cref="LoomException">RecordExists, if the map has this key.</exception>
    public static async ValueTask<Operation> InsertAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id,
        NewRecord next,
        LeaseId lease
    ) =>
        await ReadOldAsync(reader, map.KeyOf(id)).ConfigureAwait(false) is null
            ? await AfterAsync(map, reader, id, next, lease, old: null).ConfigureAwait(false)
            : throw TypedErrors.Exists(map.RecordPrefix + id);

    /// <summary>
    /// Builds the write of a record, after the transaction has read all that it needs of the old record.
    /// </summary>
    public static async ValueTask<Operation> AfterAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id,
        NewRecord? next,
        LeaseId? lease,
        KeyValue? old
    )
    {
        reader.Owner!.NoteWrite(map.Indexes);
        if (next is null)
        {
            return map.WriteOf(id, null, lease, old);
        }

        Operation write = await PutOfAsync(map, reader, id, next, lease, old).ConfigureAwait(false);
        return await NewVersionKeyAsync(map, reader, isNew: old is null).ConfigureAwait(false) is { } value
            ? new NestedOperation(new([], [new PutOperation(map.VersionKey, KeyText.Bytes(value)), write], []))
            : write;
    }

    /// <summary>
    /// Reads the record that a write replaces. If no replica has an intact copy of its value (rule S9), the record is
    /// returned without the value. That error advises a put or a delete, so both must work then.
    /// </summary>
    public static async ValueTask<KeyValue?> ReadOldAsync(Reader reader, byte[] key)
    {
        try
        {
            return await reader.GetValueAsync(key).ConfigureAwait(false);
        }
        catch (LoomException loss) when (loss.Code == LoomErrorCode.Corruption)
        {
            RangeQuery query = new(KeyRange.Single(key)) { KeysOnly = true };
            RangeResult read = await reader.RangeAsync(query, ReadConsistency.Local, default).ConfigureAwait(false);
            return read.KeyValues.SingleOrDefault();
        }
    }

    public static async ValueTask<bool> HasVersionsAsync<TKey, TValue>(MapLayout<TKey, TValue> map, Reader reader) =>
        VersionKey.Of(await reader.GetValueAsync(map.VersionKey).ConfigureAwait(false)).RequiresRead;

    /// <summary>Returns whether a put need not read the old record. The transaction commits only if that is still so.</summary>
    public static async ValueTask<bool> AllowsBlindPutAsync<TKey, TValue>(MapLayout<TKey, TValue> map, Reader reader) =>
        (await SeeAsync(map, reader).ConfigureAwait(false)).AllowsBlindPut;

    private static bool AlwaysReadsOld<TKey, TValue>(MapLayout<TKey, TValue> map, NewRecord? next) =>
        map.Version > 1 || next is { Basis: not 0 } or { Origin: not null };

    /// <summary>Reads the version key in the transaction, and the shape too if that key has changed.</summary>
    private static async ValueTask<SeenShape> SeeAsync<TKey, TValue>(MapLayout<TKey, TValue> map, Reader reader)
    {
        VersionKey key = VersionKey.Of(await reader.GetValueAsync(map.VersionKey).ConfigureAwait(false));
        return map.Shape.SeenIn(reader.Store) is { } known && known.Key == key
            ? known
            : await map.Shape.LookAsync(reader.Store, key).ConfigureAwait(false);
    }

    /// <summary>Returns the value that the version key must get together with a put, or null if it can stay as it is.</summary>
    private static async ValueTask<string?> NewVersionKeyAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        bool isNew
    )
    {
        // No shape lists what this record has, so from now on other processes must read a record before they replace it.
        if (map.HasUnlistedRecords)
        {
            return await HasVersionsAsync(map, reader).ConfigureAwait(false) ? null : "";
        }

        if (!isNew || map.Shape.SeenIn(reader.Store)?.Stamp is null)
        {
            return null;
        }

        // A delete of the whole map takes the key along. An old server would then think that it is still the only class.
        SeenShape seen = await SeeAsync(map, reader).ConfigureAwait(false);
        return seen.Key.Text is null ? seen.Stamp : null;
    }

    private static async ValueTask<Operation> PutOfAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id,
        NewRecord next,
        LeaseId? lease,
        KeyValue? old
    )
    {
        SeenShape? seen = map.Shape.SeenIn(reader.Store);
        try
        {
            if (seen is not null)
            {
                return map.WriteOf(id, next, lease, old, seen.Unknown);
            }
        }
        catch (LoomException outdated) when (outdated.Code == LoomErrorCode.OutdatedMap)
        {
            // The old record may have a member that is newer than the shape that was seen, and only the shape has its default.
        }

        seen = await map.Shape.LookAsync(reader.Store, seen?.Key ?? default).ConfigureAwait(false);
        return map.WriteOf(id, next, lease, old, seen.Unknown);
    }
}
