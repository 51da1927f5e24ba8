namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Memory that responses share while they are read and sent. No connection holds more than its share of it. A response
/// that is larger than a share counts as one share. Responses wait first come, first served, but one that waits for its
/// own connection holds up no other.
/// </summary>
/// <param name="bytes">For all responses together.</param>
/// <param name="share">For those of one connection; less than <paramref name="bytes"/>.</param>
internal sealed class ResponseMemory(long bytes, long share)
{
    private const int MostWaiting = 4096;

    private readonly Lock gate = new();
    private readonly LinkedList<Lease> waiting = [];
    private readonly ConnectionBytes taken = new();

    public long Taken => taken.Total;

    /// <summary>
    /// Asks for memory, which is granted at once or later. The caller disposes of the lease in both cases.
    /// Null: too many responses wait already.
    /// </summary>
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

    /// <summary>What one response holds, or waits for.</summary>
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
