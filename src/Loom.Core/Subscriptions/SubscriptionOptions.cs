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
    /// Whether to deliver a record although it has members that this process's class lacks. Set it if the target needs
    /// only some members, or if the subscription must go on after a rollback. By default the subscription waits at such
    /// a record for a process that reads it whole, unless those members have their defaults. If a later release passes such a member on to the target, raise the
    /// subscription's version in it, so that the rows which were delivered without the member get it too.
    /// </summary>
    public bool IgnoresUnknownProperties { get; set; }

    /// <summary>
    /// Whether one of the records that swap values of a unique index is delivered as a delete and a later put, in one
    /// batch. Set it if the target checks the same constraint after each row. The default is false, because a delete
    /// may do more in a target, as with <c>ON DELETE CASCADE</c>.
    /// </summary>
    public bool SplitsSwaps { get; set; }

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
