using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Lets a query run behind the transactions of its commit group that have written the same map, so that its transaction
/// need not wait for the next group (rule X4).
/// </summary>
/// <remarks>
/// <para>If those writes do not touch the query's range, it is read and protected as usual.</para>
/// <para>If they do, only a count can go on, because their records have no revisions yet. The usual condition, that no
/// entry is newer than the read, would fail. But the function learns only a number, so it is enough that the store finds
/// this number when it applies the transaction.</para>
/// </remarks>
internal static class GroupQuery
{
    /// <summary>
    /// Returns the reader for a query, which knows the entries of the earlier transactions if those can be computed.
    /// Otherwise it returns the same reader, which gives the run up at a read that those transactions may have changed.
    /// </summary>
    public static async ValueTask<Reader> PrepareAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout? index,
        RangeQuery first,
        CancellationToken ct
    )
    {
        if (reader.Transaction is not { Earlier: { } group } run)
        {
            return reader;
        }

        bool readsPresent = first.Revision.Number == 0 || first.Revision.Number == run.Revision;
        bool hasOverlay = index is not null || IndexView.CountsRange(first);
        if (
            !readsPresent
            || !hasOverlay
            || group.TryGetEntries(new(map.Keys, index?.Id, index?.Definition), run.Revision) is not { } written
        )
        {
            return reader;
        }

        written = await OldEntries.TryReadAsync(reader, written, ct).ConfigureAwait(false) ?? throw run.LeaveGroup();
        group.Keep(written);
        EarlierEntries earlier = new(written, first.Range);
        if (earlier.ChangesRange)
        {
            // Only a query through the transaction itself may learn of writes that are not committed.
            if (!IndexView.CountsRange(first) || reader.Owner is null)
            {
                throw run.LeaveGroup();
            }

            await ProtectReplacedAsync(reader, written, ct).ConfigureAwait(false);
        }

        return reader with
        {
            At = reader.At! with { Earlier = earlier },
        };
    }

    /// <summary>
    /// Adds a condition for each record that the transaction itself has replaced without reading it. A count subtracts the
    /// old entries of such a record. If another writer moved that record out of the range and a second one in, the
    /// condition on the number alone would not notice.
    /// </summary>
    private static async ValueTask ProtectReplacedAsync(Reader reader, WrittenEntries earlier, CancellationToken ct)
    {
        TransactionReads run = reader.Transaction!;
        await run.WaitForWritesAsync(reader.At!).ConfigureAwait(false);
        RangeQuery[] queries = Array.ConvertAll(FindUnread(run, reader.At!, earlier), key => new RangeQuery(key)
        {
            KeysOnly = true,
        });
        RangeResult[] read;
        try
        {
            read = await reader.Unprotected().RangesAsync(queries, ReadConsistency.Local, ct).ConfigureAwait(false);
        }
        catch (LoomException error) when (OldEntries.IsUnreadable(error))
        {
            throw run.LeaveGroup();
        }

        for (int i = 0; i < read.Length; i++)
        {
            long revision = read[i].KeyValues is [{ } record] ? record.ModRevision.Number : 0;
            run.Expect(new Compare(queries[i].Range, CompareTarget.Mod, CompareOperator.Equal, revision));
        }
    }

    /// <summary>Returns the records that the transaction has written, and knows neither from a read nor from its group.</summary>
    private static KeyRange[] FindUnread(TransactionReads run, ReadPosition at, WrittenEntries earlier)
    {
        lock (run.Gate)
        {
            Operation[] own = OwnWrites.Within(earlier.Keys.Records, at);
            if (own.Length > ReadSet.MaxExpected)
            {
                throw run.LeaveGroup();
            }

            return
            [
                .. own.Select(write => WriteList.KeyOf(write) ?? throw run.LeaveGroup())
                    .Where(key => run.RevisionOf(key) < 0 && !earlier.Replaces(key))
                    .Select(key => KeyRange.Single(key.Start.ToArray())),
            ];
        }
    }
}
