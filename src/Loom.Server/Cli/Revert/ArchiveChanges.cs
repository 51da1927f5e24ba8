using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Diagnosis;

namespace Loom.Server.Cli.Revert;

/// <summary>Reads changes from an archive or a backup, and from the cluster's history where that ends.</summary>
/// <param name="archive">The archive, at the state to go back to.</param>
/// <param name="session">The session of the command.</param>
/// <param name="store">The cluster.</param>
/// <param name="splits">Whether keys may be compared where neither the archive nor the history has the transactions.</param>
internal sealed class ArchiveChanges(ArchivedRevisions archive, CommandSession session, ILoomStore store, bool splits)
    : IChangeSource
{
    private readonly CancellationToken token = session.CancellationToken;
    private HistoryChanges? history;

    public long Revision => history?.Revision ?? archive.Revision;

    public async IAsyncEnumerable<PastChange[]> ReadAsync(KeyRange range, Moment end)
    {
        while (history is null && archive.Revision != end.Revision && await archive.HasNextAsync())
        {
            if (archive.NextTime > end.Time)
            {
                yield break;
            }

            session.Progress.Show("Reading the archive", share: null, $"revision {archive.Revision}");
            yield return archive.TakeNext(range);
        }

        if (Revision == end.Revision)
        {
            yield break;
        }

        await foreach (PastChange[] transaction in await ContinueAsync(range, end))
        {
            yield return transaction;
        }
    }

    private async Task<IAsyncEnumerable<PastChange[]>> ContinueAsync(KeyRange range, Moment end)
    {
        // After the barrier, the member's status has each compaction so far.
        _ = await store.ReadBarrierAsync(token);
        long compacted = (await ReportCalls.ReadAsync(session.Client)).CompactRevision;
        if (history is not null || compacted <= archive.Revision)
        {
            history ??= new HistoryChanges(session, store, archive.Revision);
            return history.ReadAsync(range, end);
        }

        if (!splits)
        {
            throw CommandException.Failure(
                $"nothing was changed: the backup ends with revision {archive.Revision}, and the history starts with {compacted}, so the transactions between them are unknown",
                "if the archive is only seconds behind, run the command again. Otherwise add --split to compare the keys one by one, and --deletes to bring back only the missing ones"
            );
        }

        history = new HistoryChanges(session, store, await HistoryChanges.RevisionOfAsync(end, store, token));
        return DifferencesAsync(range, history.Revision);
    }

    /// <summary>Returns one change for each key that differs between the archive's end and a revision of the cluster.</summary>
    private async IAsyncEnumerable<PastChange[]> DifferencesAsync(KeyRange range, long revision)
    {
        RangeQuery query = new(range) { Revision = new Revision(revision), Limit = 256 };
        using IEnumerator<KeyValue> old = archive.Scan(range).GetEnumerator();
        bool hasOld = old.MoveNext();
        await foreach (KeyValue now in Scan.PairsAsync(new Reader(store), query, token))
        {
            for (; hasOld && ByteOrder.Instance.Compare(old.Current.Key, now.Key) < 0; hasOld = old.MoveNext())
            {
                yield return [new(old.Current.Key, After: null) { Before = old.Current }];
            }

            KeyValue? before = hasOld && old.Current.Key.Span.SequenceEqual(now.Key.Span) ? old.Current : null;
            hasOld = before is null ? hasOld : old.MoveNext();
            if (before != now)
            {
                yield return [new(now.Key, now) { Before = before }];
            }
        }

        for (; hasOld; hasOld = old.MoveNext())
        {
            yield return [new(old.Current.Key, After: null) { Before = old.Current }];
        }
    }
}
