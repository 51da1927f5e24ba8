using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Deletes the records of a query in one transaction, or in many.</summary>
internal static class QueryDelete
{
    private const int FirstStep = 256;

    /// <summary>Deletes the records, in the transaction to which the query belongs or else in a new one.</summary>
    /// <returns>How many records it has deleted.</returns>
    public static async Task<long> RunAsync<TKey, TValue>(Selection<TKey, TValue> selection, CancellationToken ct)
    {
        RequirePresent(selection);
        if (selection.Reader.Owner is { } running)
        {
            running.RequireFence(selection.Writer.Fence);
            return await AddAsync(running, selection, ct).ConfigureAwait(false);
        }

        long deleted = 0;
        CommitLoop loop = selection.Writer.Loop with { Timeout = selection.Map.Indexes.Timeout };
        try
        {
            await loop.RunAsync(DeleteAsync, ct).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code))
        {
            throw TypedErrors.TooManyToDelete(selection.Map.Name, refusal.Code);
        }

        return deleted;

        async ValueTask DeleteAsync(LoomTransaction t) =>
            deleted = await AddAsync(t, selection, ct).ConfigureAwait(false);
    }

    /// <summary>Deletes any number of records, with one transaction for each part of the query's range.</summary>
    /// <returns>How many records it has deleted.</returns>
    public static async Task<long> RunInStepsAsync<TKey, TValue>(
        Selection<TKey, TValue> selection,
        IProgress<long>? progress,
        CancellationToken ct
    )
    {
        RequirePresent(selection);
        selection.Writer.ThrowIfInTransaction();
        SteppedDelete steps = new(progress is null ? null : progress.Report);
        return await steps.RunAsync(selection.Range, StepAsync).ConfigureAwait(false);

        async Task<KeyRange?> StepAsync(KeyRange range, int limit)
        {
            // This read only divides the range. The transaction decides which records of the part match the query.
            RangeQuery query = new(range)
            {
                KeysOnly = true,
                Limit = limit,
                Source = selection.Source,
            };
            IndexView view = await IndexView
                .OpenAsync(
                    new(selection.Writer.Store),
                    selection.Map.Indexes,
                    selection.Index,
                    query,
                    ReadConsistency.Linearizable,
                    ct
                )
                .ConfigureAwait(false);
            KeyRange? rest = Scan.After(query, view.First)?.Range;
            KeyRange part = range with { End = rest?.Start ?? range.End };
            steps.Add(await RunAsync(selection with { Range = part }, ct).ConfigureAwait(false));
            return rest;
        }
    }

    private static void RequirePresent<TKey, TValue>(Selection<TKey, TValue> selection)
    {
        if (selection.At.Number > 0)
        {
            throw new InvalidOperationException(
                "A query of an older revision cannot delete. Nothing was applied. Leave AtRevision out."
            );
        }
    }

    /// <summary>
    /// Adds the delete to a transaction as a planned write. So it keeps its position among the other writes, and counts
    /// even if it is not awaited.
    /// </summary>
    private static ValueTask<long> AddAsync<TKey, TValue>(
        LoomTransaction t,
        Selection<TKey, TValue> selection,
        CancellationToken ct
    ) => t.Reads.PlanAsync(at => PlanAsync(selection with { Reader = t.Reader with { At = at } }, ct));

    private static async ValueTask<(Operation, long)> PlanAsync<TKey, TValue>(
        Selection<TKey, TValue> selection,
        CancellationToken ct
    )
    {
        // A record of a higher version must stop the delete, so with versions each one is read.
        MapLayout<TKey, TValue> map = selection.Map;
        if (
            selection is { Index: null, Filter: null }
            && !await MapWrites.HasVersionsAsync(map, selection.Reader).ConfigureAwait(false)
        )
        {
            return (
                new DeleteOperation(selection.Range),
                await QueryRun<TKey, TValue>.CountAsync(selection, ct).ConfigureAwait(false)
            );
        }

        // A list index returns a record once for each of its values.
        HashSet<string> seen = [];
        List<Operation> deletes = [];
        using QueryRun<TKey, TValue> run = await QueryRun<TKey, TValue>
            .BeginAsync(selection, FirstStep, ct)
            .ConfigureAwait(false);
        while (await run.NextAsync(ct).ConfigureAwait(false) is { } record)
        {
            string id = map.IdOf(record.Key);
            if (seen.Add(id))
            {
                deletes.Add(map.WriteOf(id, null, null));
            }

            if (deletes.Count > OperationLimits.MaxOperations)
            {
                throw TypedErrors.TooManyToDelete(map.Name, LoomErrorCode.TooManyOperations);
            }
        }

        return (new NestedOperation(new([], deletes, [])), deletes.Count);
    }
}
