using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>The writes of a map that are a transaction of their own.</summary>
internal sealed class MapWriter<TKey, TValue>(MapLayout<TKey, TValue> map, Writer writer)
{
    public ValueTask<Revision> PutAsync(string id, TValue value, byte[] bytes, long lease, CancellationToken ct) =>
        map.NeedsChunks(bytes)
            ? writer.Order.SendAloneAsync(map.RecordPrefix + id, () => PutNowAsync(id, value, bytes, lease, ct), ct)
            : writer.Order.SendAsync(map.RecordPrefix + id, () => PutNowAsync(id, value, bytes, lease, ct), ct);

    public async ValueTask<Revision> PutAsync(
        string id,
        TValue value,
        byte[] bytes,
        TimeSpan timeToLive,
        CancellationToken ct
    )
    {
        using WriteOrder.Place place = writer.Order.Join(map.RecordPrefix + id, holdsToEnd: map.NeedsChunks(bytes));
        return await SharedLeases
            .WriteAsync(
                writer.Store,
                map.Name,
                timeToLive,
                lease => place.SendAsync(() => PutNowAsync(id, value, bytes, lease, ct), ct),
                ct
            )
            .ConfigureAwait(false);
    }

    public async ValueTask<Revision?> TryPutAsync(string id, TValue value, Revision expected, CancellationToken ct)
    {
        byte[] bytes = map.Serializer.Write(value);
        await writer.Order.WaitAsync(map.RecordPrefix + id, ct).ConfigureAwait(false);
        return (
            await ChangeAsync(id, seen => seen.Revision == expected.Number ? seen.Put(value, bytes, 0) : null, ct)
                .ConfigureAwait(false)
        )?.At;
    }

    public async ValueTask<TValue?> UpdateAsync(string id, Func<TValue?, TValue?> update, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(update);
        TValue? next = default;
        await writer.Order.WaitAsync(map.RecordPrefix + id, ct).ConfigureAwait(false);
        await ChangeAsync(id, seen => seen.Update(update, out next), ct).ConfigureAwait(false);
        return next;
    }

    public ValueTask<bool> DeleteAsync(string id, CancellationToken ct) =>
        writer.Order.SendAsync(map.RecordPrefix + id, () => DeleteNowAsync(id, ct), ct);

    private async ValueTask<Revision> PutNowAsync(
        string id,
        TValue value,
        byte[] bytes,
        long lease,
        CancellationToken ct
    )
    {
        if (map.IndexesForWrite().Count == 0 && !map.NeedsChunks(bytes))
        {
            Transaction put = RecordPlan.Blind(bytes, lease).Whole(map.KeyOf(id), map.ChunksOf(id));
            return (await writer.TransactAsync(put, ct).ConfigureAwait(false)).Revision;
        }

        return (await ChangeAsync(id, seen => seen.Put(value, bytes, lease), ct).ConfigureAwait(false))!.Value.At;
    }

    private async ValueTask<bool> DeleteNowAsync(string id, CancellationToken ct)
    {
        if (map.IndexesForWrite().Count > 0)
        {
            return (await ChangeAsync(id, seen => seen.Delete(), ct).ConfigureAwait(false))!.Value.Plan.Existed;
        }

        byte[] key = map.KeyOf(id);
        Transaction delete = RecordPlan.Blind(null, 0).Whole(key, map.ChunksOf(id)) with { Compares = [Exists(key)] };
        return (await writer.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded;
    }

    /// <summary>Reads, decides and writes until no other writer comes first. Null: the decision was not to write.</summary>
    private async ValueTask<(RecordPlan Plan, Revision At)?> ChangeAsync(
        string id,
        Func<SeenRecord<TKey, TValue>, RecordPlan?> decide,
        CancellationToken ct
    )
    {
        string key = map.RecordPrefix + id;
        using Attempts attempts = new(writer.Store, map.Timeout, ct);
        await attempts.QueueAsync(key).ConfigureAwait(false);
        while (
            await attempts.DecideAsync(() => decide(new(map, new Reader(writer.Store), id))).ConfigureAwait(false)
                is { } plan
        )
        {
            if (await TryWriteAsync(id, plan, ct).ConfigureAwait(false) is { } at)
            {
                return (plan, at);
            }

            await attempts.LoseAsync(key).ConfigureAwait(false);
        }

        return null;
    }

    private async ValueTask<Revision?> TryWriteAsync(string id, RecordPlan plan, CancellationToken ct)
    {
        if (plan.Value is { } value && map.NeedsChunks(value))
        {
            long most = Math.Min(Chunks.MaxValueBytes, (long)Chunks.MaxCount * map.ChunkBytes);
            return value.Length > most
                ? throw TypedErrors.TooLarge(
                    map.RecordPrefix + id,
                    value.Length,
                    most,
                    "Split it into several records."
                )
                : await new ChunkUpload(writer, map.ChunksOf(id), value, map.ChunkBytes)
                    .WriteAsync(plan.Rest, map.KeyOf(id), plan.Lease, ct)
                    .ConfigureAwait(false);
        }

        TransactionResult result = await writer
            .TransactAsync(plan.Whole(map.KeyOf(id), map.ChunksOf(id)), ct)
            .ConfigureAwait(false);
        return result.Succeeded ? result.Revision : null;
    }
}
