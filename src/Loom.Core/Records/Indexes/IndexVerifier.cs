using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Checks that this application reads the same indexed values as the records store (rule X7). An upgrade function, a
/// constructor or a setter may change one, and a query for the changed value would then miss the record.
/// </summary>
/// <remarks>
/// The store cannot run that code, so the application must. A difference puts the index out of use only for this map object
/// (<see cref="IndexLayout.Mismatch"/>), because the index is right for a version that lacks that code.
/// </remarks>
internal sealed class IndexVerifier(ILoomStore store, MapIndexes map, IndexLayout index)
{
    private const int PageRecords = 256;

    private KeyRange? rest = map.Keys.Records;

    /// <summary>Whether all records have passed.</summary>
    public bool IsDone => rest is null;

    /// <summary>Checks the remaining records. It stops at a difference, where the next call starts again.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        while (!IsDone && await TryPageAsync(ct).ConfigureAwait(false))
        {
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Checks the next page of records, and returns false at a difference.</summary>
    public async Task<bool> TryPageAsync(CancellationToken ct)
    {
        // No record can differ then. A member that a record lacks has the default that the definition names, or no value.
        if (!index.RunsCode && map.ReadsAsStored())
        {
            Finish();
            return true;
        }

        RangeQuery query = new(rest!.Value) { Limit = PageRecords };
        RangeResult page = await Scan.StepAsync(new(store), query, ReadConsistency.Local, ct).ConfigureAwait(false);
        if (page.KeyValues.Select(MismatchOf).FirstOrDefault(found => found is not null) is { } mismatch)
        {
            index.Mismatch = mismatch;
            return false;
        }

        rest = Scan.After(query, page)?.Range;
        if (IsDone)
        {
            Finish();
        }

        return true;
    }

    private void Finish()
    {
        rest = null;
        index.Mismatch = null;
        index.IsVerified = true;
    }

    private string? MismatchOf(KeyValue record)
    {
        try
        {
            _ = index.ValuesOf(record);
            return null;
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.IndexNotBuilt)
        {
            // If the store does not know the values either, it refuses queries by itself, and only until that is corrected.
            IndexValues stored = new(
                index.Definition.ValuesOf(map.Keys.IdOf(record.Key).Span, record.Value, out Exception? misfit)
            );
            return misfit is not null || stored.IsUnknown ? null : error.Text;
        }
        catch (LoomException error)
            when (error.Code
                    is LoomErrorCode.UnreadableRecord
                        or LoomErrorCode.OutdatedMap
                        or LoomErrorCode.RequestTooLarge
            )
        {
            // A query that reaches this record fails with the same error.
            return null;
        }
    }
}
