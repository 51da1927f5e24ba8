namespace Loom.Testing.Cluster;

/// <summary>
/// The cluster time that the state machines see, and by which leases expire (rule T5). It follows the test's clock
/// while there is a leader. Consensus counts its own time, so an election or a timeout expires no lease. Use it only
/// under the cluster's lock.
/// </summary>
internal sealed class LeaseTime
{
    // Each stamp holds for the entries from the log index at the same position on. The lists grow no faster than the
    // log.
    private readonly List<long> indexes = [0];
    private readonly List<long> stamps = [0];
    private long stampedUpTo;
    private long now;

    /// <summary>The current cluster time, in nanoseconds. Any thread may read it.</summary>
    public long Now => Volatile.Read(ref now);

    public void Pass(long nanoseconds) => Volatile.Write(ref now, now + nanoseconds);

    /// <summary>
    /// Returns the cluster time of a committed entry, which is the time at which the first member applied it. Every
    /// member gets the same answer, also when it replays its log, so that all compute the same state (rule T4).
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
