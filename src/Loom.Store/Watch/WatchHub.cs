using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Watch;

/// <summary>
/// Brings revisions from the applier to the watchers. The applier only adds what it published to the recent revisions,
/// and signals. The caller of <see cref="Dispatch"/> hands each revision to the live watchers that it concerns. A
/// reader that is behind catches up by itself (<see cref="WatcherReader"/>). So neither a slow watcher nor many of them
/// delay the applier or each other.
/// </summary>
/// <remarks>
/// <code>
/// applier ─── Publish ──► recent revisions ─┬─ Dispatch ─► LiveWatchers ─► queues of live watchers ─► reader
///                                           └─ when the reader lacks something that is still there ──► reader
/// index and records (history) ──────────────── when the reader lacks something older ────────────────► reader
/// </code>
/// <c>dispatched</c> is the revision up to which every live watcher has been handed everything. A watcher becomes live
/// when it lacks nothing up to there. That is asked under the lock under which the next revision is handed out. So no
/// revision is lost at the switch, and none comes twice.
/// </remarks>
internal sealed class WatchHub
{
    /// <summary>Watches on one member; more are refused.</summary>
    public const int Limit = 1_000_000;

    private readonly Lock gate = new();
    private readonly LiveWatchers live;

    // Live or behind. Each knows its place, so one goes as fast as it comes, however many there are.
    private readonly LinkedList<Watcher> all = new();
    private readonly KeptRevision[] one = new KeptRevision[1];
    private StateGeneration state;
    private long published;
    private long dispatched;
    private bool closed;
    private volatile int count;

    public WatchHub(StateGeneration state, WatchLimits limits)
    {
        this.state = state;
        published = dispatched = state.Revision;
        live = new LiveWatchers(limits);
        Recent = new RecentRevisions(limits.RecentRevisions, limits.RecentBytes);
    }

    /// <summary>
    /// Called when there is something to dispatch, on the applier's thread or on that of a caller that begins a watch.
    /// It must only signal.
    /// </summary>
    public Action? Published { get; set; }

    /// <summary>The newest revisions. Any thread.</summary>
    public RecentRevisions Recent { get; }

    /// <summary>The state that is in force. Any thread.</summary>
    public StateGeneration State => Volatile.Read(ref state);

    /// <summary>How many watches there are.</summary>
    public int Count => count;

    /// <summary>The ranges of so many watches, for an operator. One that is not live is reading history.</summary>
    public List<(KeyRange Range, bool IsLive)> Some(int most)
    {
        lock (gate)
        {
            return [.. all.Take(most).Select(watcher => (watcher.Range, watcher.IsLive))];
        }
    }

    /// <summary>The applier, after the revision was published.</summary>
    public void Publish(long revision)
    {
        if (State.Import is not null)
        {
            EndAll(NodeErrors.Importing);
        }

        Recent.AddStaged();
        if (revision != published)
        {
            Interlocked.Exchange(ref published, revision);
            if (Recent.Keeps)
            {
                Published?.Invoke();
            }
        }
    }

    /// <summary>The applier: another state is in force. Watchers go on in its history, or are told why not.</summary>
    public void Replace(StateGeneration next)
    {
        List<Watcher> told = [];
        lock (gate)
        {
            bool isOther = next.Epoch != state.Epoch;
            long behind = dispatched + 1;
            state = next;
            Recent.Reset(next.Revision);
            Volatile.Write(ref published, next.Revision);
            dispatched = next.Revision;
            live.FallBehind(behind, told);
            if (isOther)
            {
                EndEach(() => WatchEnds.NewEpoch(next.Epoch, next.CompactRevision));
            }
            else if (next.Import is not null)
            {
                EndEach(NodeErrors.Importing);
            }
        }

        foreach (Watcher watcher in told)
        {
            watcher.Signal();
        }
    }

    /// <summary>
    /// This member's state was wrong (S5). It is unknown since when, so the events that it delivered may be wrong, too.
    /// </summary>
    public void Condemn() => EndAll(WatchEnds.Lost);

    /// <summary>This member applies nothing more.</summary>
    public void Fail(string why) => EndAll(() => WatchEnds.Failed(why));

    public void EndAll(Func<LoomException> why)
    {
        lock (gate)
        {
            EndEach(why);
        }
    }

    /// <summary>No watch lives longer, and none begins.</summary>
    public void Close()
    {
        lock (gate)
        {
            closed = true;
        }

        EndAll(Refusals.Closed);
    }

    /// <summary>
    /// Begins a watch. Returns the revision of this replica at that moment: from 0 on it delivers everything above it.
    /// It may end at once; its owner is told of that like of everything else.
    /// </summary>
    public Revision Add(Watcher watcher)
    {
        Revision now;
        bool isLate;
        lock (gate)
        {
            RequireOpen(watcher);

            // What is published from now on is kept. What an applier under way did not keep is read from the history.
            Recent.Keeps = true;
            if (live.Count == 0)
            {
                // No live watcher was handed anything, so none lacks it. Standing further back, the first revision that
                // is published next would look as if it came late.
                dispatched = Math.Max(dispatched, Volatile.Read(ref published));
            }

            now = new(Math.Max(state.Revision, dispatched));
            watcher.Next = watcher.Query.From.Number > 0 ? watcher.Query.From.Number : now.Number + 1;
            watcher.PlaceInAll = all.AddLast(watcher);
            count = all.Count;
            if (watcher.Next < state.CompactRevision)
            {
                watcher.EndWith(WatchEnds.Compacted(watcher.Next, state.CompactRevision));
            }
            else if (watcher.Next > dispatched)
            {
                live.Join(watcher);
            }
            else
            {
                watcher.ReadsHistory = true;
                watcher.Signal();
            }

            // Asked after the hub has noted that there is a watch. Either the applier sees that and signals, or what it
            // published is seen here.
            Interlocked.MemoryBarrier();
            isLate = Volatile.Read(ref published) > dispatched;
        }

        if (isLate)
        {
            Published?.Invoke();
        }

        return now;
    }

    /// <summary>Ends a watch without a word.</summary>
    public void Remove(Watcher watcher)
    {
        lock (gate)
        {
            watcher.EndWith(Refusals.Closed());
            TakeOut(watcher);
        }
    }

    /// <summary>A watch has ended, and its owner is told now.</summary>
    public void Forget(Watcher watcher)
    {
        lock (gate)
        {
            TakeOut(watcher);
        }
    }

    /// <summary>
    /// What a watcher lacks that is behind. Null: it has ended, or lacks nothing more, and from now on is handed every
    /// revision.
    /// </summary>
    public WatchGap? GapOf(Watcher watcher)
    {
        lock (gate)
        {
            if (watcher.IsLive || watcher.End is not null)
            {
                return null;
            }

            WatchGap gap = new(state, watcher.Next, dispatched);
            if (gap.From <= gap.UpTo)
            {
                return gap;
            }

            live.Join(watcher);
            return null;
        }
    }

    /// <summary>
    /// The reader of a watcher that is behind has everything up to a revision. Returns the newest revision.
    /// </summary>
    public long Advance(Watcher watcher, long upTo)
    {
        lock (gate)
        {
            watcher.Next = upTo + 1;
            return state.Revision;
        }
    }

    /// <summary>Hands out up to so many revisions. False: nothing is left. Any thread.</summary>
    public bool Dispatch(int budget)
    {
        for (int i = 0; i < budget; i++)
        {
            lock (gate)
            {
                long newest = Volatile.Read(ref published);
                if (dispatched >= newest)
                {
                    return false;
                }

                if (Recent.TryCopy(dispatched + 1, one, out _))
                {
                    live.HandOut(one[0]);
                    dispatched++;
                }
                else
                {
                    // The dispatcher was too late, or the revision is too large to be kept. The live watchers fall
                    // behind, and each fetches what concerns it.
                    List<Watcher> told = [];
                    live.FallBehind(dispatched + 1, told);
                    dispatched = newest;
                    foreach (Watcher watcher in told)
                    {
                        watcher.Signal();
                    }
                }
            }
        }

        return true;
    }

    /// <summary>
    /// Marks progress for those who want it and have been quiet for so long. <paramref name="now"/>: ms of any clock
    /// that does not go back.
    /// </summary>
    public void MarkProgress(long now, Func<Watcher, long> interval)
    {
        lock (gate)
        {
            foreach (Watcher watcher in all)
            {
                if (!watcher.Query.IncludeProgress || !watcher.IsLive || watcher.Next > dispatched + 1)
                {
                    continue;
                }

                if (watcher.QuietSince == 0)
                {
                    watcher.QuietSince = now;
                }
                else if (now - watcher.QuietSince >= interval(watcher) && watcher.TryMark(dispatched))
                {
                    watcher.QuietSince = now;
                }
            }
        }
    }

    /// <summary>
    /// The revision through which all of these have been handed everything that they wanted; 0: one of them is behind,
    /// or waits for a later revision.
    /// </summary>
    public long Common(IEnumerable<Watcher> watchers)
    {
        lock (gate)
        {
            foreach (Watcher watcher in watchers)
            {
                if (!watcher.IsLive || watcher.Next > dispatched + 1)
                {
                    return 0;
                }
            }

            return dispatched;
        }
    }

    private void RequireOpen(Watcher watcher)
    {
        if (closed)
        {
            throw Refusals.Closed();
        }

        // A state is condemned first, and its watches are ended under this lock afterwards (S5). A watch that came later
        // would never be ended.
        if (state.IsCondemned)
        {
            throw NodeErrors.Condemned();
        }

        if (state.IsAwaited)
        {
            throw Refusals.ToException(LoomErrorCode.NotInitialized);
        }

        if (state.Import is not null)
        {
            throw NodeErrors.Importing();
        }

        if (all.Count >= Limit)
        {
            throw WatchEnds.TooMany(Limit);
        }

        // Its owner removed it, or was disposed of, before it came here. So the owner would not remove it again.
        if (watcher.End is { } end)
        {
            throw end;
        }
    }

    /// <summary>Each gets an exception of its own.</summary>
    private void EndEach(Func<LoomException> why)
    {
        foreach (Watcher watcher in all)
        {
            watcher.EndWith(why());
        }
    }

    private void TakeOut(Watcher watcher)
    {
        if (watcher.PlaceInAll is not { } place)
        {
            return;
        }

        all.Remove(place);
        (watcher.PlaceInAll, count) = (null, all.Count);
        if (watcher.IsLive)
        {
            live.Remove(watcher);
        }
    }
}
