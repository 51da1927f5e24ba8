namespace Loom;

/// <summary>Settings of a leader service.</summary>
public class LeaderServiceOptions
{
    /// <summary>
    /// How long a leader that has died or is cut off stays the leader. Another process takes over about a tenth later.
    /// The default is 15 s. A leader that shuts down gracefully hands over at once.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = new LoomLockOptions().TimeToLive;

    /// <summary>
    /// The datacenter where the work should be done, or null, the default, for any. A leader elsewhere resigns as soon
    /// as a candidate from that datacenter is in the queue. While there is no such candidate, the other processes do
    /// the work.
    /// </summary>
    public string? PreferredDatacenter { get; set; }

    /// <summary>
    /// How long this process waits before it stands for election again, after its service has ended or failed. The
    /// delay doubles while the service keeps failing. The default is 1 s.
    /// </summary>
    public TimeSpan RestartDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum to which <see cref="RestartDelay"/> doubles. After this process has been the leader for longer than
    /// this, the delay starts over. The default is 1 min.
    /// </summary>
    public TimeSpan MaxRestartDelay { get; set; } = TimeSpan.FromMinutes(1);

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(TimeToLive, TimeSpan.Zero, nameof(TimeToLive));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(RestartDelay, TimeSpan.Zero, nameof(RestartDelay));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRestartDelay, RestartDelay, nameof(MaxRestartDelay));
    }
}
