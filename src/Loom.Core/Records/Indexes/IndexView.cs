using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// The start of a query: its first page of keys, and the corrections that outdated entries of its index need at that
/// revision.
/// </summary>
/// <param name="First">The first step. Its revision is that of the whole query.</param>
/// <param name="Overlay">The corrections that the stored entries need, or null if there are none.</param>
internal sealed record IndexView(RangeResult First, IndexOverlay? Overlay)
{
    /// <summary>
    /// Reads the first page of a query, through an index or, if <paramref name="index"/> is null, in the order of the
    /// keys.
    /// </summary>
    /// <exception cref="LoomException">IndexNotBuilt, if the index may lack a record (rule X7).</exception>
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

        RangeResult step = AtRevisionOf(
            first,
            await Scan.StepAsync(reader, first, consistency, ct).ConfigureAwait(false)
        );
        return new(step, await IndexOverlay.ReadAsync(reader, map, index, step.Revision, ct).ConfigureAwait(false));
    }

    /// <summary>Throws if the index has a record whose values the store could not compute, and names that record.</summary>
    public static async ValueTask RequireKnownValuesAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout index,
        CancellationToken ct
    )
    {
        RangeQuery unknown = new(map.Keys.Unknown(index.Id))
        {
            Source = RangeSource.IndexAsIs,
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
}
