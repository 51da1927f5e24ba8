namespace Loom.AspNetCore.Etcd;

/// <summary>
/// A pool of memory that responses share while they are read and sent, with a queue of those that wait for it.
/// </summary>
/// <remarks>No connection holds more than its share, and a response that is larger than a share counts as one share.
/// Responses are served first come, first served, but one that waits only for its own connection's share holds up no
/// other.</remarks>
/// <param name="bytes">The memory for all responses together.</param>
/// <param name="share">The limit for the responses of one connection. It is less than <paramref name="bytes"/>.</param>
internal sealed class ResponseMemory(long bytes, long share)
{
    private const int MostWaiting = 4096;

    private readonly Lock gate = new();
    private readonly LinkedList<Lease> waiting = [];
    private readonly ConnectionBytes taken = new();

    public long Taken => taken.Total;

    /// <summary>
    /// Requests <paramref name="needed"/> bytes for a response on this connection. They are granted at once or later,
    /// and the caller must dispose of the returned reservation in both cases.
    /// </summary>
    /// <returns>The lease, or null if too many responses are waiting already.</returns>
    public Lease? Request(string connection, long needed)
    {
        lock (gate)
        {
            if (waiting.Count >= MostWaiting)
            {
                return null;
            }

            Lease lease = new(this, connection, Math.Min(needed, share));
            waiting.AddLast(lease);
            Admit();
            return lease;
        }
    }

    private void Release(Lease lease)
    {
        lock (gate)
        {
            if (!waiting.Remove(lease))
            {
                taken.Add(lease.Connection, -lease.Bytes);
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
            if (taken.Of(lease.Connection) + lease.Bytes > share)
            {
                continue;
            }

            if (taken.Total + lease.Bytes > bytes)
            {
                return;
            }

            waiting.Remove(node);
            taken.Add(lease.Connection, lease.Bytes);
            lease.Granted.SetResult();
        }
    }

    /// <summary>
    /// The memory that one response holds or waits for. Disposing of it releases the memory, or leaves the queue.
    /// </summary>
    internal sealed class Lease(ResponseMemory budget, string connection, long bytes) : IDisposable
    {
        private int isReleased;

        public string Connection => connection;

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
