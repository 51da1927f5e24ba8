using Loom.Store.Model;

namespace Loom.AspNetCore.Records;

/// <summary>The state of a map and its indexes at one revision, without the values of its records.</summary>
/// <param name="Keys">The layout of the map's keys, which has its name.</param>
/// <param name="Revision">The revision that was read.</param>
/// <param name="Records">How many records the map has.</param>
/// <param name="Indexes">The map's indexes, in the order of their names.</param>
internal sealed record MapState(MapKeys Keys, Revision Revision, long Records, IReadOnlyList<StoredIndex> Indexes)
{
    public static async Task<MapState> ReadAsync(
        ILoomStore store,
        MapKeys keys,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        RangeQuery[] queries = [StoredIndex.Query(keys.Records), new(keys.Records) { CountOnly = true }];
        RangeResult[] read = await RangeBatch.ReadAsync(store, queries, consistency, token);
        return new(keys, read[0].Revision, read[1].TotalCount, StoredIndex.ReadAll(read[0]));
    }
}
