namespace Loom.Raft.Snapshots;

/// <summary>
/// Limits the rate at which a member sends snapshots, for all transfers together, so that they do not slow down writes
/// (rule S4).
/// </summary>
/// <remarks>
/// <para>It is a token bucket whose rate adapts in windows of 50 ms. A window in which there were writes sets the rate
/// to a fifth of the limit, because a transfer takes processor and disk from the writes long before any queue grows. A
/// window without writes adds a 64th of the limit.</para>
/// <para>So a transfer slows down at once, and regains its full rate in about three seconds. If it recovered sooner, it
/// would speed up in every short pause of a lasting load. It never stops entirely, because a member without a state is
/// a risk too.</para>
/// </remarks>
/// <param name="bytesPerSecond">The highest rate.</param>
/// <param name="isBusy">Returns whether replication has work now. It is called once for each chunk.</param>
internal sealed class SnapshotPace(long bytesPerSecond, Func<bool> isBusy)
{
    private const long Second = 1_000_000_000;
    private const long Window = 50_000_000;
    private const int BusyShare = 5;
    private const int Step = 64;

    // The credit that a pause may build up, in nanoseconds of sending. More would allow the bursts that the limit is
    // meant to prevent.
    private const long Burst = 10_000_000;

    private readonly object gate = new();
    private readonly long limit = bytesPerSecond;
    private long paidUntil = long.MinValue / 2;
    private long windowEnd = long.MinValue / 2;
    private bool wasBusy;

    /// <summary>The current rate, in bytes per second.</summary>
    public long Rate { get; private set; } = bytesPerSecond;

    /// <summary>
    /// Records that these bytes were sent, and returns how many nanoseconds to wait before sending more.
    /// </summary>
    public long Spend(long now, long bytes)
    {
        bool busy = isBusy();
        lock (gate)
        {
            wasBusy |= busy;
            if (now >= windowEnd)
            {
                Adapt(now);
            }
            paidUntil = Math.Max(paidUntil, now - Burst) + (long)((double)bytes * Second / Rate);
            return Math.Max(0, paidUntil - now);
        }
    }

    private void Adapt(long now)
    {
        Rate = wasBusy ? limit / BusyShare : Math.Min(limit, Rate + limit / Step);
        wasBusy = false;
        windowEnd = now + Window;
    }
}
