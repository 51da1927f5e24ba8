using static Loom.LowLevel.Conditions;

namespace Loom.Store.Records;

/// <summary>The writes of a map that are a transaction of their own.</summary>
internal sealed class MapWriter<TKey, TValue>(MapLayout<TKey, TValue> map, Writer writer)
{
    private readonly Writer writer = writer with { Timeout = map.Timeout };

    /// <summary>A write needs no look at the old record while the map has neither an index nor a version.</summary>
    private bool IsBlind => map.IsPlain && !map.WasChecked;

    public async Task<Revision> PutAsync(string id, TValue value, LeaseId lease, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        writer.ThrowIfInTransaction();
        return await PutAsync(id, next, lease, ct).ConfigureAwait(false);
    }

    public async Task<Revision> PutAsync(string id, TValue value, TimeSpan timeToLive, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value);
        writer.ThrowIfInTransaction();
        return await SharedLeases
            .WriteAsync(writer.Store, map.Name, timeToLive, lease => PutAsync(id, next, lease, ct), ct)
            .ConfigureAwait(false);
    }

    public async Task<Revision?> TryPutAsync(string id, TValue value, Revision expected, CancellationToken ct)
    {
        NewRecord next = map.Prepare(id, value, expected.Number);
        (long old, Revision at) = await ReplaceAsync(id, next, LeaseId.None, expected, ct).ConfigureAwait(false);
        return old == expected.Number ? at : null;
    }

    public async Task<TValue?> UpdateAsync(string id, Func<TValue?, TValue?> update, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(update);
        return await UpdateQueue
            .RunAsync(writer, map.RecordPrefix + id, reader => Updates.OfRecordAsync(reader, map, id, update), ct)
            .ConfigureAwait(false);
    }

    public async Task<bool> DeleteAsync(string id, CancellationToken ct)
    {
        writer.ThrowIfInTransaction();
        if (IsBlind)
        {
            Transaction delete = new(
                [Missing(map.CheckedKey), Exists(map.KeyOf(id))],
                [map.WriteOf(id, null, LeaseId.None)],
                []
            );
            if ((await writer.Keys.TransactAsync(delete, ct).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }

            // This store has applied the attempt, and a definition is never deleted. Without one, the record was missing.
            if (await writer.Store.GetAsync(map.DefinitionKey, ReadConsistency.Local, ct).ConfigureAwait(false) is null)
            {
                return false;
            }
        }

        return (await ReplaceAsync(id, null, LeaseId.None, null, ct).ConfigureAwait(false)).Old != 0;
    }

    /// <summary>Changes the definition of the map. The decision is empty if there is nothing to write.</summary>
    public async Task DefineAsync(
        Func<SeenDefinition<TKey, TValue>, Reader, ValueTask<Operation[]>> decide,
        CancellationToken ct
    )
    {
        await writer.Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        await (writer.Loop with { IsFresh = true }).RunAsync(DefineInAsync, ct).ConfigureAwait(false);

        async ValueTask DefineInAsync(LoomTransaction t)
        {
            KeyValue? stored = await t.GetAsync(map.DefinitionKey).ConfigureAwait(false);
            SeenDefinition<TKey, TValue> seen = await SeenDefinition
                .OfAsync(map, t.Reader, stored)
                .ConfigureAwait(false);
            Array.ForEach(await decide(seen, t.Reader).ConfigureAwait(false), write => t.Add(write));
        }
    }

    private async Task<Revision> PutAsync(string id, NewRecord next, LeaseId lease, CancellationToken ct)
    {
        if (IsBlind)
        {
            Transaction put = new([Missing(map.CheckedKey)], [map.WriteOf(id, next, lease)], []);
            if (await writer.Keys.TransactAsync(put, ct).ConfigureAwait(false) is { Succeeded: true } result)
            {
                return result.Revision;
            }

            map.WasChecked = true;
        }

        return (await ReplaceAsync(id, next, lease, null, ct).ConfigureAwait(false)).At;
    }

    /// <summary>Puts or deletes a record with its index entries, unless it has another revision than the expected one.</summary>
    /// <returns>The revision that the record had (0: it was missing), and that of the write.</returns>
    private async ValueTask<(long Old, Revision At)> ReplaceAsync(
        string id,
        NewRecord? next,
        LeaseId lease,
        Revision? expected,
        CancellationToken ct
    )
    {
        long old = 0;
        TransactionResult result = await (writer.Loop with { Key = map.RecordPrefix + id })
            .RunAsync(ReplaceInAsync, ct)
            .ConfigureAwait(false);
        return (old, result.Revision);

        async ValueTask ReplaceInAsync(LoomTransaction t)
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
