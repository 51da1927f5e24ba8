using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Reads all records of a pass into the caller, which evaluates them itself.</summary>
/// <param name="reads">Opens the ranges.</param>
/// <param name="pass">The pass.</param>
/// <param name="keys">The keys of the map.</param>
/// <param name="maxRecords">The number of records at which it gives up.</param>
internal sealed class CallerScan(QueryReads reads, QueryPass pass, MapKeys keys, long maxRecords)
{
    private const int FirstPage = 256;

    private QueryScan Scan => pass.Scan;

    public long RecordsRead { get; private set; }

    public bool HasGivenUp => RecordsRead > maxRecords;

    public async ValueTask RunAsync(CancellationToken ct)
    {
        foreach (ScanRange range in pass.Plan.Ranges)
        {
            if (!await ReadAsync(pass.Plan, range, ct).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    /// <summary>Reads one range as far as it may have rows, and returns whether the pass goes on.</summary>
    private async ValueTask<bool> ReadAsync(QueryPlan plan, ScanRange range, CancellationToken ct)
    {
        for (ScanRange? rest = range; rest is not null; )
        {
            (bool goesOn, byte[]? tied) = await ReadUpToTiesAsync(plan, rest, ct).ConfigureAwait(false);
            if (tied is null)
            {
                return goesOn;
            }

            // The rows that the scan has of these ties come behind the next ones, so it cannot tell which to skip.
            (QueryPlan? ties, rest) = plan.Ties!.Split(plan, rest, tied);
            bool maySkip = Scan.MaySkip;
            Scan.MaySkip = false;
            if (ties is not null && !await ReadAsync(ties, ties.Ranges[0], ct).ConfigureAwait(false))
            {
                return false;
            }

            Scan.MaySkip = maySkip;
        }

        return true;
    }

    /// <returns>Whether the pass goes on, and the position of the last entry if the scan is in a long run of ties.</returns>
    private async ValueTask<(bool GoesOn, byte[]? Tied)> ReadUpToTiesAsync(
        QueryPlan plan,
        ScanRange range,
        CancellationToken ct
    )
    {
        // A transaction conflicts with a write to any key that it has read, so it starts with no more than it may need.
        RangeQuery first = plan.ReadOf(range.Keys, reads.Revision) with
        {
            Limit = plan.SortedKeys > 0 ? Math.Min(pass.Request.Limit + 1, FirstPage) : FirstPage,
        };
        RangeRecords records = await reads.OpenAsync(plan, first, ct).ConfigureAwait(false);
        Scan.BeginRange(plan.SortedKeys, countsTies: plan.Ties is not null);
        await foreach ((ReadOnlyMemory<byte> position, KeyValue record) in records.ReadAsync(ct).ConfigureAwait(false))
        {
            RecordsRead++;
            if (plan.HasRepeats && !IsFirstEntry(plan, position, record))
            {
                continue;
            }

            pass.Feed.Add(Scan, record, plan.Index);
            if (HasGivenUp || !pass.GoesOn(isLast: false, records.PageBytes))
            {
                return (false, null);
            }

            if (Scan.IsRangeDone || Scan.IsInTies)
            {
                return (true, Scan.IsRangeDone ? null : position.ToArray());
            }
        }

        return (true, null);
    }

    private bool IsFirstEntry(QueryPlan plan, ReadOnlyMemory<byte> position, KeyValue record)
    {
        Evaluator stored = new();
        stored.Load(keys.IdOf(record.Key), RecordVersion.Split(record.Value).Value);
        return ScanRepeats.IsFirstEntry(plan.Index!.Definition, plan.Ranges, position, stored);
    }
}
