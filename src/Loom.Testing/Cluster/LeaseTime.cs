namespace Loom.Testing.Cluster;

/// <summary>
/// The cluster time that the state machines see (T5). It follows the test's clock while there is a leader.
/// Consensus counts another time, so an election or a timeout ends no lease. Used under the cluster's lock.
/// </summary>
internal sealed class LeaseTime
{
    // From which index on each stamp holds. It grows no faster than the log.
    private readonly List<long> indexes = [0];
    private readonly List<long> stamps = [0];
    private long stampedUpTo;
    private long now;

    /// <summary>Nanoseconds. Any thread may read it.</summary>
    public long Now => Volatile.Read(ref now);

    public void Pass(long nanoseconds) => Volatile.Write(ref now, now + nanoseconds);

    /// <summary>
    /// The time at which the first member applied a committed entry. Every member gets the same response, also in a replay
    /// (T4).
    /// </summary>
    public long StampOf(long index)
    {
        if (index > stampedUpTo)
        {
            stampedUpTo = index;
            if (stamps[^1] != now)
            {
                indexes.Add(index);
                stamps.Add(now);
            }
        }

        int found = indexes.BinarySearch(index);
        return stamps[found >= 0 ? found : ~found - 1];
    }
}
