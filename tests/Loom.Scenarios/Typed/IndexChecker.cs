using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestSupport;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Checks that each index on a member has exactly the entries that the member's records call for, and that no unique
/// value exists twice. Each member keeps its entries by itself, and a restart rebuilds them, so each must be asked.
/// </summary>
internal static class IndexChecker
{
    /// <summary>Waits until the store has built all indexes of a map, and returns them.</summary>
    public static Task<StoredIndex[]> UntilBuiltAsync(ILoomStore store, MapKeys map) =>
        Wait.UntilAsync(
            async () =>
                StoredIndex.ReadAll(
                    await store.RangeAsync(StoredIndex.Query(map.Records), ReadConsistency.Linearizable)
                ),
            indexes => indexes.All(index => index.IsBuilt),
            indexes => string.Join('\n', indexes.AsEnumerable())
        );

    /// <summary>Checks one map on all members. Writers may still run.</summary>
    public static async Task<List<Finding>> CheckAsync(Fleet fleet, MapKeys map)
    {
        List<Finding> found = [];
        StoredIndex[] indexes = await UntilBuiltAsync(fleet.Witness, map);
        foreach ((string name, LoomClient member) in fleet.Members)
        {
            RangeResult records = await member.RangeAsync(new RangeQuery(map.Records), ReadConsistency.Linearizable);
            foreach (StoredIndex index in indexes)
            {
                RangeQuery query = new(map.Entries(index.Id))
                {
                    Source = RangeSource.Index,
                    Revision = records.Revision,
                    KeysOnly = true,
                };
                RangeResult entries = await member.RangeAsync(query, ReadConsistency.Local);
                found.AddRange(
                    Compare(map, index.Definition, records, entries)
                        .Select(one => one with { What = $"{index.Id} on {name}: {one.What}" })
                );
            }
        }

        return found;
    }

    private static IEnumerable<Finding> Compare(
        MapKeys map,
        IndexDefinition index,
        RangeResult records,
        RangeResult entries
    )
    {
        (string Value, string Id)[] expected =
        [
            .. from record in records.KeyValues
            from value in index.ValuesOf(map.IdOf(record.Key).Span, record.Value, out _)
            select (KeyText.Of(value), KeyText.Of(map.IdOf(record.Key))),
        ];
        (string Value, string Id)[] stored =
        [
            .. entries
                .KeyValues.Select(entry => index.Split(entry.Key))
                .Select(entry => (KeyText.Of(entry.Value), KeyText.Of(entry.Id))),
        ];
        if (stored.Length != expected.Length || expected.Except(stored).Any())
        {
            string missing = string.Join(' ', expected.Except(stored).Take(5));
            string extra = string.Join(' ', stored.Except(expected).Take(5));
            yield return new(
                Anomaly.WrongIndex,
                $"{stored.Length} of {expected.Length} entries, without [{missing}], with [{extra}]"
            );
        }

        foreach ((string value, int count) in expected.CountBy(entry => entry.Value))
        {
            if (index.IsUnique && count > 1)
            {
                yield return new(Anomaly.Duplicate, $"{count} records have {value}");
            }
        }
    }
}
