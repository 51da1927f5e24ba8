using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Deletes the records of a query in one transaction, or in many.</summary>
internal sealed class QueryDelete<TKey, TValue>
{
    private readonly QueryModel model;
    private readonly MapLayout<TKey, TValue> map;
    private readonly CommitLoop loop;

    public QueryDelete(QueryModel model)
    {
        if (model.Source.At.Number > 0)
        {
            throw new InvalidOperationException(
                "A query of an older revision cannot delete. Nothing was applied. Leave AtRevision out."
            );
        }

        this.model = model;
        map = (MapLayout<TKey, TValue>)model.Map;
        loop = Writer.Loop with { Timeout = map.Indexes.Timeout };
    }

    private Writer Writer => model.Source.Writer;

    /// <summary>Deletes the records, in the transaction to which the query belongs or else in a new one.</summary>
    /// <returns>How many records it has deleted.</returns>
    public async Task<long> RunAsync(CancellationToken ct)
    {
        StoreQuery query = new QueryTranslation(model, returnsRows: false).Query;
        query = query.IsSliced ? query : query with { Order = RowOrder.OfKeys };
        if (model.Source.Reader.Owner is { } running)
        {
            running.RequireFence(Writer.Fence);
            return await AddAsync(running, query, ct).ConfigureAwait(false);
        }

        try
        {
            return await CommitAsync(t => AddAsync(t, query, ct), ct).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code))
        {
            throw TypedErrors.TooManyToDelete(map.Name, refusal.Code);
        }
    }

    /// <summary>Deletes any number of records, with one transaction for each few of them.</summary>
    /// <returns>How many records it has deleted.</returns>
    public async Task<long> RunInStepsAsync(IProgress<long>? progress, CancellationToken ct)
    {
        Writer.ThrowIfInTransaction();
        QueryTargets targets = new(model, "DeleteInStepsAsync");

        // The search reads locally. After this barrier it sees each write that was acknowledged before the call.
        await Writer.Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        await map.Shape.CheckReadAsync(Writer.Store, hasRecord: false, ct).ConfigureAwait(false);
        (KeyRange range, _) = await targets.FindAsync(position: null, ct).ConfigureAwait(false);
        SteppedDelete steps = new(progress is null ? null : progress.Report);
        return await steps.RunAsync(Writer.Store, range, StepAsync, ct).ConfigureAwait(false);

        async Task<KeyRange?> StepAsync(KeyRange rest, int limit)
        {
            ReadOnlyMemory<byte>? last = null;
            steps.Add(await CommitAsync(DeleteAsync, ct).ConfigureAwait(false));
            return last is { } key ? Scan.Behind(rest, key, isDescending: false) : null;

            async ValueTask<long> DeleteAsync(LoomTransaction t)
            {
                t.RequireFirstInGroup();
                if (
                    targets.ExactRange is not null
                    && !await MapWrites.HasVersionsAsync(map, t.Reader).ConfigureAwait(false)
                )
                {
                    // One operation deletes a whole part of the range, even if a record in it is damaged.
                    RangeResult keys = await Scan.StepAsync(
                            t.Reader,
                            new(rest) { KeysOnly = true, Limit = limit },
                            ReadConsistency.Local,
                            ct
                        )
                        .ConfigureAwait(false);
                    last = keys.HasMore ? keys.KeyValues[^1].Key : default(ReadOnlyMemory<byte>?);
                    return DeleteRange(t, keys.KeyValues);
                }

                (IReadOnlyList<KeyValue> records, last) = await targets
                    .ReadAsync(t.Reader.Pinned().Unprotected(), rest, limit, ct)
                    .ConfigureAwait(false);
                return DeleteEach(t, [.. records.Where(targets.NewMatcher())]);
            }
        }
    }

    private static int DeleteRange(LoomTransaction t, IReadOnlyList<KeyValue> keys)
    {
        if (keys.Count > 0)
        {
            t.Add(new DeleteOperation(new(keys[0].Key, (byte[])[.. keys[^1].Key.Span, 0])));
        }

        return keys.Count;
    }

    /// <summary>Deletes records unless they change meanwhile. Other records may, so the step conflicts with no insert.</summary>
    private int DeleteEach(LoomTransaction t, KeyValue[] records)
    {
        t.NoteWrite(map.Indexes);
        foreach (KeyValue record in records)
        {
            t.Reads.Protect(record);
            t.Add(map.WriteOf(map.IdOf(record), next: null, lease: null, record));
        }

        return records.Length;
    }

    private async Task<long> CommitAsync(Func<LoomTransaction, ValueTask<long>> delete, CancellationToken ct)
    {
        long deleted = 0;
        await loop.RunAsync(DeleteAsync, ct).ConfigureAwait(false);
        return deleted;

        async ValueTask DeleteAsync(LoomTransaction t) => deleted = await delete(t).ConfigureAwait(false);
    }

    /// <summary>
    /// Adds the delete to a transaction as a planned write. So it keeps its position among the other writes, and counts
    /// even if it is not awaited.
    /// </summary>
    private ValueTask<long> AddAsync(LoomTransaction t, StoreQuery query, CancellationToken ct)
    {
        t.NoteWrite(map.Indexes);
        return t.Reads.PlanAsync(at => PlanAsync(model.Source with { Reader = t.Reader with { At = at } }, query, ct));
    }

    private async ValueTask<(Operation, long)> PlanAsync(QuerySource source, StoreQuery query, CancellationToken ct)
    {
        using QueryRun run = new(source);

        // A record of a higher version must stop the delete, so with versions each one is read.
        if (
            !query.IsSliced
            && new QueryPlanner(map, query).ByKeys() is { IsExact: true, Ranges: [var range] }
            && !await MapWrites.HasVersionsAsync(map, source.Reader).ConfigureAwait(false)
        )
        {
            return (new DeleteOperation(range.Keys), await run.CountAsync(query, ct).ConfigureAwait(false));
        }

        List<Operation> deletes = [];
        await foreach (
            Row row in run.RowsAsync(query.Limited(OperationLimits.MaxOperations + 1), mayStopEarly: false, ct)
                .ConfigureAwait(false)
        )
        {
            deletes.Add(map.WriteOf(map.IdOf(row.Record!), null, null));
        }

        return deletes.Count <= OperationLimits.MaxOperations
            ? (new NestedOperation(new([], deletes, [])), deletes.Count)
            : throw TypedErrors.TooManyToDelete(map.Name, LoomErrorCode.TooManyOperations);
    }
}
