using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Lets the store evaluate a query of a transaction, which then conflicts only with a change that matches it (rule X1).</summary>
/// <remarks>
/// The steps read the transaction's revision and leave out the records that it has written, which the caller adds. Each record that
/// takes part in the result gets a condition, and one <see cref="MatchCondition"/> rules out that another has come to match. Each
/// member evaluates that on all records that were put since. So for a short read through an index, conditions on all its entries
/// and records are cheaper, until they have made the transaction lose.
/// </remarks>
/// <param name="reader">The pinned reader of the query.</param>
/// <param name="map">The map.</param>
internal sealed class TransactionScan(Reader reader, MapIndexes map)
{
    /// <summary>Up to this many records, a read through an index is short.</summary>
    public const int FewRecords = 1000;

    private const int MaxOwnRecords = 1000;

    /// <summary>The max size of a condition until the transaction has lost. Each member parses it, and it fills the log.</summary>
    private const int UsualConditionBytes = 32 << 10;

    // The records that the transaction has written, by their keys. A deleted one is null.
    private Dictionary<KeyRange, KeyValue?>? own;

    /// <summary>The ids of the records that the transaction has written.</summary>
    public byte[][] OwnIds => [.. own!.Keys.Select(key => map.Keys.IdOf(key.Start).ToArray())];

    /// <inheritdoc cref="TransactionReads.FollowsLoss"/>
    public bool FollowsLoss => Run.FollowsLoss;

    private TransactionReads Run => reader.Transaction!;

    /// <summary>The max number of ranges that the caller reads one by one. Each costs a client a request.</summary>
    private int FewRanges => reader.Store is ILoomLocalStore ? ScanRequest.MaxRanges : 8;

    /// <summary>Returns whether a plan reads records that take no part in the result, or has too many ranges to protect each.</summary>
    public bool Helps(StoreQuery query, QueryPlan plan)
    {
        // The pass of a whole list has a limit too, but one that no map reaches.
        bool dropsMatches = query.Take < int.MaxValue && !plan.ArrivesIn(query.Order);
        return plan.Ranges.Length > FewRanges || (!plan.IsUnique && (dropsMatches || !plan.HasOnlyMatches));
    }

    /// <summary>Returns the max number of rows that get conditions of their own. With more, all records of the range are protected.</summary>
    public int MaxRowsOf(QueryPlan plan) =>
        plan.Index is null && !FollowsLoss ? FewRecords : ReadSet.MaxConditionsBeforeCover;

    /// <summary>Returns whether the caller should try a short read with its own conditions first.</summary>
    public bool TriesFewFirst(QueryPlan plan) =>
        plan.Index is not null && plan.Ranges.Length <= FewRanges && !FollowsLoss;

    /// <summary>Reads what the transaction has written to the map, and returns whether the steps can leave that out.</summary>
    public async ValueTask<bool> TryPrepareAsync(CancellationToken ct)
    {
        if (own is not null || Run.Earlier?.Affects(map.Keys.Records) == true)
        {
            return own is not null;
        }

        await Run.WaitForWritesAsync(reader.At!).ConfigureAwait(false);
        if (Run.SingleKeysWritten(map.Keys.Records, reader.At!) is not { Length: <= MaxOwnRecords } keys)
        {
            return false;
        }

        KeyValue?[] records = await reader
            .GetManyAsync(keys.Select(static key => key.Start.ToArray()), default, ct)
            .ConfigureAwait(false);
        own = keys.Zip(records).ToDictionary();
        return true;
    }

    /// <inheritdoc cref="StoreSteps.TryRunAsync"/>
    public async ValueTask<bool> TryRunAsync(StoreSteps steps, QueryPass pass, CancellationToken ct)
    {
        try
        {
            if (!await steps.TryRunAsync(ct).ConfigureAwait(false))
            {
                return false;
            }

            // The steps rely on the order in which the rows arrive, so these come last.
            foreach (KeyValue record in own!.Values.OfType<KeyValue>())
            {
                pass.Feed.Add(pass.Scan, record);
            }
        }
        catch (Exception error)
            when (steps.HasServed && (error is not LoomException refusal || !PlanChoice.IsOfIndex(refusal)))
        {
            // The function may catch the error, and so learns something about the records.
            await Run.CoverAsync(reader.Store, RecordsOf(pass.Plan)).ConfigureAwait(false);
            throw;
        }

        if (pass.LackedBytes == 0 && !TryProtect(pass))
        {
            await Run.CoverAsync(reader.Store, RecordsOf(pass.Plan)).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Reads records that a condition protects already.</summary>
    public async ValueTask<KeyValue?[]> GetManyAsync(IEnumerable<byte[]> keys, CancellationToken ct)
    {
        byte[][] all = [.. keys];
        KeyValue?[] stored = await reader.Unprotected().GetManyAsync(all, default, ct).ConfigureAwait(false);
        return [.. all.Zip(stored, (key, record) => own!.GetValueOrDefault(KeyRange.Single(key), record))];
    }

    private KeyRange RecordsOf(QueryPlan plan) => plan.Index is null ? plan.Hull : map.Keys.Records;

    /// <summary>Adds the conditions for the rows of a pass, unless they are too many.</summary>
    private bool TryProtect(QueryPass pass)
    {
        (ScanRequest request, TopRows rows) = (pass.Request, pass.Scan.Rows);
        if (rows.Count > MaxRowsOf(pass.Plan) || (request.Grouping is not null && rows.Bound is not null))
        {
            return false;
        }

        MatchCondition others = new(Logic.PartsOf(request.Filter), request.Order, map.Version)
        {
            After = request.After,
            Last = rows.Bound,
        };
        int room = Math.Min(FollowsLoss ? int.MaxValue : UsualConditionBytes, Run.RoomForMatches);
        return Run.TryProtect(
            others.Since(new(Run.Revision), RecordsOf(pass.Plan), room),
            [.. rows.Unsorted.Select(row => (KeyRange.Single(map.Keys.Record(row.Place.Id)), row.Stored.Revision))],
            contended: pass.Plan.Hull
        );
    }
}
