namespace Loom.Jobs;

/// <summary>What <see cref="HeartbeatPlan"/> tells a worker to do.</summary>
internal enum HeartbeatOrder
{
    /// <summary>Renew the lease with the silence timeout.</summary>
    Beat,

    /// <summary>Send nothing yet, because the last heartbeat was confirmed and the next one is not due.</summary>
    Wait,

    /// <summary>Renew the lease and withdraw the timeout, because the worker is idle.</summary>
    Withdraw,

    /// <summary>Send no more heartbeats, because the cluster expects none.</summary>
    Rest,

    /// <summary>Give the lease up, because the leader may soon end it.</summary>
    GiveUp,
}

/// <summary>
/// Decides on a worker's heartbeats, from a claim until the worker is idle again (rule T8). It reads no clock, and is
/// not thread-safe.
/// </summary>
/// <param name="timeout">The silence after which the worker gives its lease up.</param>
/// <param name="start">The time of the first heartbeat. The leader cannot count from an earlier one.</param>
internal sealed class HeartbeatPlan(TimeSpan timeout, TimeSpan start)
{
    /// <summary>The time between two heartbeats is lost from the pause that a worker can sit out, so it is short.</summary>
    public const int BeatsPerTimeout = 10;

    /// <summary>
    /// How soon a renewal is repeated if it is not confirmed. An outage may end just before the timeout, and the next
    /// regular heartbeat would then be too late.
    /// </summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromMilliseconds(250);

    private readonly TimeSpan interval = timeout / BeatsPerTimeout;
    private TimeSpan beatDueAt = start;
    private TimeSpan withdrewAt = TimeSpan.MinValue;
    private TimeSpan busyAt = start;
    private TimeSpan lastBeatEndedAt = start;
    private int beatsUnderWay;
    private bool isWithdrawn;

    /// <summary>When the newest confirmed renewal was sent.</summary>
    public TimeSpan TrustedFrom { get; private set; } = start;

    /// <summary>When <see cref="Next"/> must be called again.</summary>
    public TimeSpan NextAt { get; private set; }

    /// <summary>Returns what the worker must do now.</summary>
    /// <param name="now">The monotonic time.</param>
    /// <param name="isBusy">Whether the worker has held a job since the last call.</param>
    public HeartbeatOrder Next(TimeSpan now, bool isBusy)
    {
        if (isWithdrawn && !isBusy)
        {
            return HeartbeatOrder.Rest;
        }

        TimeSpan deadline = TrustedFrom + timeout;
        if (now >= deadline)
        {
            return HeartbeatOrder.GiveUp;
        }

        NextAt = Earlier(now + Earlier(interval, RepeatAfter), deadline);
        if (isBusy)
        {
            busyAt = now;
        }

        // A worker with many short jobs goes on between them, so that it does not start a thread for each.
        if (now - busyAt > timeout / 4)
        {
            withdrewAt = now;
            beatDueAt = now;
            return HeartbeatOrder.Withdraw;
        }

        if (now < beatDueAt)
        {
            NextAt = beatDueAt;
            return HeartbeatOrder.Wait;
        }

        isWithdrawn = false;
        beatsUnderWay++;
        return HeartbeatOrder.Beat;
    }

    /// <summary>
    /// Notes how a renewal has ended. A confirmed one counts from when it was sent, which was before any member had it.
    /// </summary>
    public void NoteResponse(HeartbeatOrder order, TimeSpan sentAt, bool isConfirmed, TimeSpan now)
    {
        if (isConfirmed && sentAt > TrustedFrom)
        {
            TrustedFrom = sentAt;
        }

        if (order == HeartbeatOrder.Beat)
        {
            beatsUnderWay--;
            lastBeatEndedAt = now;
            if (isConfirmed && sentAt > withdrewAt)
            {
                beatDueAt = TrustedFrom + interval;
            }
        }
        else if (isConfirmed && beatsUnderWay == 0 && sentAt > lastBeatEndedAt)
        {
            // A withdrawal that was under way beside a heartbeat does not count, because it may have overtaken it.
            isWithdrawn = true;
        }
    }

    private static TimeSpan Earlier(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
