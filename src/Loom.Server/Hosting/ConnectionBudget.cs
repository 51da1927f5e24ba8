using Loom.Raft.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// Computes how many client connections fit into the process: its limit of file descriptors, minus those that the node
/// itself has open, minus a reserve. The node's own share is measured, because it grows with the state by one file for
/// each 16 MiB of records. There are never more than <paramref name="inMemory"/>, the number that fits into memory.
/// </summary>
internal sealed class ConnectionBudget(long? limit, Func<int> countOpen, int inMemory = int.MaxValue)
{
    /// <summary>How many bytes the server reads from a socket ahead of the code that parses them.</summary>
    public const int ReadBufferBytes = 64 << 10;

    // The reserve is for what the node opens before the next measurement: files of records, libraries, connections of
    // other members, or a backup.
    private const int MaxReserve = 1024;
    private const int ReserveShare = 8;
    private const long MeasureMilliseconds = 10_000;

    private long measureAt = long.MinValue;
    private int own;

    public static ConnectionBudget OfProcess() =>
        new(
            FileDescriptors.Limit,
            FileDescriptors.CountOpen,
            (int)Math.Min(int.MaxValue, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (2 * ReadBufferBytes))
        );

    /// <summary>Returns the max number of client connections. It is not thread-safe.</summary>
    /// <param name="open">The number of client connections that are open now.</param>
    /// <param name="now">The time in milliseconds, on a monotonic clock.</param>
    public int Places(int open, long now)
    {
        if (limit is not { } most || most > int.MaxValue)
        {
            return inMemory;
        }

        // Measure rarely. With few connections no limit is near, and with many, counting the descriptors takes
        // milliseconds.
        if (measureAt == long.MinValue || (now >= measureAt && open > most / 4))
        {
            own = countOpen() - open;
            measureAt = now + MeasureMilliseconds;
        }

        return (int)Math.Clamp(most - own - Math.Min(MaxReserve, most / ReserveShare), 1, inMemory);
    }
}
