using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Watch;

/// <summary>
/// Brings revisions from the applier to the watchers, so that neither a slow watcher nor many of them delay the applier
/// or each other.
/// </summary>
/// <remarks>
/// <para>The applier only adds what it has published to the recent revisions, and signals. The caller of
/// <see cref="Dispatch"/> hands each revision to the <i>live</i> watchers that it concerns. A watcher that is
/// <i>behind</i> gets nothing, and its reader catches up by itself (<see cref="WatcherReader"/>).</para>
/// <code>
/// applier ─── Publish ──► recent revisions ─┬─ Dispatch ─► LiveWatchers ─► queues of live watchers ─► reader
///                                           └─ when the reader lacks something that is still there ──► reader
/// index and records (history) ──────────────── when the reader lacks something older ────────────────► reader
/// </code>
/// <para>Invariant: every live watcher has been handed everything up to the revision <c>dispatched</c>. A watcher
/// becomes live when it has read up to there. That is checked under the same lock under which the next revision is
/// handed out, so no revision is lost at the switch, and none comes twice (rule W2).</para>
/// </remarks>
internal sealed class WatchHub
{
    /// <summary>The max number of watches on one member. Further ones are refused.</summary>
    public const int Limit = 1_000_000;

    private readonly Lock gate = new();
    private readonly LiveWatchers live;

    // All watchers, live or behind. Each knows its own node, so removing one takes constant time.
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
    /// Is called when there is something to dispatch, on the applier's thread or on that of a caller that starts a
    /// watch. It must only signal.
    /// </summary>
    public Action? Published { get; set; }

    /// <summary>The buffer of the newest revisions. Any thread may use it.</summary>
    public RecentRevisions Recent { get; }

    /// <summary>The current generation of the state. Any thread may read it.</summary>
    public StateGeneration State => Volatile.Read(ref state);

    /// <summary>How many watches there are.</summary>
    public int Count => count;

    /// <summary>
    /// Returns the ranges of up to <paramref name="most"/> watches, for an operator. A watch that is not live is
    /// reading history.
    /// </summary>
    public List<(KeyRange Range, bool IsLive)> Some(int most)
    {
        lock (gate)
        {
            return [.. all.Take(most).Select(watcher => (watcher.Range, watcher.IsLive))];
        }
    }

    /// <summary>
    /// Makes the revisions up to this one available to the watchers. The applier calls it after it has published them.
    /// </summary>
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

    /// <summary>
    /// Switches to a state that has replaced the old one. The watchers continue in its history, or end with the reason
    /// why they cannot. The applier calls it.
    /// </summary>
    public void Replace(StateGeneration next)
    {
        List<Watcher> told = [];
        lock (gate)
        {
            bool wereParked = state.IsAwaited;
            long behind = dispatched + 1;
            state = next;
            Recent.Reset(next.Revision);
            Volatile.Write(ref published, next.Revision);
            dispatched = next.Revision;
            live.FallBehind(behind, told);
            if (wereParked)
            {
                told.AddRange(all);
            }

            if (next.Import is not null)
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
    /// Ends all watches, because this member's state was found to be wrong (rule S5). It is unknown since when, so the
    /// events already delivered may be wrong too.
    /// </summary>
    public void Condemn() => EndAll(WatchEnds.Lost);

    /// <summary>Ends all watches, because this member has failed and applies nothing more.</summary>
    public void Fail(string why) => EndAll(() => WatchEnds.Failed(why));

    public void EndAll(Func<LoomException> why)
    {
        lock (gate)
        {
            EndEach(why);
        }
    }

    /// <summary>Ends all watches, and refuses new ones.</summary>
    public void Close()
    {
        lock (gate)
        {
            closed = true;
        }

        EndAll(Refusals.Closed);
    }

    /// <summary>
    /// Starts a watch. It may end at once, for example if its start revision is compacted. Its
    /// <see cref="IWatcherOwner"/> learns that as it does for any watch that ends.
    /// </summary>
    /// <returns>The replica's current revision. A watch without a start revision delivers everything above
    /// it.</returns>
    public Revision Add(Watcher watcher)
    {
        Revision now;
        bool isLate;
        lock (gate)
        {
            RequireOpen(watcher);

            // From now on published revisions are kept. What a batch under way has not kept is read from the history.
            Recent.Keeps = true;
            if (live.Count == 0)
            {
                // Without live watchers, nothing needs to be handed out, so skip ahead. Otherwise the next revision
                // would look as if the dispatcher were late.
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

            // Check only after noting that there is a watch. Then either the applier sees the watch and signals, or we
            // see here what it has published.
            Interlocked.MemoryBarrier();
            isLate = Volatile.Read(ref published) > dispatched;
        }

        if (isLate)
        {
            Published?.Invoke();
        }

        return now;
    }

    /// <summary>Ends a watch at its owner's request, and removes it.</summary>
    public void Remove(Watcher watcher)
    {
        lock (gate)
        {
            watcher.EndWith(Refusals.Closed());
            TakeOut(watcher);
        }
    }

    /// <summary>
    /// Removes a watch that has ended from this member's watches, at the moment when its <see cref="IWatcherOwner"/> is
    /// told of the end.
    /// </summary>
    public void Forget(Watcher watcher)
    {
        lock (gate)
        {
            TakeOut(watcher);
        }
    }

    /// <summary>
    /// Lets a watcher rest while the state is a placeholder, and returns whether it does (rule S13).
    /// <see cref="Replace"/> signals it when the next state is there.
    /// </summary>
    public bool TryPark(Watcher watcher)
    {
        lock (gate)
        {
            return state.IsAwaited && watcher.TryRest();
        }
    }

    /// <summary>
    /// Returns the revisions that a watcher must read to catch up. Returns null if it has ended, or if it has caught
    /// up, and then it is live from now on. It is also null for a placeholder, whose empty history would hide events.
    /// </summary>
    public WatchGap? GapOf(Watcher watcher)
    {
        lock (gate)
        {
            if (watcher.IsLive || watcher.End is not null || state.IsAwaited)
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
    /// Notes that a watcher which is catching up on past events has read everything up to the revision
    /// <paramref name="upTo"/>. Returns the store's newest revision.
    /// </summary>
    public long Advance(Watcher watcher, long upTo)
    {
        lock (gate)
        {
            watcher.Next = upTo + 1;
            return state.Revision;
        }
    }

    /// <summary>
    /// Delivers up to <paramref name="budget"/> new revisions to the watchers that they concern. Returns false if none
    /// is left. Any thread may call it.
    /// </summary>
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
                    // The dispatcher is too late, or the revision was too large to be kept. So all live watchers fall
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
    /// Sends a progress notification, which has a revision but no event, to each watcher that wants them and has been
    /// quiet for its interval. <paramref name="now"/> is in milliseconds of a monotonic clock.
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
    /// Returns the revision up to which all these watchers have been given all their events. Returns 0 if one of them
    /// is still catching up, or waits for a later revision.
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

        // A state is condemned first, and its watches are ended under this lock afterwards (rule S5). Without this
        // check, a watch that came later would never be ended.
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

        // The owner has removed the watcher, or was disposed of, before it got here. So the owner would never remove it
        // again.
        if (watcher.End is { } end)
        {
            throw end;
        }
    }

    /// <summary>Ends all watchers, each with its own exception object.</summary>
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
        watcher.PlaceInAll = null;
        count = all.Count;
        if (watcher.IsLive)
        {
            live.Remove(watcher);
        }
    }
}
