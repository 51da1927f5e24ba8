using Loom.Core.Model;

namespace Loom.AspNetCore.Records;

/// <summary>The state of a map and its indexes at one revision, without the values of its records.</summary>
/// <param name="Keys">The layout of the map's keys, which has its name.</param>
/// <param name="Revision">The revision that was read.</param>
/// <param name="Records">How many records the map has.</param>
/// <param name="Indexes">The map's indexes, in the order of their names.</param>
/// <param name="Shape">The map's stored shape, or no bytes if it has none.</param>
internal sealed record MapState(
    MapKeys Keys,
    Revision Revision,
    long Records,
    IReadOnlyList<StoredIndex> Indexes,
    ReadOnlyMemory<byte> Shape
)
{
    public bool Exists => Records > 0 || Indexes.Count > 0 || !Shape.IsEmpty;

    /// <summary>Whether the map is a table of EF Core, which only its application may change.</summary>
    public bool IsTable => StoredShape.IsOfTable(Shape.Span);

    /// <summary>Returns the state of an index in a few words, such as <c>not built</c>.</summary>
    public static string StateOf(StoredIndex index)
    {
        string state = index switch
        {
            { IsBuilt: false, Problem: not null } => "build failed",
            { IsBuilt: false } => "not built",
            { Problem: not null } or { UnknownRecords: > 0 } => "not usable",
            _ => "built",
        };
        return index.Duplicates == 0 ? state : state + "; has duplicates";
    }

    public static async Task<MapState> ReadAsync(
        ILoomStore store,
        MapKeys keys,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        RangeQuery[] queries =
        [
            StoredIndex.Query(keys.Records),
            new(keys.Records) { CountOnly = true },
            StoredShape.Query(keys.Records),
        ];
        RangeResult[] read = await RangeBatch.ReadAsync(store, queries, consistency, token);
        ReadOnlyMemory<byte> shape = read[2].KeyValues is [var only] ? only.Value : default;
        return new(keys, read[0].Revision, read[1].TotalCount, StoredIndex.ReadAll(read[0]), shape);
    }
}
