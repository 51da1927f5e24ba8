using System.Diagnostics;
using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Records;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>
/// The work on one index, in the one process that does it (<see cref="IndexMaintenance"/>). When a process takes that
/// work over, it compares the index with all records once. In a deployment, that happens just after the last old
/// process has stopped. So a new upgrade function that changes indexed values is noticed.
/// </summary>
internal sealed class IndexWork(ILoomStore store, MapIndexes map, IndexLayout index, ILogger? log)
{
    /// <summary>
    /// The minimum time before a failed build or a search for duplicates is repeated, because both read the whole map.
    /// </summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(10);

    private readonly IndexBuilder builder = new(store, map, index);
    private bool isCompared;
    private bool mayHaveDuplicates;
    private long? failedAt;
    private long? searchedAt;

    public string Id => index.Id;

    public async Task DoAsync(StoredIndex stored, CancellationToken ct)
    {
        if ((!isCompared || !stored.IsBuilt) && IsDue(failedAt))
        {
            await BuildAsync(stored, ct).ConfigureAwait(false);
        }

        mayHaveDuplicates |= stored.Duplicates is not null;
        if (index.Definition.IsUnique && mayHaveDuplicates && IsDue(searchedAt))
        {
            UniqueViolationException? duplicates = await builder.FindDuplicatesAsync(ct).ConfigureAwait(false);
            mayHaveDuplicates = false;
            searchedAt = Stopwatch.GetTimestamp();
            if (duplicates is not null && duplicates.Text != stored.Duplicates)
            {
                log?.LogError(StoreEvents.IndexHasDuplicates, "{Message}", duplicates.Message);
            }
        }
    }

    private static bool IsDue(long? last) => last is not { } began || Stopwatch.GetElapsedTime(began) >= RepeatAfter;

    private async Task BuildAsync(StoredIndex stored, CancellationToken ct)
    {
        try
        {
            // This process may be able to index what stopped another one, so clear the stored problem.
            if (failedAt is null)
            {
                await builder.NoteAsync(MapKeys.Problem, null, ct).ConfigureAwait(false);
            }

            isCompared = false;
            long indexed = await builder.BuildAsync(ct).ConfigureAwait(false);
            await builder.NoteAsync(MapKeys.Problem, null, ct).ConfigureAwait(false);
            isCompared = true;
            mayHaveDuplicates = true;
            failedAt = null;
            if (indexed > 0)
            {
                log?.LogInformation(
                    StoreEvents.IndexBuilt,
                    "The index {Index} of the map {Map} is built: {Records} records were indexed.",
                    index.Name,
                    map.Name,
                    indexed
                );
            }
        }
        catch (LoomException problem) when (IsOfRecord(problem))
        {
            failedAt = Stopwatch.GetTimestamp();
            await ReportAsync(problem, stored, ct).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Stores why an index cannot be built or checked, where queries and <c>loom doctor</c> find it, and logs that
    /// once.
    /// </summary>
    private async Task ReportAsync(LoomException problem, StoredIndex stored, CancellationToken ct)
    {
        await builder.NoteAsync(MapKeys.Problem, problem.Text, ct).ConfigureAwait(false);
        if (problem.Text != stored.Problem)
        {
            log?.LogError(
                StoreEvents.IndexNotBuilt,
                "The index {Index} of the map {Map} cannot be built, or compared with its records. This is tried again: {Message}",
                index.Name,
                map.Name,
                problem.Message
            );
        }
    }

    private static bool IsOfRecord(LoomException error) =>
        error.Code
            is LoomErrorCode.UnreadableRecord
                or LoomErrorCode.OutdatedMap
                or LoomErrorCode.IndexNotBuilt
                or LoomErrorCode.RequestTooLarge
                or LoomErrorCode.RequestTooExpensive
                or LoomErrorCode.Corruption;
}
