using Loom.Store.Apply;
using Loom.Store.Commands;

namespace Loom.Store.Maintenance;

/// <summary>
/// The failure detector for holders of leases: it decides which of them have been silent for so long that they have
/// given their lease up (rule T8). It reads no clock, and is not thread-safe.
/// </summary>
/// <param name="heartbeats">The last renewals that this member has applied.</param>
/// <param name="flushedAt">Returns when this member has flushed a renewal's entry, or null if that is unknown.</param>
internal sealed class SilentLeases(LeaseHeartbeats heartbeats, Func<LastHeartbeat, TimeSpan?> flushedAt)
{
    /// <summary>The leader waits a tenth longer than the holder, because its clock may be that much faster.</summary>
    private const double Margin = 1.1;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>A check that is this late shows that the member was paused, and could hear no holder.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(400);

    private long? listensInTerm;
    private TimeSpan listensSince;

    /// <summary>When <see cref="Check"/> must be called again.</summary>
    public TimeSpan NextCheck { get; private set; }

    /// <summary>Returns the command that ends the leases of silent holders, or null if there are none.</summary>
    /// <param name="now">The monotonic time.</param>
    /// <param name="ledTerm">The term in which this member leads, or null if it does not lead.</param>
    public LeaseExpireCommand? Check(TimeSpan now, long? ledTerm)
    {
        if (ledTerm != listensInTerm || now - NextCheck > Pause)
        {
            listensInTerm = ledTerm;
            listensSince = now;
        }

        NextCheck = now + Interval;
        if (ledTerm is not { } term)
        {
            return null;
        }

        SortedList<long, long> silent = [];
        foreach (LastHeartbeat last in heartbeats.FindAll(one => one.Term < term || DueAt(one) < NextCheck))
        {
            TimeSpan due = DueAt(last);
            if (due <= now && silent.Count < CommandLimits.MaxLeases)
            {
                silent.Add(last.Lease, last.Expiry);
            }
            else if (due < NextCheck)
            {
                NextCheck = due < now ? now : due;
            }
        }

        return silent.Count == 0 ? null : new(term, [.. silent.Keys]) { SilentExpiries = [.. silent.Values] };
    }

    private TimeSpan DueAt(LastHeartbeat last)
    {
        // The last entries of a dead leader are applied only after the election. They were sent before this member
        // flushed them, so the election need not add to the wait.
        TimeSpan heardAt = last.Term < listensInTerm ? flushedAt(last) ?? last.AppliedAt : last.AppliedAt;
        TimeSpan timeout = TimeSpan.FromMilliseconds(last.SilenceMilliseconds * Margin);

        // If the time ran out while no leader listened, the silence says nothing about the holder. It gets the time to
        // reconnect, and to move its key to a new lease (rule J4).
        return heardAt + timeout > listensSince ? heardAt + timeout : listensSince + (2 * timeout);
    }
}
