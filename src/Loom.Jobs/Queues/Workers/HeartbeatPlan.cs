namespace Loom.Jobs;

/// <summary>What <see cref="HeartbeatPlan"/> tells a worker to do.</summary>
internal enum HeartbeatOrder
{
    /// <summary>Renew the lease with the silence timeout.</summary>
    Beat,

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
    // The time between two heartbeats is lost from the outage that a worker can sit out, so it is short.
    private const int BeatsPerTimeout = 10;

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

        TimeSpan nextBeat = now + (timeout / BeatsPerTimeout);
        NextAt = nextBeat < deadline ? nextBeat : deadline;
        if (isBusy)
        {
            busyAt = now;
        }

        // A worker with many short jobs goes on between them, so that it does not start a thread for each.
        if (now - busyAt > timeout / 4)
        {
            return HeartbeatOrder.Withdraw;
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
        }
        else if (isConfirmed && beatsUnderWay == 0 && sentAt > lastBeatEndedAt)
        {
            // A withdrawal that was under way beside a heartbeat does not count, because it may have overtaken it.
            isWithdrawn = true;
        }
    }
}
