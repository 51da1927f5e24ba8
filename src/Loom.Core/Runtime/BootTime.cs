using Loom.Platform;

namespace Loom.Core.Runtime;

/// <summary>
/// A time provider whose timestamps go on while the machine is suspended, as the cluster's clock does (rule T1). The
/// default timestamps stand still then, so after a resume a holder would still believe in a lease that has ended
/// meanwhile.
/// </summary>
internal sealed class BootTime : TimeProvider
{
    private BootTime() { }

    public static BootTime Instance { get; } = new();

    public override long TimestampFrequency => 1_000_000_000;

    /// <summary>
    /// Returns the clock by which to measure elapsed time in place of <paramref name="asked"/>. The system's clock and
    /// a store's are replaced by this one, and a test's clock is returned as it is.
    /// </summary>
    public static TimeProvider For(TimeProvider asked) =>
        ReferenceEquals(asked, System) || asked is StoreTime ? Instance : asked;

    public override long GetTimestamp() => MonotonicClock.Nanoseconds;
}
