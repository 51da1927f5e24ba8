namespace Loom.Raft.Host;

/// <summary>
/// Tracks whether this member's own replication is busy, so that an outgoing snapshot can slow down for it (rule S4).
/// It is busy if batches follow each other closely, or entries wait while a batch is being flushed. The loop updates
/// it, and the threads that send snapshots read it.
/// </summary>
internal sealed class ReplicationLoad(Func<long> now)
{
    // How long a sign of load counts, in nanoseconds. It matches the window of the snapshot's pacing, so that a steady
    // load is seen in every window.
    private const long Memory = 50_000_000;

    // This many batches within that time count as load. Fewer are occasional writes, which a snapshot does not slow.
    private const int Flow = 4;

    private readonly long[] batches = new long[Flow];
    private long next;
    private long busyAt = long.MinValue / 2;

    /// <summary>
    /// Notes that a batch of entries was handed to the log writer at this time. Batches in quick succession mean that
    /// replication is busy. The loop calls it.
    /// </summary>
    public void Written(long at)
    {
        ref long oldest = ref batches[next++ % Flow];
        if (next > Flow && at - oldest < Memory)
        {
            Volatile.Write(ref busyAt, at);
        }
        oldest = at;
    }

    /// <summary>
    /// Notes that entries were waiting for the log writer at this time, which means that replication is busy. The loop
    /// calls it.
    /// </summary>
    public void Queued(long at) => Volatile.Write(ref busyAt, at);

    /// <summary>True if replication was busy within the last 50 ms. Any thread may read it.</summary>
    public bool IsHigh => now() - Volatile.Read(ref busyAt) < Memory;
}
