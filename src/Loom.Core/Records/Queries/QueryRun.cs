using System.Diagnostics;
using System.Runtime.CompilerServices;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>Runs a query once, at one revision: it chooses a plan, has it read, and returns rows, a count or a total.</summary>
/// <remarks>
/// <para>A query holds a bounded number of rows. If the caller wants more, it makes a further <see cref="QueryPass"/> for the rows
/// behind the last one, just as a cursor does. With an index for the sort, that goes on where the last pass has ended.</para>
/// <para>If an index fails, the pass starts again with another plan. No row of a pass is returned before its end, so the
/// caller notices nothing.</para>
/// </remarks>
internal sealed class QueryRun(QuerySource source) : IDisposable
{
    /// <summary>A caller that streams may stop early, so its first pass is short, and each further one this many times as long.</summary>
    private const int PassGrowth = 4;

    private const int FirstStreamedRows = 256;

    /// <summary>Up to this many ranges are counted one by one. For more, one scan takes fewer requests.</summary>
    private const int MaxCountedRanges = 16;

    private readonly PlanChoice choice = new(source);
    private readonly MemoryShare share = new(QueryMemory.Current);
    private readonly Activity? activity = StoreTelemetry
        .Activities.StartActivity("loom.query")
        ?.SetTag("loom.map", source.Map.Indexes.Name);

    // The counts at the last check for a slow query.
    private long checkedRead;
    private long checkedUsed;
    private bool hasFailed;

    /// <summary>Whether the caller only examines the query, as ExplainAsync does. Such a run is never reported as slow.</summary>
    public bool IsTrial { get; init; }

    public QueryReads Reads { get; } = new(source);

    /// <summary>The last query of records that was read, with its plan. It is null before the first read.</summary>
    public (StoreQuery Query, QueryPlan Plan)? Last { get; private set; }

    /// <summary>How many rows were returned or skipped. For a count, a total or groups, the records that went into them.</summary>
    public long RowsUsed { get; private set; }

    private FailureSearch Failures => field ??= new(source, choice, Reads);

    /// <summary>Streams the rows of a query.</summary>
    /// <param name="query">The query.</param>
    /// <param name="mayStopEarly">Whether the caller may want only the first few, although the query has no limit.</param>
    /// <param name="ct">Stops the reading.</param>
    public async IAsyncEnumerable<Row> RowsAsync(
        StoreQuery query,
        bool mayStopEarly,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        PassSize size = new(mayStopEarly ? FirstStreamedRows : long.MaxValue / PassGrowth, IsStrict: false);
        while (query.Take != 0)
        {
            (HeldRows found, StoreQuery rest, bool hasMore) = await FindRowsAsync(query, size, mayStopEarly, ct)
                .ConfigureAwait(false);
            using HeldRows rows = found;
            RowPlace? last = rest.After;
            long taken = 0;
            for (; rows.Take() is { } row; taken++)
            {
                ct.ThrowIfCancellationRequested();
                ThrowIfFailed(row);
                if (!row.HasContent)
                {
                    await Reads.FetchAsync(query, rows.BatchWith(row), ct).ConfigureAwait(false);
                }

                last = row.Place;
                Reads.NoteReturned(row);
                yield return row;
            }

            if (!hasMore && !rows.IsCut)
            {
                break;
            }

            // Rows beyond those that a list could keep would only make it wait, and be taken from it again.
            size = rows.IsCut
                ? new(Math.Max(2 * taken, FirstStreamedRows), IsStrict: true)
                : size with
                {
                    Rows = Math.Min(size.Rows, int.MaxValue) * PassGrowth,
                };

            // The store does not say where the rows lie that it has skipped, so only a row behind them counts as progress.
            query = last == query.After ? query : rest with { After = last, Take = query.Take - taken };
        }
    }

    /// <summary>Counts the rows of a query. If the ranges of its plan hold just those, it reads no record.</summary>
    public async ValueTask<long> CountAsync(StoreQuery query, CancellationToken ct)
    {
        // The total of a page uses each match, which would hide that the page itself was slow.
        ReportIfSlow();

        // An index counts a record of an unknown derived type like any other, so a scan must too.
        StoreQuery all = query with { Order = RowOrder.OfKeys, Skip = 0, Take = null };
        Term count = new(TermKind.Count, Term.True, Term.True, Term.True);
        long rows = all.Groups is not null
            ? (long)(await TotalAsync(all, count, ct).ConfigureAwait(false)).Integer
            : await WithPlanAsync(all with { Grouping = new([], [count]), KnownTypes = null }, CountByAsync, ct)
                .ConfigureAwait(false);
        return Math.Clamp(rows - query.Skip, 0, query.Take ?? long.MaxValue);

        async ValueTask<long> CountByAsync(StoreQuery counting, QueryPlan plan)
        {
            if (plan is { IsExact: true, Ranges.Length: <= MaxCountedRanges })
            {
                return await Reads.CountAsync(plan, ct).ConfigureAwait(false);
            }

            QueryScan scan = await ScanForGroupsAsync(counting, plan, ct).ConfigureAwait(false);
            return (long)TotalOf(scan.Groups!, count).Integer;
        }
    }

    /// <summary>Computes one aggregate over all rows of a query.</summary>
    public async ValueTask<Scalar> TotalAsync(StoreQuery query, Term aggregate, CancellationToken ct)
    {
        Grouping total = new([], [aggregate]);
        if (query is { IsSliced: false, Groups: null })
        {
            return TotalOf(
                await GroupAsync(query with { Order = RowOrder.OfKeys, Grouping = total }, ct).ConfigureAwait(false),
                aggregate
            );
        }

        // Which rows count is known only here, after the steps are merged.
        RecordFeed feed = new(source.Map, query with { Grouping = total });
        ScanRequest request = new([], RowOrder.OfKeys) { Grouping = total, KnownTypes = query.KnownTypes };
        QueryScan scan = new(request, feed.Evaluator, maxBytes: 0);
        await foreach (Row row in RowsAsync(query, mayStopEarly: false, ct).ConfigureAwait(false))
        {
            if (row.Record is { } record)
            {
                feed.Add(scan, record);
            }
            else
            {
                AddGroup(scan, feed.Evaluator, row.Place.Id, row.Columns!);
            }
        }

        return TotalOf(scan.Groups!, aggregate);
    }

    /// <summary>Describes what this run has read so far.</summary>
    public QueryExplanation Explain() =>
        new()
        {
            MapName = source.Map.Indexes.Name,
            IndexName = Last?.Plan.Index?.Name,
            RecordsRead = Reads.RecordsRead,
            RecordsUsed = RowsUsed,
            SortsInMemory = Last is { Query.Grouping: null, Plan.SortedKeys: 0 },
            RunsInStore = Reads.RanInStore,
            Advice = Last is (var query, var plan) ? QueryAdvice.For(source.Map, query, plan, choice.PassedOver) : null,
        };

    public void Dispose()
    {
        activity?.SetTag("loom.map_index", Last?.Plan.Index?.Name).SetTag("loom.records_read", Reads.RecordsRead);
        activity?.Dispose();
        share.Dispose();
        ReportIfSlow();
    }

    private static Scalar TotalOf(GroupTable groups, Term aggregate) =>
        groups
            .Results.Select(group => group.Columns[0])
            .DefaultIfEmpty(new Accumulator(aggregate.Kind, aggregate.FormKind).Result)
            .Single();

    private static QueryScan ScanGroups(StoreQuery query, GroupTable groups)
    {
        Evaluator evaluator = new();
        ScanRequest request = new([], query.Order)
        {
            Filter = query.Filter,
            After = query.After,
            Limit = query.Skip + (query.Take ?? long.MaxValue / 2),
        };
        QueryScan scan = new(request, evaluator, long.MaxValue);
        foreach ((RowPlace first, Scalar[] columns) in groups.Results)
        {
            AddGroup(scan, evaluator, first.Id, [.. columns, .. first.Values]);
        }

        return scan;
    }

    private static void AddGroup(QueryScan scan, Evaluator evaluator, byte[] id, Scalar[] columns)
    {
        evaluator.Columns = columns;
        if (!scan.Evaluate())
        {
            return;
        }

        if (scan.HasFailed)
        {
            throw QueryErrors.Failed(scan.Failure, record: null);
        }

        if (scan.Offer(id))
        {
            scan.Keep(id, columns, record: null, stored: default);
        }
    }

    private static void ThrowIfFailed(Row row)
    {
        if (row.Failure != ArithmeticFailure.None)
        {
            throw QueryErrors.Failed(row.Failure, row.Record);
        }
    }

    /// <summary>Makes one pass, and drops the rows that the query skips.</summary>
    /// <returns>The other rows, the query that starts with them, and whether more may follow them.</returns>
    private async ValueTask<(HeldRows Rows, StoreQuery Query, bool HasMore)> FindRowsAsync(
        StoreQuery query,
        PassSize size,
        bool isOpenList,
        CancellationToken ct
    )
    {
        QueryScan scan = query.Groups is { } records
            ? ScanGroups(query, await GroupAsync(records, ct).ConfigureAwait(false))
            : await PassAsync(query, size, ct).ConfigureAwait(false);
        List<Row> rows = scan.Rows.TakeSorted();
        int skipped = (int)Math.Min(query.Skip - scan.Skipped, rows.Count);
        RowsUsed += query.Groups is null ? scan.Skipped + rows.Count : 0;
        for (int i = 0; i < skipped; i++)
        {
            ThrowIfFailed(rows[i]);
        }

        StoreQuery rest = query with
        {
            After = skipped > 0 ? rows[skipped - 1].Place : query.After,
            Skip = query.Skip - scan.Skipped - skipped,
        };
        return (new(rows, skipped, share, isOpenList), rest, scan.Rows.Bound is not null);
    }

    /// <summary>Reports the reads since the last call, if they were far more than the rows that were used.</summary>
    private void ReportIfSlow()
    {
        long read = Reads.RecordsRead - checkedRead;
        long used = RowsUsed - checkedUsed;
        checkedRead = Reads.RecordsRead;
        checkedUsed = RowsUsed;

        // A run that has failed or was cancelled has not come to use what it has read.
        if (SlowQuery.IsSlow(read, used) && !IsTrial && !hasFailed && Last is (var query, var plan))
        {
            SlowQuery run = new(QueryForm.Of(query), read, used)
            {
                Index = plan.Index?.Name,
                Advice = QueryAdvice.For(source.Map, query, plan, choice.PassedOver, isForLog: true),
            };
            SlowQueryCheck.Report(source, plan, run);
        }
    }

    private ValueTask<QueryScan> PassAsync(StoreQuery query, PassSize size, CancellationToken ct) =>
        WithPlanAsync(query, (all, plan) => Reads.ScanAsync(size.Limit(all, plan), plan, share, ct), ct);

    private async ValueTask<GroupTable> GroupAsync(StoreQuery query, CancellationToken ct) =>
        (
            await WithPlanAsync(query, (all, plan) => ScanForGroupsAsync(all, plan, ct), ct).ConfigureAwait(false)
        ).Groups!;

    private async ValueTask<QueryScan> ScanForGroupsAsync(StoreQuery query, QueryPlan plan, CancellationToken ct)
    {
        long before = Reads.RecordsMatched;
        QueryScan scan = await Reads.ScanAsync(query, plan, share, ct).ConfigureAwait(false);
        RowsUsed += Reads.RecordsMatched - before;
        return scan;
    }

    /// <summary>Reads by the best plan. If its index cannot be used, as during its build, it takes the next best.</summary>
    private async ValueTask<T> WithPlanAsync<T>(
        StoreQuery query,
        Func<StoreQuery, QueryPlan, ValueTask<T>> read,
        CancellationToken ct
    )
    {
        while (true)
        {
            QueryPlan? plan = null;
            try
            {
                await Reads
                    .Reader.CheckShapeAsync(source.Map.Indexes.Shape, hasRecord: false, ct)
                    .ConfigureAwait(false);
                plan = await choice.ChooseAsync(query, ct).ConfigureAwait(false);
                if (choice.Refusal is { } refusal)
                {
                    await RedefineAsync(refusal, ct).ConfigureAwait(false);
                }

                Last = (query, plan);
                if (!IsTrial)
                {
                    SlowQueryCheck.RequireIndex(source, query, plan);
                }

                if (await Failures.AdmitsAsync(query, plan, ct).ConfigureAwait(false))
                {
                    return await read(query, plan).ConfigureAwait(false);
                }
            }
            catch (LoomException error) when (plan?.Index is { } index && PlanChoice.IsOfIndex(error))
            {
                choice.PassOver(index);
                await RedefineAsync(error, ct).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                hasFailed = true;
                activity?.SetStatus(ActivityStatusCode.Error, error.Message);
                throw;
            }
        }
    }

    /// <summary>Defines an index that is new, or that another release has dropped. A service that never writes would go on without it.</summary>
    private async ValueTask RedefineAsync(LoomException refusal, CancellationToken ct)
    {
        MapIndexes map = source.Map.Indexes;
        ILoomStore store = source.Writer.Store;
        if (
            refusal.Code != LoomErrorCode.IndexNotBuilt
            || !source.Consistency.IsLinearizable
            || !map.IsDueForRedefinition(store.Time.GetUtcNow())
        )
        {
            return;
        }

        try
        {
            await new IndexDefinitions(store, map).DefineMissingAsync(ct).ConfigureAwait(false);
        }
        catch (LoomException)
        {
            // The query has its answer without the index, and a later one tries again.
        }
    }

    /// <summary>How many rows a pass finds.</summary>
    /// <param name="Rows">The number of rows.</param>
    /// <param name="IsStrict">Whether the number also limits an unsorted plan. Otherwise that keeps all rows, because a further pass would scan again.</param>
    private readonly record struct PassSize(long Rows, bool IsStrict)
    {
        // Each pass reads a record of each range, so a shorter one would save nothing.
        public StoreQuery Limit(StoreQuery query, QueryPlan plan) =>
            IsStrict ? query.Limited(Rows)
            : plan.SortedKeys > 0 ? query.Limited(Math.Max(Rows, 2L * plan.Ranges.Length))
            : query;
    }
}
