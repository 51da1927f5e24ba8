using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>The writes of a map that are a transaction of their own.</summary>
internal sealed class MapWriter<TKey, TValue>(MapLayout<TKey, TValue> map, Writer writer)
{
    private bool IsBlind => map.IsPlain && !map.WasChecked;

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
        byte[] bytes = map.Write(value);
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

    /// <summary>Changes the definition of the map. The decision is null if there is nothing to write.</summary>
    public async ValueTask DefineAsync(Func<SeenDefinition<TKey, TValue>, Transaction?> decide, CancellationToken ct)
    {
        using Attempts attempts = new(writer.Store, map.Timeout, ct);
        await attempts.RefreshAsync().ConfigureAwait(false);
        while (
            decide(new(map, new Reader(writer.Store))) is { } write
            && !(await writer.TransactAsync(write, ct).ConfigureAwait(false)).Succeeded
        )
        {
            await attempts.LoseAsync(KeyText.Of(map.DefinitionKey)).ConfigureAwait(false);
        }
    }

    private async ValueTask<Revision> PutNowAsync(
        string id,
        TValue value,
        byte[] bytes,
        long lease,
        CancellationToken ct
    )
    {
        if (IsBlind && !map.NeedsChunks(bytes))
        {
            if (
                await TryWriteAsync(id, RecordPlan.Blind(map.CheckedKey, bytes, lease), ct).ConfigureAwait(false) is
                { } at
            )
            {
                return at;
            }

            map.WasChecked = true;
        }

        return (await ChangeAsync(id, seen => seen.Put(value, bytes, lease), ct).ConfigureAwait(false))!.Value.At;
    }

    private async ValueTask<bool> DeleteNowAsync(string id, CancellationToken ct)
    {
        if (IsBlind)
        {
            byte[] key = map.KeyOf(id);
            Transaction delete = RecordPlan.Blind(map.CheckedKey, null, 0).Whole(key, map.ChunksOf(id));
            delete = delete with { Compares = [.. delete.Compares, Exists(key)] };
            if ((await writer.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }

            // This replica has applied the attempt, and a definition is never deleted. Without one, the record was missing.
            if (writer.Store.GetNow(map.DefinitionKey) is null)
            {
                return false;
            }
        }

        return (await ChangeAsync(id, seen => seen.Delete(), ct).ConfigureAwait(false))!.Value.Plan.Existed;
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
