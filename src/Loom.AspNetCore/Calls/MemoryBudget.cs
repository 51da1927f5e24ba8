using Loom.AspNetCore.Calls.Admission;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// A pool of memory that large responses or large JSON requests share, with a queue of those that wait for it.
/// </summary>
/// <remarks>No account or connection holds more than its share, and a call that asks for more than a share counts as
/// one share. Calls are served first come, first served, but one that waits only for its own share holds up no
/// other.</remarks>
/// <param name="bytes">The memory for all calls together.</param>
/// <param name="share">The limit for the calls of one connection.</param>
internal sealed class MemoryBudget(long bytes, long share = long.MaxValue)
{
    private const int MostWaiting = 4096;

    private readonly Lock gate = new();
    private readonly LinkedList<Lease> waiting = [];
    private readonly Holdings taken = new(bytes, share);
    private readonly Holdings places = new(MostWaiting, MostWaiting);
    private readonly long maxCounted = share;

    public long Taken => taken.Total;

    /// <summary>
    /// Requests <paramref name="needed"/> bytes for a call of this holder. They are granted at once or later,
    /// and the caller must dispose of the returned reservation in both cases.
    /// </summary>
    /// <returns>The lease, or null if too many calls are waiting already.</returns>
    public Lease? Request(Holder holder, long needed)
    {
        lock (gate)
        {
            if (!places.HasRoom(1) || !places.IsWithinShare(holder, 1))
            {
                return null;
            }

            Lease lease = new(this, holder, Math.Min(needed, maxCounted));
            places.Add(holder, 1);
            waiting.AddLast(lease);
            Admit();
            return lease;
        }
    }

    /// <summary>
    /// Enlarges a granted lease to <paramref name="needed"/> bytes, or returns false if there is no room now. It never
    /// waits, because two calls that hold memory could wait for each other.
    /// </summary>
    public bool TryGrow(Lease lease, long needed)
    {
        lock (gate)
        {
            long more = Math.Max(0, needed - lease.Bytes);
            if (!taken.HasRoom(more) || !taken.IsWithinShare(lease.Holder, more))
            {
                return false;
            }

            taken.Add(lease.Holder, more);
            lease.Bytes += more;
            return true;
        }
    }

    /// <summary>Returns a granted lease of no bytes, for a call that learns its size only as it reads.</summary>
    public Lease Begin(Holder holder) => new(this, holder, 0);

    private void Release(Lease lease)
    {
        lock (gate)
        {
            if (waiting.Remove(lease))
            {
                places.Add(lease.Holder, -1);
            }
            else
            {
                taken.Add(lease.Holder, -lease.Bytes);
            }

            Admit();
        }
    }

    private void Admit()
    {
        for (LinkedListNode<Lease>? node = waiting.First, next; node is not null; node = next)
        {
            next = node.Next;
            Lease lease = node.Value;
            if (!taken.IsWithinShare(lease.Holder, lease.Bytes))
            {
                continue;
            }

            if (!taken.HasRoom(lease.Bytes))
            {
                return;
            }

            waiting.Remove(node);
            places.Add(lease.Holder, -1);
            taken.Add(lease.Holder, lease.Bytes);
            lease.Granted.SetResult();
        }
    }

    /// <summary>
    /// The memory that one call holds or waits for. Disposing of it releases the memory, or leaves the queue.
    /// </summary>
    internal sealed class Lease(MemoryBudget budget, Holder holder, long bytes) : IDisposable
    {
        private int isReleased;

        public Holder Holder => holder;

        public long Bytes { get; set; } = bytes;

        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Dispose()
        {
            if (Interlocked.Exchange(ref isReleased, 1) == 0)
            {
                budget.Release(this);
            }
        }
    }
}
