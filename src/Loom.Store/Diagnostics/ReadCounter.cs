namespace Loom.Store.Diagnostics;

/// <summary>How a linearizable read began.</summary>
internal enum ReadPath
{
    /// <summary>By a read lease, at once.</summary>
    Lease,

    /// <summary>By a read lease, after a write under way was applied.</summary>
    LeaseAfterWait,

    /// <summary>By a ReadIndex, also on the leader itself.</summary>
    Leader,
}

/// <summary>
/// Counts the linearizable reads of one member. A read by lease takes microseconds, on many cores at once. So each core
/// counts in a cache line of its own, and only the rare reader of the totals looks at all lines.
/// </summary>
internal sealed class ReadCounter
{
    /// <summary>Not the number of processors: a container that may use two of them may run on any.</summary>
    private const int Stripes = 64;

    /// <summary>128 bytes, because processors fetch lines in pairs.</summary>
    private const int Stride = 16;

    // The first stripe stays empty. It shares a line with the array's length, which each core reads.
    private readonly long[] counts = new long[(Stripes + 1) * Stride];

    /// <summary>The reads that sent no packet.</summary>
    public long Local => Total(ReadPath.Lease) + Total(ReadPath.LeaseAfterWait);

    public void Add(ReadPath path) =>
        Interlocked.Increment(ref counts[Slot(Thread.GetCurrentProcessorId() & (Stripes - 1), path)]);

    /// <summary>Since the store was opened.</summary>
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
