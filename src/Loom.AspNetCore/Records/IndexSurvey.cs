using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>Finds the indexes that need attention in the catalog of one replica. That needs no quorum.</summary>
internal static class IndexSurvey
{
    /// <summary>The max number of indexes in a report. Those that are only unused come last.</summary>
    private const int MaxIndexes = 500;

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
