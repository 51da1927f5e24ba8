using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// The start of a query: its first page of keys, and the corrections that outdated entries of its index need at that
/// revision.
/// </summary>
/// <remarks>
/// A query of an index must equal a filter over all records, or fail (rule X7). The store refuses it if the index may lack
/// a record. This class then finds the reason, and waits for the build if that is allowed.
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
            RangeResult records = await Scan.StepAsync(reader, first, consistency, ct).ConfigureAwait(false);
            return new(AtRevisionOf(first, records), null);
        }

        for (Backoff backoff = new(map.Timeout); ; consistency = ReadConsistency.Local)
        {
            if (await TryOpenAsync(reader, map, index, first, consistency, ct).ConfigureAwait(false) is { } view)
            {
                return view;
            }

            await RequireKnownValuesAsync(reader, map, index, first.Revision, ct).ConfigureAwait(false);
            long builtAt = await WaitForBuildAsync(reader.Store, map, index, backoff, first.Revision, ct)
                .ConfigureAwait(false);
            if (reader.Transaction is { } run && run.Revision < builtAt)
            {
                run.Repeat();
                throw IndexErrors.NotBuiltThen(map, index, new Revision(run.Revision));
            }
        }
    }

    /// <summary>Throws if the index has a record whose values the store could not compute, and names that record.</summary>
    public static async ValueTask RequireKnownValuesAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout index,
        Revision at,
        CancellationToken ct
    )
    {
        RangeQuery unknown = new(map.Keys.Unknown(index.Id))
        {
            Source = RangeSource.IndexAsIs,
            Revision = at,
            KeysOnly = true,
            Limit = 1,
        };
        if (
            await reader.RangeAsync(unknown, ReadConsistency.Local, ct).ConfigureAwait(false) is
            { KeyValues: [var entry] }
        )
        {
            throw IndexErrors.UnknownValue(map, index, entry.Key);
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
        RangeResult read = await Scan.StepAsync(reader.BeforeOwnWrites(), count, consistency, ct).ConfigureAwait(false);
        RangeResult stored = AtRevisionOf(count, read);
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
        if (index.Mismatch is { } mismatch)
        {
            throw new LoomException(LoomErrorCode.IndexNotBuilt, mismatch);
        }

        RangeResult step;
        try
        {
            step = AtRevisionOf(first, await Scan.StepAsync(reader, first, consistency, ct).ConfigureAwait(false));
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.IndexNotBuilt)
        {
            return null;
        }

        IndexOverlay? overlay = await IndexOverlay
            .ReadAsync(reader, map, index, step.Revision, ct)
            .ConfigureAwait(false);
        return new(step, overlay);
    }

    /// <summary>
    /// Waits until the index is built, and returns the revision from which it is, or throws. Only a declared map waits. A
    /// query that names its revision does not, because no build can change the past.
    /// </summary>
    private static async ValueTask<long> WaitForBuildAsync(
        ILoomStore store,
        MapIndexes map,
        IndexLayout index,
        Backoff backoff,
        Revision at,
        CancellationToken ct
    )
    {
        IndexDefinitions definitions = new(store, map);
        StoredIndex? stored = null;
        while (await backoff.WaitAsync(ct).ConfigureAwait(false))
        {
            Task<StoredIndex[]> reading = map.IsDeclared
                ? definitions.DefineMissingAsync(ct)
                : definitions.ReadAsync(ct);
            stored = index.In(await reading.ConfigureAwait(false));
            if (at.Number > 0 && (stored is not { IsBuilt: true } || stored.BuiltAt > at.Number))
            {
                throw IndexErrors.NotBuiltThen(map, index, at);
            }

            if (stored is { IsBuilt: true })
            {
                return stored.BuiltAt;
            }

            if (!map.IsDeclared || stored?.Problem is not null)
            {
                break;
            }
        }

        throw IndexErrors.NotBuilt(map, index, stored?.Problem);
    }
}
