using Loom.Raft.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// How many connections of clients fit into the process: the limit of its file descriptors, less what the node itself
/// has open, less a reserve. The node's own share is measured, since it grows with the state: a file for each 16 MiB of
/// records.
/// </summary>
internal sealed class ConnectionBudget(long? limit, Func<int> countOpen)
{
    // For what the node opens until it is measured again: files of records, libraries, other members' connections, a
    // backup.
    private const int MaxReserve = 1024;
    private const int ReserveShare = 8;
    private const long MeasureMilliseconds = 10_000;

    private long measureAt = long.MinValue;
    private int own;

    public static ConnectionBudget OfProcess() => new(FileDescriptors.Limit, FileDescriptors.CountOpen);

    /// <summary>How many there may be. One caller at a time.</summary>
    /// <param name="open">Connections that are open now.</param>
    /// <param name="now">Milliseconds of a clock that does not go back.</param>
    public int Places(int open, long now)
    {
        if (limit is not { } most || most > int.MaxValue)
        {
            return int.MaxValue;
        }

        // With few connections nothing is near its limit, and with many a count takes milliseconds.
        if (measureAt == long.MinValue || (now >= measureAt && open > most / 4))
        {
            own = countOpen() - open;
            measureAt = now + MeasureMilliseconds;
        }

        return (int)Math.Max(1, most - own - Math.Min(MaxReserve, most / ReserveShare));
    }
}
