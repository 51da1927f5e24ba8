using Loom.Store.Model;

namespace Loom.AspNetCore.Records;

/// <summary>An index, and the records that the application has not indexed in it yet.</summary>
/// <param name="Stored">The definition and state of the index.</param>
/// <param name="Pending">The first of the keys that mark records as pending, and their total number.</param>
internal sealed record IndexStatus(StoredIndex Stored, RangeResult Pending);

/// <summary>The state of a map and its indexes at one revision, without the values of its records.</summary>
/// <param name="Keys">The layout of the map's keys, which has its name.</param>
/// <param name="Revision">The revision that was read.</param>
/// <param name="Records">How many records the map has.</param>
/// <param name="Processes">How many running processes have declared the map in their host.</param>
/// <param name="Indexes">The map's indexes, in the order of their names.</param>
internal sealed record MapState(
    MapKeys Keys,
    Revision Revision,
    long Records,
    long Processes,
    IReadOnlyList<IndexStatus> Indexes
)
{
    /// <summary>
    /// The max number of keys that are listed, for one index, of the records that are not indexed yet.
    /// </summary>
    private const int MaxPendingKeys = 20;

    public static async Task<MapState> ReadAsync(
        ILoomStore store,
        MapKeys keys,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        RangeQuery[] queries =
        [
            keys.IndexStates,
            new(keys.Records) { CountOnly = true },
            new(keys.Processes) { CountOnly = true },
        ];
        RangeResult[] read = await RangeBatch.ReadAsync(store, queries, consistency, token);
        Revision revision = read[0].Revision;
        StoredIndex[] indexes = StoredIndex.ReadAll(keys, read[0].KeyValues);
        RangeResult[] pending = await RangeBatch.ReadAsync(
            store,
            [.. indexes.Select(PendingOf)],
            ReadConsistency.Local,
            token
        );
        return new(
            keys,
            revision,
            read[1].TotalCount,
            read[2].TotalCount,
            [.. indexes.Zip(pending, (index, marks) => new IndexStatus(index, marks))]
        );

        RangeQuery PendingOf(StoredIndex index) =>
            new(keys.Pending(index.Id))
            {
                Revision = revision,
                KeysOnly = true,
                Limit = MaxPendingKeys,
            };
    }

    /// <summary>
    /// Returns the keys of the first records that the application has not indexed in this index yet, as people write
    /// them.
    /// </summary>
    public string[] PendingKeys(IndexStatus index)
    {
        int prefix = Keys.Pending(index.Stored.Id).Start.Length;
        return [.. index.Pending.KeyValues.Select(mark => RecordKeyText.Show(mark.Key.Span[prefix..]))];
    }
}
