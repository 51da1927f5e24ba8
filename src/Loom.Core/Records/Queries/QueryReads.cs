using System.Diagnostics;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Reads what a plan names, and feeds it to a <see cref="QueryScan"/>. All its reads are at the revision of the first.</summary>
/// <remarks>
/// The store evaluates the records where it can, and returns only the best of each step. The caller reads them itself in a
/// transaction, which must see its own writes and protect what it has read, and if a term needs the application's code.
/// </remarks>
internal sealed class QueryReads(QuerySource source)
{
    /// <summary>The max memory of the rows, or of the groups, that a query holds at a time.</summary>
    public const long MaxBytes = 32 << 20;

    private const long MaxGroupBytes = 2 * MaxBytes;

    /// <summary>A bound only spares the store work, so a large one is not sent.</summary>
    private const int MaxBoundBytes = 16 << 10;

    private const int FirstPage = 256;

    /// <summary>The time after which the further steps of a query count as long (<see cref="ScanRequest.IsLong"/>).</summary>
    private static readonly TimeSpan LongTime = TimeSpan.FromMilliseconds(20);

    private readonly long start = Stopwatch.GetTimestamp();

    /// <summary>The reader, which sees the writes that its transaction had made when the query began, and no later ones.</summary>
    public Reader Reader { get; } = source.Reader.ForQuery();

    /// <summary>The revision that is read. It is 0 until the first read, unless the query names one.</summary>
    public Revision Revision { get; private set; } = source.At;

    public long RecordsRead { get; private set; }

    /// <summary>How many of the records that were read have passed the filter.</summary>
    public long RecordsMatched { get; private set; }

    /// <summary>Whether the last scan has run in the store.</summary>
    public bool RanInStore { get; private set; } = true;

    private bool HasRead { get; set; }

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
    public async ValueTask<QueryScan> ScanAsync(StoreQuery query, QueryPlan plan, CancellationToken ct)
    {
        ScanRequest request = new(plan.Ranges, query.Order)
        {
            Filter = query.Filter,
            Grouping = query.Grouping,
            KnownTypes = query.Grouping is null ? null : query.KnownTypes,
            Version = Map.Version,

            // A skipped row whose filter fails must still reach the caller.
            Skip = FailingTerms.MayFail(query.Filter) ? 0 : query.Skip,
            Limit = query.Skip + (query.Take ?? long.MaxValue / 2),
            After = query.After,
            SortedKeys = plan.SortedKeys,
            HasRepeats = plan.HasRepeats,
        };
        RecordFeed feed = new(source.Map, query);
        QueryScan? inStore =
            Reader.Transaction is null && !feed.NeedsAllRecords
                ? await ScanInStoreAsync(request, plan, feed, ct).ConfigureAwait(false)
                : null;
        RanInStore = inStore is not null;
        return inStore ?? await ScanHereAsync(request, plan, feed, ct).ConfigureAwait(false);
    }

    /// <summary>Returns the request for the next step, which need not return what the caller has already.</summary>
    private static ScanRequest Next(ScanRequest first, QueryScan scan, ScanPosition from)
    {
        bool arrivesInOrder = first.Ranges.Length == 1 && first.SortedKeys > first.Order.Keys.Length;
        long passed = scan.Skipped + scan.Rows.Count;
        return first with
        {
            From = from,
            Before = scan.Rows.Bound is { } bound && Row.BytesOf(bound.Values) <= MaxBoundBytes ? bound : null,
            Skip = scan.Rows.Bound is null ? Math.Max(0, first.Skip - passed) : 0,
            Limit = Math.Max(1, first.Limit - (arrivesInOrder ? passed : scan.Skipped)),
        };
    }

    /// <returns>The scan, or null if a server of version 0.9 might hide a failure of its arithmetic.</returns>
    private async ValueTask<QueryScan?> ScanInStoreAsync(
        ScanRequest first,
        QueryPlan plan,
        RecordFeed feed,
        CancellationToken ct
    )
    {
        // A step returns its records in no particular order, so only the store can tell which rows to skip.
        QueryScan scan = new(first, feed.Evaluator, MaxBytes) { MaySkip = false };
        long matchedBefore = RecordsMatched;
        bool mayFail = first.MayFail();
        ScanRequest request = first;
        while (true)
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

            RangeResult step = await Reader.RangeAsync(read, ConsistencyFor(plan), ct).ConfigureAwait(false);
            NoteRead(step.Revision);
            ScanResponse response = ScanResponse.Read(step);
            await Reader.CheckShapeAsync(Map.Shape, response.RecordsRead > 0, ct).ConfigureAwait(false);
            if (mayFail && !response.ChecksArithmetic)
            {
                RecordsMatched = matchedBefore;
                return null;
            }

            bool isRangeDone = Merge(step, response, plan, feed, scan);
            if (response.Next.Range == first.Ranges.Length || (isRangeDone && first.Ranges.Length == 1))
            {
                return scan;
            }

            request = Next(first, scan, response.Next) with { IsLong = Stopwatch.GetElapsedTime(start) > LongTime };
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Adds what a step has returned, and returns whether one of its records has ended its range.</summary>
    private bool Merge(RangeResult step, ScanResponse response, QueryPlan plan, RecordFeed feed, QueryScan scan)
    {
        RecordsRead += response.RecordsRead;
        RecordsMatched += response.RecordsMatched;
        if (response.Skipped > 0)
        {
            scan.NoteSkipped(response.Skipped);
        }

        foreach (GroupState group in response.Groups)
        {
            scan.Groups!.Merge(group);
        }

        bool isRangeDone = false;
        for (int i = 1; i < step.KeyValues.Count; i++)
        {
            feed.Add(scan, step.KeyValues[i], plan.Index);
            isRangeDone |= scan.IsRangeDone;
        }

        RequireFewGroups(scan);
        return isRangeDone;
    }

    private async ValueTask<QueryScan> ScanHereAsync(
        ScanRequest request,
        QueryPlan plan,
        RecordFeed feed,
        CancellationToken ct
    )
    {
        QueryScan scan = new(request, feed.Evaluator, MaxBytes);

        // A transaction conflicts with a write to any key that it has read, so it starts with no more than it may need.
        long firstPage = plan.SortedKeys > 0 ? Math.Min(request.Limit + 1, FirstPage) : FirstPage;
        foreach (ScanRange range in plan.Ranges)
        {
            RangeRecords records = await OpenAsync(
                    plan,
                    plan.ReadOf(range.Keys, Revision) with
                    {
                        Limit = firstPage,
                    },
                    ct
                )
                .ConfigureAwait(false);
            await foreach (
                (ReadOnlyMemory<byte> position, KeyValue record) in records.ReadAsync(ct).ConfigureAwait(false)
            )
            {
                RecordsRead++;
                if (plan.HasRepeats && !IsFirstEntry(plan, position, record))
                {
                    continue;
                }

                feed.Add(scan, record, plan.Index);
                RequireFewGroups(scan);
                if (scan.IsRangeDone)
                {
                    break;
                }
            }
        }

        RecordsMatched += scan.Matched;
        return scan;
    }

    private bool IsFirstEntry(QueryPlan plan, ReadOnlyMemory<byte> position, KeyValue record)
    {
        Evaluator stored = new();
        stored.Load(Map.Keys.IdOf(record.Key), RecordVersion.Split(record.Value).Value);
        return ScanRepeats.IsFirstEntry(plan.Index!.Definition, plan.Ranges, position, stored);
    }

    private async ValueTask<RangeRecords> OpenAsync(QueryPlan plan, RangeQuery first, CancellationToken ct)
    {
        RangeRecords records = await RangeRecords
            .OpenAsync(Reader, Map, plan.Index, first, ConsistencyFor(plan), ct)
            .ConfigureAwait(false);
        NoteRead(records.Revision);
        return records;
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

    private void RequireFewGroups(QueryScan scan)
    {
        if (scan.Groups?.Bytes > MaxGroupBytes)
        {
            throw QueryErrors.TooManyGroups(Map.Name, MaxGroupBytes);
        }
    }
}
