using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Finds the stored index entries that uncommitted writes will remove, by reading the records that they replace. A count
/// needs those entries, and can then be corrected without reading its whole range.
/// </summary>
internal static class OldEntries
{
    private const int RecordsInRequest = 100;

    /// <summary>Reads the old records whose entries <paramref name="written"/> does not know yet.</summary>
    /// <param name="reader">The reader of the transaction. These reads add no condition to it.</param>
    /// <param name="written">The entries of the writes.</param>
    /// <param name="ct">Stops the reading.</param>
    /// <returns>The same entries with all of <see cref="WrittenEntries.Removed"/>, or null if the old records cannot tell
    /// them.</returns>
    public static async ValueTask<WrittenEntries?> TryReadAsync(
        Reader reader,
        WrittenEntries written,
        CancellationToken ct
    )
    {
        if (!written.NamesAllRecords)
        {
            return null;
        }

        List<byte[]> removed = [];
        try
        {
            foreach (KeyRange[] some in written.Unread.Chunk(RecordsInRequest))
            {
                RangeQuery[] queries = Array.ConvertAll(some, key => new RangeQuery(key)
                {
                    KeysOnly = written.Index is null,
                });
                RangeResult[] read = await reader
                    .Unprotected()
                    .RangesAsync(queries, ReadConsistency.Local, ct)
                    .ConfigureAwait(false);
                removed.AddRange(
                    read.SelectMany(one => one.KeyValues).SelectMany(old => written.EntriesOf(old.Key, old.Value))
                );
            }
        }
        catch (LoomException error) when (IsUnreadable(error))
        {
            // A put may replace a record that its caller cannot read, so that must not fail a count behind the put.
            return null;
        }

        return written.WithRemoved([.. removed]);
    }

    /// <summary>Returns whether an error means that this caller cannot learn the entries of an old record.</summary>
    public static bool IsUnreadable(LoomException error) =>
        error.Code is LoomErrorCode.Corruption or LoomErrorCode.PermissionDenied;
}
