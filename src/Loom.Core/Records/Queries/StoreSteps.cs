using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Lets the store evaluate the records of a pass, one step after another, and merges what the steps return.</summary>
/// <param name="reads">Sends the steps.</param>
/// <param name="pass">The pass.</param>
internal sealed class StoreSteps(QueryReads reads, QueryPass pass)
{
    /// <summary>A bound only spares the store work, so a large one is not sent.</summary>
    private const int MaxBoundBytes = 16 << 10;

    private readonly bool mayFail = pass.Request.MayFail();

    /// <summary>Whether the last step has had a response that the query can use.</summary>
    public bool HasServed { get; private set; }

    private QueryScan Scan => pass.Scan;

    private bool HasOneRange => pass.Plan.Ranges.Length == 1;

    /// <returns>
    /// False if the pass is of no use, because a server of version 0.9 might hide a failure of the arithmetic, or the cluster
    /// cannot protect the query of a transaction.
    /// </returns>
    public async ValueTask<bool> TryRunAsync(CancellationToken ct)
    {
        // A step returns its records in no particular order, so only the store can tell which rows to skip.
        Scan.MaySkip = false;
        await ReadAsync(pass.Plan, isOfTies: false, ct).ConfigureAwait(false);
        return HasServed;
    }

    /// <summary>Reads the ranges of a plan, and returns whether the pass goes on.</summary>
    private async ValueTask<bool> ReadAsync(QueryPlan plan, bool isOfTies, CancellationToken ct)
    {
        ScanRange[] ranges = plan.Ties is null ? plan.Ranges : [.. plan.Ranges];
        for (ScanPosition at = default; at.Range < ranges.Length; )
        {
            // The store finds the first entry of a record in all ranges. Any other step needs only those that are left.
            int first = plan.HasRepeats ? 0 : at.Range;
            ScanRequest request = Next(plan, isOfTies) with
            {
                Ranges = ranges[first..Math.Min(first + ScanRequest.MaxRanges, ranges.Length)],
                From = new(at.Range - first, at.Last, reads.SweptKeys),
            };
            (RangeResult step, ScanResponse response) = await reads.StepAsync(plan, request, ct).ConfigureAwait(false);
            HasServed =
                (!mayFail || response.ChecksArithmetic) && (request.Except is null || response.ServesTransaction);
            if (!HasServed)
            {
                return false;
            }

            at = new(first + response.Next.Range, response.Next.Last);
            bool isRangeDone = Merge(step, request, response);
            if (!pass.GoesOn(isLast: (isRangeDone && HasOneRange) || (at.Range == ranges.Length && !isOfTies)))
            {
                return false;
            }

            ct.ThrowIfCancellationRequested();
            if (!response.IsInTies)
            {
                continue;
            }

            (QueryPlan? ties, ScanRange? rest) = plan.Ties!.Split(plan, ranges[at.Range], at.Last!);
            if (ties is not null && !await ReadAsync(ties, isOfTies: true, ct).ConfigureAwait(false))
            {
                return false;
            }

            // All that was read comes before the rest of this range.
            if (HasOneRange && !isOfTies && Scan.Rows.Bound is not null)
            {
                return false;
            }

            ranges[at.Range] = rest!;
            at = new(rest is null ? at.Range + 1 : at.Range);
        }

        return true;
    }

    /// <summary>Returns the request for the next step, which need not return what the caller has already.</summary>
    private ScanRequest Next(QueryPlan plan, bool isOfTies)
    {
        ScanRequest all = pass.Request;
        bool followsAll = HasOneRange && !isOfTies;
        bool arrivesInOrder = !isOfTies && pass.Plan.ArrivesIn(all.Order);
        long passed = Scan.Skipped + Scan.Rows.Count;
        return all with
        {
            SortedKeys = plan.SortedKeys,
            EndsInTies = plan.Ties is not null,
            Columns = Scan.KeepsOnlyPlaces ? [] : all.Columns,
            Before = Scan.Rows.Bound is { } bound && Row.BytesOf(bound.Values) <= MaxBoundBytes ? bound : null,
            Skip = followsAll && Scan.Rows.Bound is null ? Math.Max(0, all.Skip - passed) : 0,
            Limit = Math.Max(1, all.Limit - (arrivesInOrder ? passed : Scan.Skipped)),
            IsLong = reads.IsLong,
        };
    }

    /// <summary>Adds what a step has returned, and returns whether one of its records has ended its range.</summary>
    private bool Merge(RangeResult step, ScanRequest request, ScanResponse response)
    {
        if (response.Skipped > 0)
        {
            Scan.NoteSkipped(response.Skipped);
        }

        foreach (GroupState group in response.Groups)
        {
            Scan.Groups!.Merge(group);
        }

        pass.MakeRoomFor(step);
        bool isRangeDone = false;
        for (int i = 1; i <= response.PackedPairs; i++)
        {
            for (ReadOnlySpan<byte> packed = step.KeyValues[i].Value.Span; !packed.IsEmpty; )
            {
                Scan.Merge(PackedRows.Read(ref packed, request));
                isRangeDone |= Scan.IsRangeDone;
            }
        }

        for (int i = 1 + response.PackedPairs; i < step.KeyValues.Count; i++)
        {
            pass.Feed.Add(Scan, step.KeyValues[i], pass.Plan.Index);
            isRangeDone |= Scan.IsRangeDone;
        }

        return isRangeDone;
    }
}
