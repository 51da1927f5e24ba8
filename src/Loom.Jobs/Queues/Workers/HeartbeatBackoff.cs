namespace Loom.Jobs;

/// <summary>
/// Decides how long a worker does without heartbeats after it has missed them although it was alive. It then relies on
/// the TTL of its lease alone. Otherwise a job that pauses its process for a moment, as by a long garbage collection,
/// would be cancelled at the same place in each run.
/// </summary>
internal sealed class HeartbeatBackoff
{
    private static readonly TimeSpan Shortest = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    private TimeSpan pause;

    /// <summary>The monotonic time before which the worker sends no heartbeat.</summary>
    public TimeSpan Until { get; private set; }

    /// <summary>Starts a pause, and returns its length. Each is four times the last, until a day has had none.</summary>
    public TimeSpan NoteFalseAlarm(TimeSpan now)
    {
        long ticks = now - Until > Longest ? 0 : 4 * pause.Ticks;
        pause = TimeSpan.FromTicks(Math.Clamp(ticks, Shortest.Ticks, Longest.Ticks));
        Until = now + pause;
        return pause;
    }
}
