using Loom.Store.Model;
using static Loom.Store.Conditions;

namespace Loom.Store.Records;

/// <summary>The writes of a map that are a transaction of their own.</summary>
internal sealed class MapWriter<TKey, TValue>(MapLayout<TKey, TValue> map, Writer writer)
{
    /// <summary>A write needs no look at the old record while the map has neither an index nor a version.</summary>
    private bool IsBlind => map.IsPlain && !map.WasChecked;

    private CommitLoop Loop => writer.Loop with { Timeout = map.Timeout };

    public ValueTask<Revision> PutAsync(string id, TValue value, long lease, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        return writer.Order.SendAsync(map.RecordPrefix + id, () => PutNowAsync(id, next, lease, ct), ct);
    }

    public async ValueTask<Revision> PutAsync(string id, TValue value, TimeSpan timeToLive, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        string key = map.RecordPrefix + id;
        using KeyOrder.Turn turn = writer.Order.Join(key);
        return await SharedLeases
            .WriteAsync(
                writer.Store,
                map.Name,
                timeToLive,
                lease => WriteOrder.SendAsync(turn, key, () => PutNowAsync(id, next, lease, ct), ct),
                ct
            )
            .ConfigureAwait(false);
    }

    public async ValueTask<Revision?> TryPutAsync(string id, TValue value, Revision expected, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        await writer.Order.WaitAsync(map.RecordPrefix + id, ct).ConfigureAwait(false);
        (long old, Revision at) = await ReplaceAsync(id, next, 0, expected, ct).ConfigureAwait(false);
        return old == expected.Number ? at : null;
    }

    public async ValueTask<TValue?> UpdateAsync(string id, Func<TValue?, TValue?> update, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(update);
        TValue? next = default;
        await writer.Order.WaitAsync(map.RecordPrefix + id, ct).ConfigureAwait(false);
        await (Loop with { Key = map.RecordPrefix + id }).RunAsync(UpdateInAsync, ct).ConfigureAwait(false);
        return next;

        async ValueTask UpdateInAsync(TransactionBuilder t)
        {
            (Operation write, next) = await Updates.OfRecordAsync(t.Reader, map, id, update).ConfigureAwait(false);
            t.Add(write);
        }
    }

    public ValueTask<bool> DeleteAsync(string id, CancellationToken ct) =>
        writer.Order.SendAsync(map.RecordPrefix + id, () => DeleteNowAsync(id, ct), ct);

    /// <summary>Changes the definition of the map. The decision is empty if there is nothing to write.</summary>
    public async ValueTask DefineAsync(
        Func<SeenDefinition<TKey, TValue>, Reader, ValueTask<Operation[]>> decide,
        CancellationToken ct
    )
    {
        await writer.Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        await (Loop with { IsFresh = true }).RunAsync(DefineInAsync, ct).ConfigureAwait(false);

        async ValueTask DefineInAsync(TransactionBuilder t)
        {
            KeyValue? stored = await t.GetAsync(map.DefinitionKey).ConfigureAwait(false);
            SeenDefinition<TKey, TValue> seen = await SeenDefinition
                .OfAsync(map, t.Reader, stored)
                .ConfigureAwait(false);
            Array.ForEach(await decide(seen, t.Reader).ConfigureAwait(false), write => t.Add(write));
        }
    }

    private async ValueTask<Revision> PutNowAsync(string id, NewRecord next, long lease, CancellationToken ct)
    {
        if (IsBlind)
        {
            Transaction put = new([Missing(map.CheckedKey)], [map.WriteOf(id, next, lease)], []);
            if (await writer.TransactAsync(put, ct).ConfigureAwait(false) is { Succeeded: true } result)
            {
                return result.Revision;
            }

            map.WasChecked = true;
        }

        return (await ReplaceAsync(id, next, lease, null, ct).ConfigureAwait(false)).At;
    }

    private async ValueTask<bool> DeleteNowAsync(string id, CancellationToken ct)
    {
        if (IsBlind)
        {
            Transaction delete = new([Missing(map.CheckedKey), Exists(map.KeyOf(id))], [map.WriteOf(id, null, 0)], []);
            if ((await writer.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }

            // This store has applied the attempt, and a definition is never deleted. Without one, the record was missing.
            if (await writer.Store.GetAsync(map.DefinitionKey, ReadConsistency.Local, ct).ConfigureAwait(false) is null)
            {
                return false;
            }
        }

        return (await ReplaceAsync(id, null, 0, null, ct).ConfigureAwait(false)).Old != 0;
    }

    /// <summary>Puts or deletes a record with its index entries, unless it has another revision than the expected one.</summary>
    /// <returns>The revision that the record had (0: it was missing), and that of the write.</returns>
    private async ValueTask<(long Old, Revision At)> ReplaceAsync(
        string id,
        NewRecord? next,
        long lease,
        Revision? expected,
        CancellationToken ct
    )
    {
        long old = 0;
        TransactionResult result = await (Loop with { Key = map.RecordPrefix + id })
            .RunAsync(ReplaceInAsync, ct)
            .ConfigureAwait(false);
        return (old, result.Revision);

        async ValueTask ReplaceInAsync(TransactionBuilder t)
        {
            SeenRecord<TKey, TValue> seen = await SeenRecord.ReadAsync(map, t.Reader, id).ConfigureAwait(false);
            old = seen.Revision;
            if (expected is null || expected.Value.Number == old)
            {
                t.Add(await seen.ReplaceAsync(next, lease).ConfigureAwait(false));
            }
        }
    }
}
