using Loom.Server.Cli.Data;

namespace Loom.Server.Cli.Revert;

/// <summary>Reads the changes after the revision <paramref name="start"/> from the cluster's history, with a watch.</summary>
/// <remarks>
/// The watch does not ask for previous values. A server sends a revision as one message, and the values of a large
/// delete may exceed its memory.
/// </remarks>
internal sealed class HistoryChanges(CommandSession session, ILoomStore store, long start) : IChangeSource
{
    public long Revision { get; private set; } = start;

    /// <summary>Returns the revision of a point in the history, which is at most the current one.</summary>
    public static async Task<long> RevisionOfAsync(Moment end, ILoomStore store, CancellationToken token)
    {
        long? named = await end.RevisionInAsync(store, token);
        long now = (await store.ReadBarrierAsync(token)).Number;
        return Math.Min(named ?? now, now);
    }

    public async IAsyncEnumerable<PastChange[]> ReadAsync(KeyRange range, Moment end)
    {
        long last = await RevisionOfAsync(end, store, session.CancellationToken);
        if (last < Revision)
        {
            throw RevertChecks.EndsBeforeStart();
        }

        WatchQuery query = new(range) { From = new Revision(Revision + 1) };
        await using EventFeed feed = new(session.Client, query);
        while (feed.Next <= last)
        {
            session.Progress.Show("Reading the history", (double)(feed.Next - Revision) / (last - Revision));
            IReadOnlyList<WatchEvent> events = await feed.ReadAsync(session.CancellationToken);
            foreach (IGrouping<long, WatchEvent> revision in events.GroupBy(one => one.KeyValue.ModRevision.Number))
            {
                if (revision.Key <= last)
                {
                    yield return [.. revision.Select(ChangeOf)];
                }
            }
        }

        Revision = last;
    }

    private static PastChange ChangeOf(WatchEvent change) =>
        new(change.KeyValue.Key, change.Kind == WatchEventKind.Put ? change.KeyValue : null)
        {
            BeforeAt = new Revision(change.KeyValue.ModRevision.Number - 1),
        };
}
