using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Reads what a plan names, and feeds it to a <see cref="QueryScan"/>. All its reads are at the revision of the first.</summary>
/// <remarks>
/// The store evaluates the records where it can, and returns only the best of each step. The caller reads them itself if a term
/// needs the application's code, and in a transaction whose conditions protect each record that it reads.
/// </remarks>
internal sealed class QueryReads(QuerySource source)
{
    /// <summary>The time after which the further steps of a query count as long (<see cref="ScanRequest.IsLong"/>).</summary>
    private static readonly TimeSpan LongTime = TimeSpan.FromMilliseconds(20);

    private readonly long start = Stopwatch.GetTimestamp();

    // Whether a server or the cluster has turned out to be too old for the steps of this query.
    private bool isStoreUnfit;
    private bool hasReadMany;

    private enum Way
    {
        InStore,
        InCaller,

        /// <summary>In the caller, unless it turns out to read many records (<see cref="TransactionScan"/>).</summary>
        InCallerIfFew,
    }

    /// <summary>The reader, which sees the writes that its transaction had made when the query began, and no later ones.</summary>
    public Reader Reader { get; } = source.Reader.ForQuery();

    /// <summary>The revision that is read. It is 0 until the first read, unless the query names one.</summary>
    public Revision Revision { get; private set; } = source.At;

    public long RecordsRead { get; private set; }

    /// <summary>How many of the records that were read have passed the filter.</summary>
    public long RecordsMatched { get; private set; }

    /// <summary>Whether the last scan has run in the store.</summary>
    public bool RanInStore { get; private set; } = true;

    /// <inheritdoc cref="ScanRequest.IsLong"/>
    public bool IsLong => HasRead && Stopwatch.GetElapsedTime(start) > LongTime;

    /// <summary>The <see cref="ScanPosition.SweptKeys"/> of the last step, which also holds for the first of the next pass.</summary>
    public int SweptKeys { get; private set; }

    private bool HasRead { get; set; }

    /// <summary>A synchronous read can't wait for memory. Nor can transactions that hold some, which would wait for each other.</summary>
    private bool MayWait => Reader.At is not { IsSynchronous: true } && Reader.Transaction is not { HoldsMemory: true };

    private TransactionScan? InTransaction => Reader.Transaction is null ? null : field ??= new(Reader, Map);

    private MapIndexes Map => source.Map.Indexes;

    /// <summary>Returns the size of the ranges of a plan, without reading their records.</summary>
    public async ValueTask<long> CountAsync(QueryPlan plan, CancellationToken ct)
    {
        long count = 0;
        foreach (ScanRange range in plan.Ranges)
        {
            RangeRecords records = await OpenAsync(
                    plan,
                    plan.ReadOf(range.Keys, Revision) with
                    {
                        CountOnly = true,
                    },
                    ct
                )
                .ConfigureAwait(false);
            count += await records.CountAsync(ct).ConfigureAwait(false);
        }

        return count;
    }

    /// <summary>Scans the ranges of a plan, for the groups of a query or for its first rows.</summary>
    /// <param name="query">The query.</param>
    /// <param name="plan">The plan.</param>
    /// <param name="share">Takes the memory of the results. If that is used up, the scan waits and starts again.</param>
    /// <param name="ct">Stops the reading.</param>
    /// <exception cref="LoomException">Overloaded: the memory has not become free.</exception>
    public async ValueTask<QueryScan> ScanAsync(
        StoreQuery query,
        QueryPlan plan,
        MemoryShare share,
        CancellationToken ct
    )
    {
        long matchedBefore = RecordsMatched;
        bool keepsOnlyPlaces = false;
        while (true)
        {
            (QueryScan? scan, long lackedBytes) = await TryScanAsync().ConfigureAwait(false);
            if (scan is not null)
            {
                return scan;
            }

            RecordsMatched = matchedBefore;
            if (lackedBytes > 0)
            {
                await TransactionReads.WatchCurrentAsync(WaitAsync(lackedBytes)).ConfigureAwait(false);
            }
        }

        // The pass is local to this function, so that its rows are garbage during the wait.
        async ValueTask<(QueryScan?, long LackedBytes)> TryScanAsync()
        {
            Way way = await ChooseWayAsync(query, plan, ct).ConfigureAwait(false);
            QueryPass pass = new(
                source.Map,
                query,
                way == Way.InCaller ? WithFewRanges(query, plan) : plan,
                share,
                way == Way.InStore ? InTransaction : null
            )
            {
                Claim = MayWait ? MemoryClaim.InTurn : MemoryClaim.Urgent,
            };
            if (keepsOnlyPlaces)
            {
                pass.KeepOnlyPlaces();
            }

            RanInStore = way == Way.InStore;
            bool isUsable = await TryRunAsync(pass, way, ct).ConfigureAwait(false);
            keepsOnlyPlaces = pass.Scan.KeepsOnlyPlaces;
            if (pass.LackedBytes == 0)
            {
                return (isUsable ? pass.Scan : null, 0);
            }

            RangeQuery count = plan.ReadOf(plan.Hull, Revision) with { CountOnly = true };
            RangeResult all = await Reader
                .Unprotected()
                .RangeAsync(count, ConsistencyFor(plan), ct)
                .ConfigureAwait(false);
            return (null, pass.BytesToWaitFor(all.TotalCount));
        }

        async ValueTask<bool> WaitAsync(long bytes)
        {
            await share.WaitAsync(bytes, ct).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Notes that a row of the last pass reaches the caller, so that its transaction knows the record as read.</summary>
    public void NoteReturned(Row row)
    {
        if (RanInStore && row.Record is { } record)
        {
            Reader.Transaction?.NoteProtected(record);
        }
    }

    /// <summary>Gives their contents to rows that have only their places.</summary>
    public async ValueTask FetchAsync(StoreQuery query, List<Row> rows, CancellationToken ct)
    {
        IEnumerable<byte[]> keys = rows.Select(row => Map.Keys.Record(row.Place.Id));
        KeyValue?[] records =
            RanInStore && InTransaction is { } scan
                ? await scan.GetManyAsync(keys, ct).ConfigureAwait(false)
                : await Reader.GetManyAsync(keys, Revision, ct).ConfigureAwait(false);
        RecordsRead += records.Length;
        RecordFeed feed = new(source.Map, query);
        for (int i = 0; i < records.Length; i++)
        {
            // The place was found at the same revision, so the record exists.
            feed.Fill(rows[i], records[i]!);
        }
    }

    /// <summary>Lets the store run one step.</summary>
    public async ValueTask<(RangeResult, ScanResponse)> StepAsync(
        QueryPlan plan,
        ScanRequest request,
        CancellationToken ct
    )
    {
        RangeQuery read = plan.ReadOf(plan.Hull, Revision) with { Scan = request };

        // This step reads about as many records as it returns. A client lets such a read share a request with other calls.
        if (plan.ServesAll && (plan.SortedKeys > 0 || plan.IsUnique) && request.Grouping is null)
        {
            read = read with
            {
                Limit = Math.Min(request.Limit, int.MaxValue) * request.Ranges.Length,
                SkipsCount = true,
            };
        }

        RangeResult step = await Reader.Unprotected().RangeAsync(read, ConsistencyFor(plan), ct).ConfigureAwait(false);
        NoteRead(Reader.Transaction is { } run ? new(run.Revision) : step.Revision);
        ScanResponse response = ScanResponse.Read(step);
        await Reader.CheckShapeAsync(Map.Shape, response.RecordsRead > 0, ct).ConfigureAwait(false);
        RecordsRead += response.RecordsRead;
        RecordsMatched += response.RecordsMatched;
        SweptKeys = response.Next.SweptKeys;
        return (step, response);
    }

    /// <summary>Starts to read one range into the caller.</summary>
    public async ValueTask<RangeRecords> OpenAsync(QueryPlan plan, RangeQuery first, CancellationToken ct)
    {
        RangeRecords records = await RangeRecords
            .OpenAsync(Reader, Map, plan.Index, first, ConsistencyFor(plan), ct)
            .ConfigureAwait(false);
        NoteRead(records.Revision);
        return records;
    }

    private async ValueTask<Way> ChooseWayAsync(StoreQuery query, QueryPlan plan, CancellationToken ct)
    {
        if (isStoreUnfit || new RecordFeed(source.Map, query).NeedsAllRecords)
        {
            return Way.InCaller;
        }

        if (InTransaction is not { } scan)
        {
            return Way.InStore;
        }

        // An older revision needs no protection, and has none of the transaction's writes.
        return source.At.Number > 0 || !scan.Helps(query, plan) ? Way.InCaller
            : !hasReadMany && scan.TriesFewFirst(plan) ? Way.InCallerIfFew
            : await scan.TryPrepareAsync(ct).ConfigureAwait(false) ? Way.InStore
            : Way.InCaller;
    }

    /// <summary>Returns a plan for the caller, whom each range costs a request, and in a transaction some conditions.</summary>
    private QueryPlan WithFewRanges(StoreQuery query, QueryPlan plan) =>
        plan.Ranges.Length <= ScanRequest.MaxRanges || (Reader is { Store: ILoomLocalStore, Transaction: null })
            ? plan
            : new QueryPlanner(source.Map, query with { TakesFewRanges = true }).ByKeys();

    /// <returns>False if the pass must start again in another way.</returns>
    private async ValueTask<bool> TryRunAsync(QueryPass pass, Way way, CancellationToken ct)
    {
        if (way == Way.InStore)
        {
            StoreSteps steps = new(this, pass);
            isStoreUnfit = InTransaction is { } scan
                ? !await scan.TryRunAsync(steps, pass, ct).ConfigureAwait(false)
                : !await steps.TryRunAsync(ct).ConfigureAwait(false);
            return !isStoreUnfit;
        }

        CallerScan here = new(
            this,
            pass,
            Map.Keys,
            way == Way.InCallerIfFew ? TransactionScan.FewRecords : long.MaxValue
        );
        await here.RunAsync(ct).ConfigureAwait(false);
        RecordsRead += here.RecordsRead;
        RecordsMatched += pass.Scan.Matched;
        hasReadMany |= here.HasGivenUp;
        return !here.HasGivenUp;
    }

    /// <summary>
    /// Returns the consistency for the next read. Under a read lease, a read waits only for writes to its own keys (rule G7).
    /// So the first one names all keys that later ones may read, which with an index are all records.
    /// </summary>
    private ReadConsistency ConsistencyFor(QueryPlan plan) =>
        HasRead ? ReadConsistency.Local
        : source.At.Number > 0 ? ReadConsistency.AtLeast(source.At)
        : !source.Consistency.IsLinearizable ? source.Consistency
        : source.Consistency with { Scope = [plan is { Index: null, IsExact: true } ? plan.Hull : Map.Keys.Records] };

    private void NoteRead(Revision current)
    {
        HasRead = true;
        Revision = Revision.Number > 0 ? Revision : current;
    }
}
