using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// The queue of events that wait for the loop: calls, messages from peers, and results of the member's own threads. Any
/// thread may add events, and each step of the loop takes all of them at once.
/// </summary>
/// <remarks>
/// <para>The inbox is bounded in bytes and in events, so that an overloaded member does not run out of memory
/// (rule P5). What happens when it is full depends on the source:</para>
/// <list type="bullet">
/// <item>A caller is refused (<see cref="TryPost"/>, <see cref="TryAdd"/>).</item>
/// <item>A thread that receives from a peer waits, and TCP passes that back-pressure on to the peer
/// (<see cref="AddWaiting"/>).</item>
/// <item>The member's own few events, such as a finished flush, always enter, because the loop cannot continue without
/// them (<see cref="Post"/>, <see cref="Add"/>).</item>
/// </list>
/// <para>Writes that wait here together can share one log entry (<see cref="TryJoin"/>).</para>
/// </remarks>
internal sealed class Inbox(Signal signal, long maxBytes = 64 * 1024 * 1024, int maxEvents = 128 * 1024)
{
    private readonly object gate = new();

    /// <summary>The peers for which a <see cref="PeerHeard"/> event is waiting.</summary>
    private readonly List<MemberId> heard = [];

    /// <summary>The waiting events, in the order of their arrival.</summary>
    private List<ReplicaEvent> filling = [];

    /// <summary>
    /// The newest waiting write. Only this one takes further writes, so that all writes keep the order of their calls.
    /// </summary>
    private ProposalRequest? lastWrite;
    private long bytes;

    /// <summary>The number of receiving threads that wait for room.</summary>
    private int waiting;

    /// <summary>
    /// The number of waiting events, including the writes that share a log entry with another waiting write.
    /// </summary>
    private int count;
    private volatile bool closed;

    /// <summary>True once <see cref="Close"/> was called.</summary>
    public bool IsClosed => closed;

    /// <summary>Adds a caller's event and wakes the loop. Returns false if the inbox is full or closed.</summary>
    public bool TryPost(ReplicaEvent happened, long size)
    {
        if (!TryAdd(happened, size))
        {
            return false;
        }
        signal.Set();
        return true;
    }

    /// <summary>
    /// Adds a caller's event like <see cref="TryPost"/>, but does not wake the loop. <see cref="CallQueue"/> decides
    /// whether that is needed.
    /// </summary>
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
            if (happened is ProposalRequested proposal)
            {
                lastWrite = proposal.Request;
            }
            return true;
        }
    }

    /// <summary>
    /// Adds a write to the newest waiting write, so that both share one log entry (rule P7). The loop will come for
    /// that write anyway, so sharing delays neither of them.
    /// </summary>
    /// <param name="write">The bytes of the write, which are copied.</param>
    /// <param name="isReserved">True if the write may use the reserve of full queues. Both writes must have the same
    /// value.</param>
    /// <param name="caller">The call that receives the result.</param>
    /// <param name="began">The time of the call, in nanoseconds.</param>
    /// <param name="part">The position of the write in the shared request, or 0 if it did not join.</param>
    /// <returns>The request that the write has joined, or null if the write needs a request of its own.</returns>
    public ProposalRequest? TryJoin(ReadOnlySpan<byte> write, bool isReserved, object caller, long began, out int part)
    {
        lock (gate)
        {
            part = 0;
            if (closed || IsFull || lastWrite is null)
            {
                return null;
            }

            part = lastWrite.Join(write, isReserved, caller, began);
            if (part == 0)
            {
                return null;
            }

            bytes += write.Length;
            count++;
            return lastWrite;
        }
    }

    /// <summary>True if an event waits for the loop.</summary>
    public bool HasNews => Volatile.Read(ref count) > 0;

    /// <summary>Adds one of the member's own events, even if the inbox is full, and wakes the loop.</summary>
    public void Post(ReplicaEvent happened)
    {
        Add(happened);
        signal.Set();
    }

    /// <summary>
    /// Adds one of the member's own events, even if the inbox is full. It does not wake the loop, because the caller
    /// runs the loop itself (<see cref="LoopRunner.Run"/>).
    /// </summary>
    public void Add(ReplicaEvent happened)
    {
        lock (gate)
        {
            Fill(happened);
        }
    }

    /// <summary>
    /// Reports a sign of life from a peer, and wakes the loop. At most one such event waits for each peer, because a
    /// peer may send any number of chunks, and a second event would say nothing new.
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
    /// Adds an event from a peer, and blocks while the inbox is full. It wakes the loop only while it blocks, because
    /// the caller runs the loop itself afterwards (<see cref="LoopRunner.Run"/>). A closed inbox drops the event.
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

    /// <summary>Removes and returns all waiting events, in order. The thread that runs the loop calls it.</summary>
    /// <param name="empty">An empty list for the next events. The loop passes its previous list, so that a step
    /// allocates none.</param>
    public List<ReplicaEvent> TakeAll(List<ReplicaEvent> empty)
    {
        lock (gate)
        {
            List<ReplicaEvent> taken = filling;
            filling = empty;
            lastWrite = null;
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

    /// <summary>
    /// Returns the error of the first waiting <see cref="HostFailed"/> event, or null if there is none. The event stays
    /// in the inbox.
    /// </summary>
    public Exception? Failure()
    {
        lock (gate)
        {
            return filling.OfType<HostFailed>().FirstOrDefault()?.Error;
        }
    }

    /// <summary>Refuses further events from callers and peers, and wakes the threads that wait for room.</summary>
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
