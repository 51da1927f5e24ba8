using Loom.AspNetCore.Etcd.Admission;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// A pool of memory that responses share while they are read and sent, with a queue of those that wait for it.
/// </summary>
/// <remarks>No account or connection holds more than its share, and a response that is larger than a share counts as
/// one share. Responses are served first come, first served, but one that waits only for its own share holds up no
/// other.</remarks>
/// <param name="bytes">The memory for all responses together.</param>
/// <param name="share">The limit for the responses of one connection. It is less than <paramref name="bytes"/>.</param>
internal sealed class ResponseMemory(long bytes, long share)
{
    private const int MostWaiting = 4096;

    private readonly Lock gate = new();
    private readonly LinkedList<Lease> waiting = [];
    private readonly Holdings taken = new(bytes, share);
    private readonly Holdings places = new(MostWaiting, MostWaiting);
    private readonly long maxCounted = share;

    public long Taken => taken.Total;

    /// <summary>
    /// Requests <paramref name="needed"/> bytes for a response of this holder. They are granted at once or later,
    /// and the caller must dispose of the returned reservation in both cases.
    /// </summary>
    /// <returns>The lease, or null if too many responses are waiting already.</returns>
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
    /// The memory that one response holds or waits for. Disposing of it releases the memory, or leaves the queue.
    /// </summary>
    internal sealed class Lease(ResponseMemory budget, Holder holder, long bytes) : IDisposable
    {
        private int isReleased;

        public Holder Holder => holder;

        public long Bytes => bytes;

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
