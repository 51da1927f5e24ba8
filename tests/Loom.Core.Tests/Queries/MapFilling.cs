namespace Loom.Core.Tests.Queries;

internal static class MapFilling
{
    public static async Task PutAllAsync<TKey, TValue>(
        this LoomMap<TKey, TValue> map,
        IEnumerable<KeyValuePair<TKey, TValue>> records
    )
        where TKey : notnull
    {
        foreach (KeyValuePair<TKey, TValue>[] some in records.Chunk(500))
        {
            await map.Store.CommitAsync(t => Array.ForEach(some, one => t.Put(map, one.Key, one.Value)));
        }
    }

    /// <summary>Stores values under the keys 0, 1, 2 and so on.</summary>
    public static Task FillAsync<TValue>(this LoomMap<int, TValue> map, params IEnumerable<TValue> values) =>
        map.PutAllAsync(values.Select((value, key) => KeyValuePair.Create(key, value)));

    public static Task<List<TKey>> KeysAsync<TKey, TValue>(this LoomQuery<TKey, TValue> query) =>
        query.Select((key, _) => key).ToListAsync();
}
