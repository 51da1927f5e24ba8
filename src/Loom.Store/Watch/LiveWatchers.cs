using System.Diagnostics;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// Holds the live watchers, which are those that have caught up, and hands each revision to those that it concerns. A
/// watcher that has no room for a revision falls behind, and is removed. The hub's lock guards this class.
/// </summary>
/// <param name="limits">Says how many revisions a watcher may queue.</param>
internal sealed class LiveWatchers(WatchLimits limits)
{
    private readonly WatcherIndex index = new();
    private readonly List<Watcher> matched = [];
    private readonly List<Watcher> touched = [];
    private readonly Stack<List<PublishedEvent>> lists = new();

    public int Count => index.Count;

    /// <summary>
    /// Adds a watcher to those that get each new revision as it is published. It must have caught up.
    /// </summary>
    public void Join(Watcher watcher)
    {
        index.Add(watcher);
        watcher.ReadsHistory = false;
        watcher.Lag(false);
    }

    /// <summary>Removes a watcher from those that get each new revision as it is published.</summary>
    public void Remove(Watcher watcher) => index.Remove(watcher);

    /// <summary>
    /// Makes all live watchers fall behind from a revision on, and adds them to <paramref name="told"/>. A watcher that
    /// wanted to start later keeps its later start.
    /// </summary>
    public void FallBehind(long from, List<Watcher> told)
    {
        index.CopyTo(told);
        foreach (Watcher watcher in told)
        {
            index.Remove(watcher);
            watcher.Lag(true);
            watcher.Next = Math.Max(watcher.Next, from);
            Debug.Assert(!watcher.IsLive, "it was taken out of the index");
        }
    }

    public void HandOut(KeptRevision revision)
    {
        for (int at = 0; revision.TryNext(ref at, out ReadOnlyMemory<byte> record); )
        {
            PublishedEvent? change = null;
            matched.Clear();
            index.Find(RecordCodec.Key(record.Span), matched);
            foreach (Watcher watcher in matched)
            {
                if (revision.Revision >= watcher.Next && watcher.Wants(record.Span))
                {
                    Gather(watcher, change ??= revision.EventOf(record));
                }
            }
        }

        PublishedRevision? whole = null;
        foreach (Watcher watcher in touched)
        {
            List<PublishedEvent> events = watcher.Gathered!;
            watcher.Gathered = null;
            PublishedRevision part =
                events.Count == revision.Count
                    ? whole ??= new(revision.Revision, [.. events])
                    : new(revision.Revision, [.. events]);
            Keep(events);
            watcher.QuietSince = 0;
            if (!watcher.TryPush(part, limits.Queued))
            {
                index.Remove(watcher);
                watcher.ReadsHistory = true;
                watcher.Next = revision.Revision;
                watcher.Signal();
            }
        }

        touched.Clear();
    }

    private void Gather(Watcher watcher, PublishedEvent change)
    {
        if (watcher.Gathered is null)
        {
            watcher.Gathered = lists.Count > 0 ? lists.Pop() : [];
            touched.Add(watcher);
        }

        watcher.Gathered.Add(change);
    }

    private void Keep(List<PublishedEvent> events)
    {
        events.Clear();

        // One huge revision must not pin its memory for ever.
        if (events.Capacity <= 4096 && lists.Count < 1024)
        {
            lists.Push(events);
        }
    }
}
