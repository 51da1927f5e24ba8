namespace Loom.Store.Diagnostics;

/// <summary>The way in which a linearizable read made sure that it saw the newest data.</summary>
internal enum ReadPath
{
    /// <summary>A read lease allowed the read at once.</summary>
    Lease,

    /// <summary>A read lease allowed the read, after a write that was under way had been applied.</summary>
    LeaseAfterWait,

    /// <summary>The read asked the leader for a read index. That also applies on the leader itself.</summary>
    Leader,
}

/// <summary>
/// Counts the linearizable reads of one member. A read by lease takes microseconds and runs on many cores at once, so a
/// shared counter would slow it down. Each core therefore counts in its own cache line, and only the rare reader of the
/// totals looks at all lines.
/// </summary>
internal sealed class ReadCounter
{
    /// <summary>
    /// The number of sets of counters. It is not the number of processors, because a container that may use two of them
    /// can still run on any.
    /// </summary>
    private const int Stripes = 64;

    /// <summary>
    /// The distance between the counters of two processor cores, in array elements. That is 128 bytes, because
    /// processors fetch cache lines in pairs.
    /// </summary>
    private const int Stride = 16;

    // The first stripe stays empty. It shares a line with the array's length, which each core reads.
    private readonly long[] counts = new long[(Stripes + 1) * Stride];

    /// <summary>The number of reads that a read lease has served, without the network.</summary>
    public long Local => Total(ReadPath.Lease) + Total(ReadPath.LeaseAfterWait);

    public void Add(ReadPath path) =>
        Interlocked.Increment(ref counts[Slot(Thread.GetCurrentProcessorId() & (Stripes - 1), path)]);

    /// <summary>Returns the number of reads that have taken this path since the store was opened.</summary>
    public long Total(ReadPath path)
    {
        long total = 0;
        for (int stripe = 0; stripe < Stripes; stripe++)
        {
            total += Volatile.Read(ref counts[Slot(stripe, path)]);
        }

        return total;
    }

    private static int Slot(int stripe, ReadPath path) => ((stripe + 1) * Stride) + (int)path;
}
