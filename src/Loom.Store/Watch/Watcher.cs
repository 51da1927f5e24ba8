using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// The consumer of a set of watchers. Only one thread at a time reads from the watchers of one owner.
/// </summary>
internal interface IWatcherOwner
{
    /// <summary>
    /// Is called when a watcher has something to read, or has ended. It runs on any thread, and must only signal.
    /// </summary>
    void Ready(Watcher watcher);

    /// <summary>
    /// Reserves room in this consumer's buffer for a revision that is about to be queued for one of its watchers. The
    /// <see cref="WatchHub"/> calls it in the order of revisions.
    /// </summary>
    /// <returns>The bytes that were reserved, or a negative number if there is no room.</returns>
    long TryHold(PublishedRevision revision);

    /// <summary>
    /// Releases bytes of this consumer's buffer for watch events that <see cref="TryHold"/> has reserved.
    /// </summary>
    void Release(long bytes);
}

/// <summary>One watch, with its queue of revisions.</summary>
/// <remarks>
/// <para>While a watcher is <em>live</em>, the hub puts each revision that concerns it into its queue. If the queue is
/// full, the hub does not wait, and the watcher falls <em>behind</em>. Its reader then fetches what is missing, from
/// the recent revisions or from the history. Once it has caught up with the hub, it is live again.</para>
/// <para>Invariant: what was taken, what is queued and what is missing follow each other without gap or overlap. What
/// is missing starts at <see cref="Next"/>.</para>
/// <para>This object's own lock guards the queue. The hub's lock guards all that decides between live and behind, and
/// is taken first. An idle watch costs about 250 bytes, including its node in the hub's index.</para>
/// </remarks>
internal sealed class Watcher(WatchQuery query, IWatcherOwner owner)
{
    // One batch holds at most this many events and bytes, unless a single revision is larger.
    public const int MaxTaken = 256;
    public const long MaxTakenBytes = 1 << 20;

    private readonly Lock gate = new();
    private Queue<(PublishedRevision Revision, long Held)>? queue;
    private long progressAt;
    private bool isSignalled;
    private bool isBehind = true;
    private LoomException? end;

    public WatchQuery Query => query;

    public KeyRange Range => query.Range;

    /// <summary>The id by which the owner knows this watcher.</summary>
    public long Id { get; init; }

    /// <summary>
    /// This watcher's node in the index of the watchers that have caught up, or null if it is not among them. The lock
    /// of the <see cref="WatchHub"/> guards it.
    /// </summary>
    public WatcherIndex.Node? Place { get; set; }

    public int PlaceInNode { get; set; }

    /// <summary>
    /// The watcher's node in the hub's list of all watchers, or null once it has been removed. The hub's lock guards
    /// it.
    /// </summary>
    public LinkedListNode<Watcher>? PlaceInAll { get; set; }

    public bool IsLive => Place is not null;

    /// <summary>
    /// The first revision that this watcher lacks while it is catching up, or the first that it wants once it has
    /// caught up. The lock of the <see cref="WatchHub"/> guards it.
    /// </summary>
    public long Next { get; set; }

    /// <summary>
    /// True if this watcher must catch up because it started in the past or was too slow, and not because the
    /// <see cref="WatchHub"/> was late. The hub sets it.
    /// </summary>
    public bool ReadsHistory { get; set; }

    /// <summary>
    /// The events for this watcher that the <see cref="WatchHub"/> has collected from the revision that it is
    /// delivering, or null between revisions.
    /// </summary>
    public List<PublishedEvent>? Gathered { get; set; }

    /// <summary>
    /// The time since which this watcher has got nothing, in milliseconds of a monotonic clock. An event resets it to
    /// 0, and the next check for due progress notifications sets it again.
    /// </summary>
    public long QuietSince { get; set; }

    /// <summary>The reason why the watch has ended, or null if it has not.</summary>
    public LoomException? End
    {
        get
        {
            lock (gate)
            {
                return end;
            }
        }
    }

    public bool Wants(ReadOnlySpan<byte> record) =>
        RecordCodec.IsTombstone(record) ? query.IncludeDeletes : query.IncludePuts;

    /// <summary>
    /// Queues the events of a revision for this watcher's reader. Returns false if there is no room, and the watcher
    /// has then fallen behind. The <see cref="WatchHub"/> calls it.
    /// </summary>
    public bool TryPush(PublishedRevision revision, int maxQueued)
    {
        bool signals;
        lock (gate)
        {
            queue ??= new(2);
            long held = queue.Count < maxQueued && end is null ? owner.TryHold(revision) : -1;
            if (held < 0)
            {
                isBehind = true;
                return false;
            }

            queue.Enqueue((revision, held));
            signals = !isSignalled;
            isSignalled = true;
        }

        if (signals)
        {
            owner.Ready(this);
        }

        return true;
    }

    /// <summary>
    /// Sets whether this watcher has missed revisions. If it has, it gets no new ones until its reader has caught up.
    /// </summary>
    public void Lag(bool lacks)
    {
        lock (gate)
        {
            isBehind = lacks;
        }
    }

    /// <summary>
    /// Queues a progress notification, which says that the watch has reached <paramref name="revision"/>, and signals
    /// the <see cref="IWatcherOwner"/>. Returns false, and does nothing, if events are still queued or the watch has
    /// ended.
    /// </summary>
    public bool TryMark(long revision)
    {
        lock (gate)
        {
            if (queue is { Count: > 0 } || end is not null)
            {
                return false;
            }

            progressAt = revision;
        }

        Signal();
        return true;
    }

    /// <summary>Makes this watcher idle until its next signal, whatever it lacks. Returns false if it has ended.</summary>
    public bool TryRest()
    {
        lock (gate)
        {
            isSignalled = end is not null;
            return end is null;
        }
    }

    /// <summary>Ends the watch with a reason, and drops what is queued.</summary>
    public void EndWith(LoomException why)
    {
        lock (gate)
        {
            end ??= why;
            Drop();
        }

        Signal();
    }

    /// <summary>
    /// Tells the <see cref="IWatcherOwner"/> that this watcher has something to read, unless it has been told already.
    /// </summary>
    public void Signal()
    {
        lock (gate)
        {
            if (isSignalled)
            {
                return;
            }

            isSignalled = true;
        }

        owner.Ready(this);
    }

    /// <summary>
    /// Moves queued events into a list, up to <see cref="MaxTaken"/>. It never splits a revision, so that a client sees
    /// a transaction whole. Only the reader's thread calls it.
    /// </summary>
    /// <param name="events">Receives the events.</param>
    /// <param name="rests">True if there is nothing more. The reader may then sleep, because the next event signals the
    /// owner.</param>
    /// <returns>The last revision of the events, or that of a progress mark, or 0 if there is neither.</returns>
    public long Take(List<PublishedEvent> events, out bool rests)
    {
        lock (gate)
        {
            long last = 0,
                bytes = 0,
                given = 0;
            while (queue is { Count: > 0 } && (last == 0 || Fits(queue.Peek().Revision, events.Count, bytes)))
            {
                (PublishedRevision revision, long held) = queue.Dequeue();
                events.AddRange(revision.Events);
                bytes += revision.Bytes;
                given += held;
                last = revision.Revision;
            }

            owner.Release(given);
            long mark = last == 0 ? progressAt : last;
            progressAt = 0;
            rests = queue is not { Count: > 0 } && !isBehind && end is null;
            isSignalled = !rests;
            return mark;
        }
    }

    /// <summary>
    /// The oldest revision that is queued for this watcher's reader, or <c>long.MaxValue</c> if none is.
    /// </summary>
    public long Head
    {
        get
        {
            lock (gate)
            {
                return queue is { Count: > 0 } ? queue.Peek().Revision.Revision : long.MaxValue;
            }
        }
    }

    private static bool Fits(PublishedRevision next, int events, long bytes) =>
        events + next.Events.Length <= MaxTaken && bytes + next.Bytes <= MaxTakenBytes;

    private void Drop()
    {
        while (queue is not null && queue.TryDequeue(out (PublishedRevision Revision, long Held) dropped))
        {
            owner.Release(dropped.Held);
        }

        queue = null;
    }
}
