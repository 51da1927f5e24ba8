using Loom.Raft.Model;

namespace Loom.Raft.Replica;

/// <summary>
/// Measures how long work has waited without any of it completing, for the readiness of a replica (rule N7).
/// </summary>
/// <remarks>
/// Slow is not the same as stuck: with flushes of 3 s everywhere, writes still succeed. So the limit grows to twice
/// what both of the last two waits took. One long wait, such as an outage, does not raise it.
/// </remarks>
/// <param name="minLimit">The limit for work that is usually quick, in ns.</param>
/// <param name="maxLimit">The bound above which no slowness raises the limit, in ns.</param>
internal sealed class ProgressTimer(long minLimit, long maxLimit)
{
    private const long Never = long.MaxValue;

    private long completed;
    private long since = Never;
    private long lastSeenWaiting;
    private long lastWait;
    private long waitBefore;
    private bool isWaiting;

    private long Limit => Math.Clamp(2 * Math.Min(lastWait, waitBefore), minLimit, maxLimit);

    /// <summary>
    /// Updates for how long work has waited without any of it completing. Call it after each step of the replica.
    /// </summary>
    /// <param name="now">The monotonic clock, in ns.</param>
    /// <param name="hasWork">Whether any work waits now.</param>
    /// <param name="completedSoFar">A number that changes whenever some of the work completes.</param>
    public void Tick(long now, bool hasWork, long completedSoFar)
    {
        if (completedSoFar != completed)
        {
            completed = completedSoFar;
            waitBefore = lastWait;
            lastWait = since == Never ? 0 : now - since;
            since = Never;
        }

        // Callers that give up are no progress. But a replica that gets no more calls must become ready again.
        if (!isWaiting && now - lastSeenWaiting > Limit)
        {
            since = Never;
        }

        if (hasWork || isWaiting)
        {
            lastSeenWaiting = now;
        }

        if (hasWork)
        {
            since = Math.Min(since, now);
        }

        isWaiting = hasWork;
    }

    /// <summary>
    /// Returns since when work has waited without progress and when that is overdue, with this cause. Returns null if
    /// nothing waits and nothing has waited too long just before.
    /// </summary>
    public WriteStall? Stall(StallCause cause) =>
        since != Never && (isWaiting || lastSeenWaiting - since >= Limit) ? new(cause, since, since + Limit) : null;
}
