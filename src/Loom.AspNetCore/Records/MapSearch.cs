using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Jobs;

namespace Loom.AspNetCore.Records;

/// <summary>
/// Finds the maps of a store. The catalog has only those with a shape or an index, and any other has only its records.
/// So the search walks the keys without their values, and jumps over the rest of each map that it meets.
/// </summary>
internal static class MapSearch
{
    /// <summary>How many keys one read fetches.</summary>
    public const int PageKeys = 1_000;

    private static readonly KeyRange JobRange = KeyRange.Prefix(JobKeys.Root);

    /// <summary>Returns the map of which this key is a record, or null.</summary>
    public static MapKeys? OfRecord(ReadOnlyMemory<byte> key) =>
        MapKeys.PartOf(key.Span, out int length) == MapPart.Record && IsMap(key[..length]) ? new(key[..length]) : null;

    /// <summary>
    /// Returns the names of the maps that have a record, a shape or an index, in order, and whether it has walked all keys.
    /// </summary>
    /// <param name="store">The store, which is read locally.</param>
    /// <param name="range">The keys to search.</param>
    /// <param name="maxPages">The max number of reads for the walk.</param>
    /// <param name="token">Stops the search.</param>
    public static async Task<(List<string> Names, bool IsComplete)> FindAsync(
        ILoomStore store,
        KeyRange range,
        int maxPages,
        CancellationToken token
    )
    {
        RangeResult indexes = await store.RangeAsync(StoredIndex.Query(range), ReadConsistency.Local, token);
        RangeResult shapes = await store.RangeAsync(StoredShape.Query(range), ReadConsistency.Local, token);
        SortedSet<string> names = new(
            indexes.KeyValues.Concat(shapes.KeyValues).Select(pair => KeyText.Of(pair.Key)),
            StringComparer.Ordinal
        );
        for (int pages = 0; pages < maxPages; pages++)
        {
            RangeQuery query = new(range) { KeysOnly = true, Limit = PageKeys };
            RangeResult page = await Scan.StepAsync(new Reader(store), query, ReadConsistency.Local, token);
            names.UnionWith(page.KeyValues.Select(pair => NameOf(pair.Key)).OfType<string>());
            if (!page.HasMore)
            {
                return ([.. names], true);
            }

            range = range with { Start = Behind(page.KeyValues[^1].Key) };
        }

        return ([.. names], false);
    }

    /// <summary>
    /// Returns whether this is the name of a map. The keys of jobs are excluded, because a job's id may contain
    /// <c>/r/</c> as the key of a record does.
    /// </summary>
    private static bool IsMap(ReadOnlyMemory<byte> name) => MapKeys.IsName(name) && !IsOfJobs(name);

    private static bool IsOfJobs(ReadOnlyMemory<byte> key) => key.Span.StartsWith(JobRange.Start.Span);

    private static string? NameOf(ReadOnlyMemory<byte> key) =>
        MapKeys.PartOf(key.Span, out int length) is MapPart.Record && IsMap(key[..length])
            ? KeyText.Of(key[..length])
            : null;

    /// <summary>
    /// Returns the key at which a search for maps continues after <paramref name="key"/>. It skips the rest of that
    /// map's records or fill keys, and the keys of jobs.
    /// </summary>
    private static ReadOnlyMemory<byte> Behind(ReadOnlyMemory<byte> key) =>
        IsOfJobs(key)
            ? JobRange.End
            : MapKeys.PartOf(key.Span, out int length) switch
            {
                MapPart.Record => new MapKeys(key[..length]).Records.End,
                MapPart.Fill => new MapKeys(key[..length]).AllFillKeys.End,
                _ => (byte[])[.. key.Span, 0],
            };
}
