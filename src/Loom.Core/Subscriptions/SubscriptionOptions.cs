using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// Settings of a subscription. It runs as a leader service, whose settings say how soon another process takes over, and
/// how long the pauses between the retries of a batch are.
/// </summary>
public sealed class SubscriptionOptions : LeaderServiceOptions
{
    private static readonly TimeSpan LongestLag = TimeSpan.FromDays(30);

    /// <summary>
    /// How long the subscription may be stopped or behind, and still continue without a new copy. Automatic compaction
    /// keeps its history that long, unless the quota or the memory needs the room. The default is 24 hours, and the
    /// maximum 30 days.
    /// </summary>
    public TimeSpan MaxLag { get; set; } = TimeSpan.FromHours(24);

    /// <summary>
    /// Where failed batches and new copies are logged. The default is the host's, and nowhere without a host.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    internal SubscriptionOptions CheckedCopy()
    {
        Check();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(MaxLag, TimeSpan.Zero, nameof(MaxLag));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxLag, LongestLag, nameof(MaxLag));
        return (SubscriptionOptions)MemberwiseClone();
    }
}
