using Loom.Core.Model;
using Loom.Store.Access;
using Loom.Store.Watch;

namespace Loom;

/// <summary>Delivers the messages of many watches to one reader, as a stream of etcd's API does.</summary>
/// <remarks>
/// Any thread may add and remove watches, but only one caller may read at a time. A slow reader delays no other: what
/// does not fit into its bounded queues is read from the history later. Dispose of the stream, or its watches stay
/// open.
/// </remarks>
internal sealed class LoomWatchStream(
    WatchHub hub,
    Action requireService,
    CallerWatches? caller = null,
    WatchShare? share = null
) : IAsyncDisposable, IWatcherOwner
{
    // The max bytes of events that may wait for the reader, for all watches of the stream together. A revision that
    // several watches wait for is stored once, so it counts once, plus SharedBytes for each further watch.
    private const long MaxHeldBytes = 8 << 20;
    private const long SharedBytes = 64;

    // The memory of the objects of one event, beside its key and its values.
    private const long EventBytes = 256;

    private const int StepsInARow = 16;

    private static readonly Task<bool> Ready = Task.FromResult(true);

    private readonly WatcherReader reader = new(hub);
    private readonly Lock gate = new();
    private readonly SortedDictionary<long, Watcher> watchers = [];
    private readonly Queue<Watcher> ready = new();
    private TaskCompletionSource<bool>? waiting;
    private Watcher? current;
    private Watcher? offered;
    private WatchMessage? next;
    private long markAt;
    private int marks;
    private int beforeMark;
    private long held;
    private long sending;
    private PublishedRevision? lastHeld;
    private bool disposed;

    /// <summary>The number of open watches on this stream.</summary>
    public int Count
    {
        get
        {
            lock (gate)
            {
                return watchers.Count;
            }
        }
    }

    /// <summary>
    /// Starts a watch under an id. A compacted revision is no error here: the watch ends at once with that reason.
    /// </summary>
    /// <returns>The replica's current revision. Without <see cref="WatchQuery.From"/>, the watch delivers all that
    /// comes after it.</returns>
    /// <exception cref="ArgumentException">The id is in use.</exception>
    /// <exception cref="LoomException">The query is invalid, this member serves no watches now, or the caller may not
    /// read the range.</exception>
    public Revision Add(long id, WatchQuery query)
    {
        WatchChecks.Check(query);
        requireService();
        caller?.RequireBegin(query.Range);
        Watcher watcher = new(query, this) { Id = id };
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            if (!watchers.TryAdd(id, watcher))
            {
                throw new ArgumentException($"A watch with the id {id} is open on this stream.", nameof(id));
            }
        }

        try
        {
            return hub.Add(watcher);
        }
        catch
        {
            lock (gate)
            {
                // The watch may have been removed meanwhile, and its id may belong to another watch by now.
                if (watchers.TryGetValue(id, out Watcher? known) && known == watcher)
                {
                    watchers.Remove(id);
                }
            }

            throw;
        }
    }

    /// <summary>Throws if the caller may not read a range, as <see cref="Add"/> would.</summary>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken or PermissionDenied.</exception>
    public void RequirePermission(KeyRange range)
    {
        requireService();
        caller?.RequireBegin(range);
    }

    /// <summary>Returns whether a watch with this id is open.</summary>
    public bool Contains(long id)
    {
        lock (gate)
        {
            return watchers.ContainsKey(id);
        }
    }

    /// <summary>
    /// Ends a watch, so that no further message of it is read. Returns false if there is none with this id.
    /// </summary>
    public bool Remove(long id)
    {
        if (Forget(id) is not { } watcher)
        {
            return false;
        }

        hub.Remove(watcher);
        return true;
    }

    /// <summary>
    /// Asks for one progress mark for all watches together. The reader gets it after every event up to its revision
    /// (rule W4).
    /// </summary>
    /// <returns>False if no mark will come: there is no watch, or one is still reading history or waits for a revision
    /// that is not written yet.</returns>
    public bool RequestProgress()
    {
        Watcher[] now;
        lock (gate)
        {
            now = [.. watchers.Values];
        }

        if (now.Length == 0)
        {
            return false;
        }

        // Hand out all that is already published, because it belongs before the mark.
        while (hub.Dispatch(64)) { }

        long revision = hub.Common(now);
        lock (gate)
        {
            if (revision == 0 || disposed)
            {
                return false;
            }

            // Each watcher that has events up to this revision is now being read, or is in the ready queue.
            markAt = revision;
            marks++;
            beforeMark = ready.Count;
            Wake();
            return true;
        }
    }

    /// <summary>
    /// Waits until <see cref="TryRead"/> may have a message. Returns false if the stream has been disposed of.
    /// </summary>
    public async ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken = default)
    {
        for (int idle = 0; ; )
        {
            Task<bool> wait;
            lock (gate)
            {
                if (disposed)
                {
                    return false;
                }

                if (next is not null || TryMark())
                {
                    return true;
                }

                // The reader asks for more, so it has sent the last message.
                CountAsSending(null);
                if (current is null && ready.TryDequeue(out current))
                {
                    beforeMark--;
                }

                wait = current is not null
                    ? Ready
                    : (waiting ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (current is null)
            {
                await wait.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            else if (share is { MaySend: false } && !reader.HasRemainder)
            {
                // A stream with a remainder does not wait, because it would hold those events uncounted meanwhile.
                await share.WaitToSendAsync(cancellationToken).ConfigureAwait(false);
            }
            else if (!Advance(current) && ++idle % StepsInARow == 0)
            {
                // A long history is read in steps, so yield the thread to other work now and then.
                await Task.Yield();
            }
        }
    }

    /// <summary>Takes the next message, unless its watch was removed meanwhile.</summary>
    public bool TryRead(out WatchMessage? message)
    {
        lock (gate)
        {
            bool counts =
                next is not null
                && (offered is null || (watchers.TryGetValue(offered.Id, out Watcher? known) && known == offered));
            message = counts ? next : null;
            next = null;
            if (message?.End is not null)
            {
                watchers.Remove(offered!.Id);
            }

            return counts;
        }
    }

    public ValueTask DisposeAsync()
    {
        List<Watcher> left;
        lock (gate)
        {
            disposed = true;
            CountAsSending(null);
            left = [.. watchers.Values];
            watchers.Clear();
            ready.Clear();
            waiting?.TrySetResult(false);
            waiting = null;
        }

        foreach (Watcher watcher in left)
        {
            hub.Remove(watcher);
        }

        return ValueTask.CompletedTask;
    }

    void IWatcherOwner.Ready(Watcher watcher)
    {
        lock (gate)
        {
            if (!disposed)
            {
                ready.Enqueue(watcher);
                Wake();
            }
        }
    }

    long IWatcherOwner.TryHold(PublishedRevision revision)
    {
        // The hub calls this under its lock, in the order of revisions. A part of a revision is a separate object, and
        // counts in full.
        long bytes = ReferenceEquals(revision, Volatile.Read(ref lastHeld)) ? SharedBytes : revision.Bytes;
        if (Interlocked.Add(ref held, bytes) <= MaxHeldBytes && share?.TryQueue(bytes) != false)
        {
            Volatile.Write(ref lastHeld, revision);
            return bytes;
        }

        Interlocked.Add(ref held, -bytes);
        return -1;
    }

    void IWatcherOwner.Release(long bytes)
    {
        share?.Dequeue(bytes);

        // An idle stream must keep no revision alive. If one is forgotten too early, it merely counts in full once
        // more.
        if (Interlocked.Add(ref held, -bytes) == 0)
        {
            Volatile.Write(ref lastHeld, null);
        }
    }

    private Watcher? Forget(long id)
    {
        lock (gate)
        {
            return watchers.Remove(id, out Watcher? watcher) ? watcher : null;
        }
    }

    private void Wake()
    {
        waiting?.TrySetResult(true);
        waiting = null;
    }

    /// <summary>
    /// Makes a requested progress notification the next message of this stream, if all events up to its revision have
    /// been read. Returns whether it did.
    /// </summary>
    private bool TryMark()
    {
        if (markAt == 0 || beforeMark > 0 || current is not null)
        {
            return false;
        }

        offered = null;
        next = new(null, new WatchBatch(new Revision(markAt), []) { StoreRevision = new Revision(markAt) });
        marks--;
        if (marks == 0)
        {
            markAt = 0;
        }

        return true;
    }

    /// <summary>
    /// Reads the next events of a watcher, or the reason why it has ended, and makes that the stream's next message.
    /// Returns false if there was neither.
    /// </summary>
    private bool Advance(Watcher watcher)
    {
        WatchRead read = reader.Read(watcher);
        if (read.Batch is not null && caller?.Refusal(watcher.Query.Range) is { } refusal)
        {
            hub.Remove(watcher);
            read = new(null, refusal, true);
        }

        if (read.Batch is not null || read.End is not null)
        {
            Offer(watcher, new(watcher.Id, read.Batch, read.End));
        }

        // A remainder is sent next. So a stream holds only one, and no mark of progress overtakes it.
        if (!reader.HasRemainder)
        {
            Reschedule(watcher, read.Rests);
        }

        return read.Batch is not null || read.End is not null;
    }

    private void Offer(Watcher watcher, WatchMessage message)
    {
        lock (gate)
        {
            next = message;
            offered = watcher;
            CountAsSending(disposed ? null : message.Batch);
        }
    }

    /// <summary>Charges a batch to the caller's share, in place of the one before. The lock must be held.</summary>
    private void CountAsSending(WatchBatch? batch)
    {
        if (share is null)
        {
            return;
        }

        long bytes = batch?.Events.Sum(static one => EventBytes + BytesOf(one.KeyValue) + BytesOf(one.Previous)) ?? 0;
        bytes = Math.Min(bytes, share.MaxOfStream);
        if (bytes != sending)
        {
            share.AddSending(bytes - sending);
            sending = bytes;
        }

        static int BytesOf(KeyValue? pair) => pair is null ? 0 : pair.Key.Length + pair.Value.Length;
    }

    /// <summary>
    /// Decides when a watcher that has just been read is read again. An idle one is put aside. One that still has
    /// events before a requested progress notification is read next. Any other goes to the end of the ready queue.
    /// </summary>
    private void Reschedule(Watcher watcher, bool isIdle)
    {
        lock (gate)
        {
            if (isIdle)
            {
                current = null;
            }
            else if (markAt == 0 || watcher.Head > markAt)
            {
                current = null;
                ready.Enqueue(watcher);
            }
        }
    }
}
