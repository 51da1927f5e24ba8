using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// What has happened and the loop has not seen. Bounded in bytes and events (P5): callers are refused, receiving
/// threads wait (TCP passes that on to the peer), and the host's own few events (flushes, applied batches, channels)
/// always enter, because the loop cannot go on without them.
/// </summary>
internal sealed class Inbox(Signal signal, long maxBytes = 64 * 1024 * 1024, int maxEvents = 128 * 1024)
{
    private readonly object gate = new();
    private readonly List<MemberId> heard = [];
    private List<ReplicaEvent> filling = [];

    // The newest write that waits. Only this one takes further writes, so all keep the order of their calls.
    private ProposalRequest? lastWrite;
    private long bytes;
    private int waiting;
    private int count;
    private volatile bool closed;

    /// <summary>See <see cref="Close"/>.</summary>
    public bool IsClosed => closed;

    /// <summary>A caller's event; false: full, or closed.</summary>
    public bool TryPost(ReplicaEvent happened, long size)
    {
        if (!TryAdd(happened, size))
        {
            return false;
        }
        signal.Set();
        return true;
    }

    /// <summary>As <see cref="TryPost"/>, but the loop is not woken: <see cref="CallQueue"/> sees to that.</summary>
    public bool TryAdd(ReplicaEvent happened, long size)
    {
        lock (gate)
        {
            if (closed || IsFull)
            {
                return false;
            }
            Fill(happened);
            bytes += size;
            lastWrite = (happened as ProposalRequested)?.Request ?? lastWrite;
            return true;
        }
    }

    /// <summary>
    /// Adds a write to the newest one that waits (P7). The loop comes for that one anyway, so nothing waits longer. Null:
    /// the write needs a request of its own.
    /// </summary>
    public ProposalRequest? TryJoin(
        ReadOnlySpan<byte> write,
        bool isReserved,
        int? history,
        object caller,
        long began,
        out int part
    )
    {
        lock (gate)
        {
            part = closed || IsFull ? 0 : lastWrite?.Join(write, isReserved, history, caller, began) ?? 0;
            (bytes, count) = part > 0 ? (bytes + write.Length, count + 1) : (bytes, count);
            return part > 0 ? lastWrite : null;
        }
    }

    /// <summary>Something waits for the loop.</summary>
    public bool HasNews => Volatile.Read(ref count) > 0;

    /// <summary>The host's own event.</summary>
    public void Post(ReplicaEvent happened)
    {
        Add(happened);
        signal.Set();
    }

    /// <summary>The host's own event. The loop is not woken: the caller runs it (<see cref="LoopTurn.Run"/>).</summary>
    public void Add(ReplicaEvent happened)
    {
        lock (gate)
        {
            Fill(happened);
        }
    }

    /// <summary>
    /// A sign of life. One per peer waits at most: a peer sends as many chunks as it likes, and the second says nothing
    /// that the first did not.
    /// </summary>
    public void PostHeard(MemberId peer)
    {
        lock (gate)
        {
            if (heard.Contains(peer))
            {
                return;
            }
            heard.Add(peer);
            Fill(new PeerHeard(peer));
        }
        signal.Set();
    }

    /// <summary>
    /// A peer's event: waits while the inbox is full. The loop is not woken before that: the caller runs it
    /// (<see cref="LoopTurn.Run"/>).
    /// </summary>
    public void AddWaiting(ReplicaEvent happened, long size)
    {
        lock (gate)
        {
            waiting++;
            while (IsFull && !closed)
            {
                signal.Set();
                Monitor.Wait(gate);
            }
            waiting--;
            if (closed)
            {
                return;
            }
            Fill(happened);
            bytes += size;
        }
    }

    /// <summary>The thread that runs the loop takes everything, in order; <paramref name="empty"/> is filled next.</summary>
    public List<ReplicaEvent> TakeAll(List<ReplicaEvent> empty)
    {
        lock (gate)
        {
            List<ReplicaEvent> taken = filling;
            (filling, lastWrite) = (empty, null);
            count = 0;
            bytes = 0;
            heard.Clear();
            if (waiting > 0)
            {
                Monitor.PulseAll(gate);
            }
            return taken;
        }
    }

    /// <summary>The first failure of a thread among what waits, left where it is; null: none.</summary>
    public Exception? Failure()
    {
        lock (gate)
        {
            return filling.OfType<HostFailed>().FirstOrDefault()?.Error;
        }
    }

    /// <summary>
    /// Wakes the waiting threads. <see cref="TryPost"/> and <see cref="AddWaiting"/> accept no event any more.
    /// </summary>
    public void Close()
    {
        lock (gate)
        {
            closed = true;
            Monitor.PulseAll(gate);
        }
    }

    private void Fill(ReplicaEvent happened)
    {
        filling.Add(happened);
        count++;
    }

    private bool IsFull => bytes > maxBytes || count >= maxEvents;
}
