namespace Loom.Store.Records;

/// <summary>Keeps a query from reading an index that lacks records, or that counts stale entries.</summary>
internal static class IndexCheck
{
    private const int FirstStep = 256;
    private const int AtOnce = 64;

    /// <exception cref="LoomException">IndexNotBuilt. OutdatedMap: the stored index has another type.</exception>
    public static async ValueTask RequireAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        IndexLayout<TValue> index,
        Reader reader,
        KeyValue? definition,
        Revision at,
        CancellationToken ct
    )
    {
        StoredIndex? stored = definition is null ? null : MapDefinition.Of(definition).Find(index.Name);
        if (stored is not null && stored.Type != index.Type)
        {
            throw TypedErrors.OtherIndex(map.Name, stored, index.Type);
        }

        if (stored is not { Build: 0 } && !await AgreesAsync(map, index, reader, at, ct).ConfigureAwait(false))
        {
            throw TypedErrors.NotBuilt(map.Name, index.Name);
        }
    }

    /// <summary>An index that was never built may still be right: the map is empty, or no older record has a value.</summary>
    private static async ValueTask<bool> AgreesAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        IndexLayout<TValue> index,
        Reader reader,
        Revision at,
        CancellationToken ct
    )
    {
        long count = 0;
        RangeQuery records = new(KeyText.Prefix(map.RecordPrefix)) { Revision = at, Limit = FirstStep };

        // Through a client, the entries of many records share one request.
        await foreach (KeyValue[] some in Scan.PairsAsync(reader, records, ct).Chunk(AtOnce).ConfigureAwait(false))
        {
            ct.ThrowIfCancellationRequested();
            (string Id, byte[] Key)[] entries =
            [
                .. from record in some
                let id = map.IdOf(record)
                from entry in index.EntriesOfStored(id, map.ReadValue(id, record))
                select (id, KeyText.Bytes(entry)),
            ];
            KeyValue?[] found = await reader
                .GetManyAsync(entries.Select(entry => entry.Key), at, ct)
                .ConfigureAwait(false);
            if (
                !found
                    .Select(pair => pair is null ? null : KeyText.Of(pair.Value))
                    .SequenceEqual(entries.Select(entry => entry.Id))
            )
            {
                return false;
            }

            count += entries.Length;
        }

        RangeQuery all = new(KeyText.Prefix(index.Prefix)) { Revision = at, CountOnly = true };
        return (await reader.RangeAsync(all, ReadConsistency.Local, ct).ConfigureAwait(false)).Count == count;
    }
}
