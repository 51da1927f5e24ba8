using static Loom.LowLevel.Conditions;

namespace Loom.Core.Records;

/// <summary>
/// Runs the writes of a map that are a transaction of their own, such as <c>PutAsync</c> and <c>DeleteAsync</c>.
/// </summary>
/// <remarks>
/// A put or a delete first tries a blind write, which reads nothing. Its condition is that the map's <see cref="VersionKey"/> has
/// not changed, because the old record might otherwise have a higher version or members to keep. If that condition fails, or the
/// store refuses a put because of an index, the write goes through the <see cref="CommitLoop"/>. So does the put of an
/// object that was read from its key.
/// </remarks>
internal sealed class MapWriter<TKey, TValue>(MapLayout<TKey, TValue> map, Writer writer)
{
    private readonly Writer writer = writer with { Timeout = map.Indexes.Timeout };

    public async Task<Revision> PutAsync(string id, TValue value, LeaseId lease, CancellationToken ct)
    {
        NewRecord next = PreparePut(id, value);
        return Advance(id, value, next, await PutAsync(id, next, lease, ct).ConfigureAwait(false));
    }

    public async Task<Revision> PutAsync(string id, TValue value, TimeSpan timeToLive, CancellationToken ct)
    {
        NewRecord next = PreparePut(id, value);
        Revision at = await SharedLeases
            .WriteAsync(writer.Store, map.Name, timeToLive, lease => PutAsync(id, next, lease, ct), ct)
            .ConfigureAwait(false);
        return Advance(id, value, next, at);
    }

    public async Task<Revision> InsertAsync(string id, TValue value, TimeSpan timeToLive, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        Revision at = await CommitAsync(
                id,
                t => MapWrites.InsertAsync(map, t.Reader, id, next, t.LeaseFor(map.Name, timeToLive))!,
                ct
            )
            .ConfigureAwait(false);
        RecordOrigins.NoteWrite(writer.Store, map.KeyOf(id), value, next.Bytes, at);
        return at;
    }

    /// <summary>
    /// Stores a record if it still has the expected revision. If <paramref name="timeToLive"/> is null, the record
    /// keeps its time to live.
    /// </summary>
    /// <returns>The new revision, or null if the record has another revision.</returns>
    public async Task<Revision?> TryPutAsync(
        string id,
        TValue value,
        Revision expected,
        TimeSpan? timeToLive,
        CancellationToken ct
    )
    {
        // The caller's revision takes the place of the object's own.
        NewRecord next = map.Prepare(id, value, expected.Number) with { Origin = OriginOf(id, value) };
        bool isUnchanged = false;
        Revision at = await CommitAsync(id, PutIfUnchangedAsync, ct).ConfigureAwait(false);
        return isUnchanged ? Advance(id, value, next, at) : null;

        async ValueTask<Operation?> PutIfUnchangedAsync(LoomTransaction t)
        {
            LeaseId? lease = timeToLive is { } time ? t.LeaseFor(map.Name, time) : null;
            KeyValue? old = await MapWrites.ReadOldAsync(t.Reader, map.KeyOf(id)).ConfigureAwait(false);
            isUnchanged = (old?.ModRevision ?? default) == expected;
            return isUnchanged
                ? await MapWrites.AfterAsync(map, t.Reader, id, next, lease, old).ConfigureAwait(false)
                : null;
        }
    }

    public async Task<TValue?> UpdateAsync(string id, Func<TValue?, TValue?> update, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(update);
        return await Updates
            .RunAsync(writer, map.KeyOf(id), reader => Updates.OfRecordAsync(reader, map, id, update), ct)
            .ConfigureAwait(false);
    }

    public async Task<bool> DeleteAsync(string id, CancellationToken ct)
    {
        writer.ThrowIfInTransaction();
        await map.Shape.CheckReadAsync(writer.Store, hasRecord: false, ct).ConfigureAwait(false);
        VersionKey seen = map.Shape.SeenIn(writer.Store)?.Key ?? default;
        if (map.Version == 1 && !seen.RequiresRead)
        {
            Transaction delete = new(
                [seen.IsUnchanged(map.VersionKey), Exists(map.KeyOf(id))],
                [map.WriteOf(id, null, null)],
                []
            );
            if ((await writer.Keys.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }

            // One of the two conditions has failed. This store has applied the attempt, and the version key never gets an
            // earlier value again. So if that key is unchanged now, it was the record that was missing.
            VersionKey now = VersionKey.Of(
                await writer.Store.GetAsync(map.VersionKey, ReadConsistency.Local, ct).ConfigureAwait(false)
            );
            if (now == seen)
            {
                return false;
            }

            await map.Shape.LookAsync(writer.Store, now, ct).ConfigureAwait(false);
        }

        KeyValue? old = null;
        await CommitAsync(id, DeleteReadAsync, ct).ConfigureAwait(false);
        return old is not null;

        async ValueTask<Operation?> DeleteReadAsync(LoomTransaction t)
        {
            old = await MapWrites.ReadOldAsync(t.Reader, map.KeyOf(id)).ConfigureAwait(false);
            return map.WriteOf(id, null, null, old);
        }
    }

    private RecordOrigin? OriginOf(string id, TValue value) => RecordOrigins.Of(writer.Store, map.KeyOf(id), value);

    private NewRecord PreparePut(string id, TValue value)
    {
        NewRecord next = map.Prepare(id, value) with { Origin = OriginOf(id, value) };
        if (next.Origin is null)
        {
            map.RequireIdForBlindPut(id, value);
        }

        writer.ThrowIfInTransaction();
        return next;
    }

    /// <summary>Moves the origin of an object to the revision of its put, so that it can be put again. Returns that revision.</summary>
    private Revision Advance(string id, TValue value, NewRecord next, Revision written)
    {
        if (next.Origin is not null)
        {
            RecordOrigins.Note(writer.Store, map.KeyOf(id), value, next.Bytes, written);
        }

        return written;
    }

    private async Task<Revision> PutAsync(string id, NewRecord next, LeaseId lease, CancellationToken ct)
    {
        if (!map.Shape.Allows(writer.Store, ShapeUse.Write))
        {
            await map.Shape.CheckWriteAsync(writer.Store, pauseAfter: null, ct).ConfigureAwait(false);
        }

        if (next.Origin is null && BlindPuts.ConditionOf(map, writer.Store) is { } allowed)
        {
            Transaction put = new([allowed], [map.WriteOf(id, next, lease)], []);
            if (await BlindPuts.TrySendAsync(writer, map.Indexes, put, ct).ConfigureAwait(false) is { } revision)
            {
                return revision;
            }
        }

        return await CommitAsync(id, t => MapWrites.ReplaceAsync(map, t.Reader, id, next, lease)!, ct)
            .ConfigureAwait(false);
    }

    /// <summary>Commits the write that a function builds, if it builds one.</summary>
    private async Task<Revision> CommitAsync(
        string id,
        Func<LoomTransaction, ValueTask<Operation?>> build,
        CancellationToken ct
    )
    {
        CommitLoop loop = writer.Loop with { Key = map.KeyOf(id) };
        return await loop.RunAsync(AddAsync, ct).ConfigureAwait(false);

        async ValueTask AddAsync(LoomTransaction t)
        {
            if (await build(t).ConfigureAwait(false) is { } write)
            {
                t.Add(write);
            }
        }
    }
}
