using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>Collects the groups of a query, or its next rows, within a share of the memory of all queries.</summary>
/// <remarks>
/// Rows that arrive in their order end the pass as soon as they fill a batch. Any others must all be seen first, so if they are
/// many, the pass keeps only their places. If even those do not fit, it keeps the first of them.
/// </remarks>
internal sealed class QueryPass
{
    private const long MaxGroupBytes = 64 << 20;

    private readonly string mapName;
    private readonly MemoryShare share;
    private readonly bool arrivesInOrder;
    private readonly bool followsLoss;

    /// <param name="map">The map.</param>
    /// <param name="query">The query.</param>
    /// <param name="plan">What is read.</param>
    /// <param name="share">Takes the memory.</param>
    /// <param name="transaction">Protects the rows if the store evaluates the query of a transaction. Otherwise null.</param>
    public QueryPass(IQueriedMap map, StoreQuery query, QueryPlan plan, MemoryShare share, TransactionScan? transaction)
    {
        // A transaction needs the place of each record that takes part in its result, even of one that it skips or adds up.
        if (transaction is not null && query.Grouping is not null)
        {
            query = query with { Columns = [], Take = transaction.MaxRowsOf(plan) + 1 };
        }

        this.share = share;
        mapName = map.Indexes.Name;
        Plan = plan;
        Request = new(plan.Ranges, query.Order)
        {
            Filter = query.Filter,
            Grouping = query.Grouping,
            KnownTypes = query.Grouping is null ? null : query.KnownTypes,
            Columns = query.Columns,
            Except = transaction?.OwnIds,
            Version = map.Indexes.Version,

            // A skipped row whose filter fails must still reach the caller.
            Skip = FailingTerms.MayFail(query.Filter) || transaction is not null ? 0 : query.Skip,
            Limit = query.Skip + (query.Take ?? long.MaxValue / 2),
            After = query.After,
            SortedKeys = plan.SortedKeys,
            HasRepeats = plan.HasRepeats,
        };
        arrivesInOrder = plan.ArrivesIn(query.Order);
        followsLoss = transaction?.FollowsLoss == true;
        Feed = new(map, query);
        Scan = new(Request, Feed.Evaluator, Memory.MaxBytesOfOne);

        // A row that is skipped needs no content. A record has about a KiB.
        if (query.Skip > BatchBytesOf(Memory) >> 10)
        {
            KeepOnlyPlaces();
        }
    }

    public QueryPlan Plan { get; }

    /// <summary>The request for all of the pass.</summary>
    public ScanRequest Request { get; }

    public RecordFeed Feed { get; }

    public QueryScan Scan { get; }

    /// <summary>It is urgent for a read of a transaction that cannot wait for memory.</summary>
    public MemoryClaim Claim { get; init; }

    /// <summary>The memory that the pass has not got, so that the query must wait and start it again. It is 0 if it has had enough.</summary>
    public long LackedBytes { get; private set; }

    private QueryMemory Memory => share.Memory;

    /// <summary>Up to this size, rows keep their contents. That spares a list of a few thousand records a second read.</summary>
    private long ContentBytes => 16 * BatchBytesOf(Memory);

    /// <summary>Returns the size of the records that a query takes from the store at a time, a few hundred usual ones.</summary>
    public static long BatchBytesOf(QueryMemory memory) => Math.Min(256 << 10, memory.MaxBytesOfOne / 64);

    /// <summary>Lets the rows keep only their places, unless those are all that the query needs.</summary>
    public void KeepOnlyPlaces()
    {
        if (Request.Columns is not [])
        {
            Scan.KeepOnlyPlaces();
        }
    }

    /// <summary>Gives up the contents if the rows of a step would not fit with them, because dropping rows costs another pass.</summary>
    public void MakeRoomFor(RangeResult step)
    {
        long bytes = step.KeyValues.Sum(static pair => (long)Row.OverheadBytes + pair.Key.Length + pair.Value.Length);
        if (
            !arrivesInOrder
            && Scan is { Groups: null, KeepsOnlyPlaces: false }
            && Scan.Bytes + bytes > Memory.MaxBytesOfOne
        )
        {
            KeepOnlyPlaces();
        }
    }

    /// <summary>Takes the memory for what the scan has got, and returns whether the pass goes on.</summary>
    /// <param name="isLast">Whether all was read.</param>
    /// <param name="pageBytes">The memory of the records that the caller has read to evaluate them itself.</param>
    /// <exception cref="LoomException">RequestTooExpensive: there are too many groups.</exception>
    public bool GoesOn(bool isLast, long pageBytes = 0)
    {
        TopRows rows = Scan.Rows;
        if (Scan.Groups?.Bytes > MaxGroupBytes)
        {
            throw QueryErrors.TooManyGroups(mapName, MaxGroupBytes);
        }

        // Small columns are worth their memory, because the record need not be read again.
        bool isHeavy =
            rows.ContentBytes > ContentBytes
            && (2 * rows.ContentBytes > rows.Bytes || 2 * rows.Bytes > Memory.MaxBytesOfOne);
        if (isHeavy && !isLast && !arrivesInOrder && !Scan.KeepsOnlyPlaces)
        {
            KeepOnlyPlaces();
        }

        long bytes = Math.Min(Scan.Bytes + pageBytes, Memory.MaxBytesOfOne);
        if (!share.TryCover(bytes, Claim))
        {
            if (Claim == MemoryClaim.Urgent)
            {
                throw Memory.UsedUp("this transaction cannot wait for it");
            }

            LackedBytes = bytes;
            return false;
        }

        // In a transaction, each page of the caller adds conditions, and each pass of the store repeats its filter in one.
        bool isLong = pageBytes > 0 || followsLoss;
        if (arrivesInOrder && !isLast && rows.Bytes > (isLong ? 2 * ContentBytes : BatchBytesOf(Memory)))
        {
            rows.Close();
            return false;
        }

        return !isLast;
    }

    /// <summary>Estimates the memory of the whole pass, so that it must wait only once, and for no more than it can use.</summary>
    /// <param name="records">The number of records in its ranges.</param>
    public long BytesToWaitFor(long records)
    {
        TopRows rows = Scan.Rows;
        double scale = rows.Count == 0 || arrivesInOrder ? 0 : 1.25 * Math.Min(Request.Limit, records) / rows.Count;

        // A pass gives up its contents if they are most of its memory.
        double contents = scale * rows.ContentBytes;
        double expected = Scan.Groups is not null
            ? MaxGroupBytes
            : (scale * (rows.Bytes - rows.ContentBytes))
                + (2 * rows.ContentBytes > rows.Bytes ? Math.Min(contents, 2 * ContentBytes) : contents);
        return (long)Math.Min(Math.Max(2 * LackedBytes, expected), Memory.MaxBytesOfOne);
    }
}
