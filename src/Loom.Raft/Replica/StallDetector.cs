namespace Loom.Raft.Replica;

/// <summary>
/// Notices that something has work to do and makes no progress. It watches the log's flushes (rule E8), or the applier
/// (rule N3).
/// </summary>
/// <param name="limit">The time without progress that counts as a stall, in ns.</param>
internal sealed class StallDetector(long limit)
{
    private long reached = -1;
    private long since = long.MaxValue;

    /// <summary>The time at which the present wait becomes a stall, or long.MaxValue while no work waits.</summary>
    public long Deadline => since == long.MaxValue ? long.MaxValue : since + limit;

    /// <summary>
    /// Restarts the timer that detects a stall if there was progress, and stops it if all work is done.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="wanted">The position that the work must reach, such as an index.</param>
    /// <param name="done">The position that it has reached.</param>
    public void Tick(long now, long wanted, long done)
    {
        if (done >= wanted)
        {
            since = long.MaxValue;
        }
        else if (done != reached || since == long.MaxValue)
        {
            since = now;
        }

        reached = done;
    }

    public bool IsOverdue(long now) => now >= Deadline;
}
