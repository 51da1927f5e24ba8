using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>Finds the indexes that need attention in the catalog of one replica. That needs no quorum.</summary>
internal static class IndexSurvey
{
    /// <summary>The max number of indexes in a report. Those that are only unused come last.</summary>
    private const int MaxIndexes = 500;

    private const int MaxNamedRecords = 5;

    private static readonly TimeSpan UnusedAfter = TimeSpan.FromDays(7);

    public static async Task<List<IndexReport>> OfAsync(ILoomStore store, DateTimeOffset now, CancellationToken token)
    {
        try
        {
            RangeResult all = await store.RangeAsync(StoredIndex.Query(KeyRange.All), ReadConsistency.Local, token);
            IEnumerable<IndexReport> reports = all.KeyValues.Select(pair => Describe(pair, now));
            return
            [
                .. reports.Where(one => one.IsUnused || HasFault(one)).OrderByDescending(HasFault).Take(MaxIndexes),
            ];
        }
        catch (LoomException error)
        {
            // The replica cannot be read. Do not fail the report, because its other findings say why.
            store.DroppedErrors.Note(error, "inspect the indexes");
            return [];
        }
    }

    /// <summary>Says for which records an index has no value and what to do, or returns null if it has one for all.</summary>
    public static async Task<string?> DescribeUnknownAsync(
        ILoomStore store,
        MapKeys map,
        StoredIndex index,
        CancellationToken token
    )
    {
        if (index.UnknownRecords == 0)
        {
            return null;
        }

        RangeQuery query = new(map.Unknown(index.Id))
        {
            Source = RangeSource.IndexAsIs,
            KeysOnly = true,
            Limit = MaxNamedRecords,
        };
        RangeResult first = await store.RangeAsync(query, ReadConsistency.Local, token);
        string ids = string.Join(
            " and ",
            first.KeyValues.Select(entry => RecordKeyText.Show(index.Definition.Split(entry.Key).Id.Span))
        );
        return $"{index.UnknownRecords} records lack an indexed member whose default only the application knows, or cannot be indexed, such as {ids}. Give each a valid value for that member with loom map put, or delete it with loom map del";
    }

    private static bool HasFault(IndexReport index) => !index.IsBuilt || index.HasProblem || index.HasDuplicates;

    private static IndexReport Describe(KeyValue pair, DateTimeOffset now)
    {
        StoredIndex index = StoredIndex.Read(pair);
        return new()
        {
            Map = KeyText.Of(pair.Key),
            Name = index.Name,
            IsBuilt = index.IsBuilt,
            HasProblem = index.Problem is not null || index.UnknownRecords > 0,
            HasDuplicates = index.Duplicates > 0,
            IsUnused = index.IsUnusedFor(UnusedAfter, now),
        };
    }
}
