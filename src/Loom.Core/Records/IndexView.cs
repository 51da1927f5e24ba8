using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// The start of a query: its first page of keys, and the corrections that outdated entries of its index need at that
/// revision.
/// </summary>
/// <remarks>
/// A query of an index must equal a filter over all records, or fail (rule X7). So the first step is read together with
/// the index's "built" key and its entries of unknown value, at one revision.
/// </remarks>
/// <param name="First">The first step. Its revision is that of the whole query.</param>
/// <param name="Overlay">The corrections that the stored entries need, or null if there are none.</param>
internal sealed record IndexView(RangeResult First, IndexOverlay? Overlay)
{
    /// <summary>
    /// Reads the first page of a query, through an index or, if <paramref name="index"/> is null, in the order of the
    /// keys.
    /// </summary>
    /// <exception cref="LoomException">IndexNotBuilt. A declared map has waited for the build first.</exception>
    public static async ValueTask<IndexView> OpenAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout? index,
        RangeQuery first,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        if (index is null && CountsRange(first))
        {
            return await CountRecordsAsync(reader, map, first, consistency, ct).ConfigureAwait(false);
        }

        if (index is null)
        {
            RangeResult[] records = await Scan.StepAsync(reader, first, [], consistency, ct).ConfigureAwait(false);
            return new(AtRevisionOf(first, records[0]), null);
        }

        for (Backoff backoff = new(map.Timeout); ; consistency = ReadConsistency.Local)
        {
            if (await TryOpenAsync(reader, map, index, first, consistency, ct).ConfigureAwait(false) is { } view)
            {
                return view;
            }

            // The query names its revision, and no build can change the past.
            if (first.Revision.Number > 0)
            {
                throw IndexErrors.NotBuiltThen(map, index, first.Revision);
            }

            await WaitForBuildAsync(reader.Store, map, index, backoff, ct).ConfigureAwait(false);
            if (reader.Transaction is { } run)
            {
                run.Repeat();
                throw IndexErrors.NotBuiltThen(map, index, new Revision(run.Revision));
            }
        }
    }

    /// <summary>Returns whether a transaction lets the store answer this query with a number alone.</summary>
    public static bool CountsRange(RangeQuery query) => query is { CountOnly: true, Range.IsSingle: false };

    private static RangeResult AtRevisionOf(RangeQuery query, RangeResult step) =>
        query.Revision.Number > 0 ? step with { Revision = query.Revision } : step;

    /// <summary>
    /// Counts the stored records of a range, and leaves the transaction's writes to the overlay. To merge those writes
    /// itself, the transaction would read every key of the range.
    /// </summary>
    private static async ValueTask<IndexView> CountRecordsAsync(
        Reader reader,
        MapIndexes map,
        RangeQuery count,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        RangeResult[] read = await Scan.StepAsync(reader.BeforeOwnWrites(), count, [], consistency, ct)
            .ConfigureAwait(false);
        RangeResult stored = AtRevisionOf(count, read[0]);
        WrittenEntries written = reader.AddOwnWrites(new(map.Keys, null), stored.Revision);
        return new(stored, written.IsEmpty ? null : new(map, null, written));
    }

    private static async ValueTask<IndexView?> TryOpenAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout index,
        RangeQuery first,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        RangeQuery built = new(KeyRange.Single(map.Keys.State(index.Id, MapKeys.Built)))
        {
            Revision = first.Revision,
            KeysOnly = true,
        };
        RangeQuery unknown = built with { Range = map.Keys.Unknown(index.Id), Limit = 1, SkipsCount = true };
        RangeResult[] read = await Scan.StepAsync(reader, first, [built, unknown], consistency, ct)
            .ConfigureAwait(false);
        RangeResult step = AtRevisionOf(first, read[0]);

        // A map that was never written has no definitions yet, and needs none.
        bool serves =
            read[1].KeyValues.Count > 0 || await IsEmptyAsync(reader, map, step.Revision, ct).ConfigureAwait(false);
        if (!serves)
        {
            return null;
        }

        if (read[2].KeyValues is [var entry])
        {
            throw IndexErrors.UnknownValue(map, index, entry.Key);
        }

        IndexOverlay? overlay = await IndexOverlay
            .ReadAsync(reader, map, index, step.Revision, ct)
            .ConfigureAwait(false);
        return new(step, overlay);
    }

    private static async ValueTask<bool> IsEmptyAsync(Reader reader, MapIndexes map, Revision at, CancellationToken ct)
    {
        RangeQuery any = new(map.Keys.Records)
        {
            Revision = at,
            Limit = 1,
            SkipsCount = true,
            KeysOnly = true,
        };
        RangeResult found = await reader
            .BeforeOwnWrites()
            .RangeAsync(any, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        return found.KeyValues.Count == 0;
    }

    /// <summary>
    /// Waits until the index can serve queries, or throws. Only a declared map waits, because no build starts by itself
    /// for any other map.
    /// </summary>
    private static async ValueTask WaitForBuildAsync(
        ILoomStore store,
        MapIndexes map,
        IndexLayout index,
        Backoff backoff,
        CancellationToken ct
    )
    {
        // These reads are not part of the transaction whose function may be the caller.
        TransactionReads.Enter(null);
        StoredIndex? stored = null;
        while (await backoff.WaitAsync(ct).ConfigureAwait(false))
        {
            StoredIndex[] all = await map.ReadStoredAsync(new(store), ct).ConfigureAwait(false);
            stored = Array.Find(all, one => one.Id == index.Id);
            if (stored is { IsBuilt: true })
            {
                return;
            }

            if (!map.IsDeclared || stored?.Problem is not null)
            {
                break;
            }
        }

        throw IndexErrors.NotBuilt(map, index, stored?.Problem);
    }
}
