using Loom.Platform;

namespace Loom.Core.Runtime;

/// <summary>
/// A time provider with the system's timestamps and timers, but with the date that the members agree on (rule T6).
/// </summary>
/// <param name="find">Returns the agreed date, or null while the store is not open.</param>
internal sealed class StoreTime(Func<AgreedDate?> find) : TimeProvider
{
    public AgreedDate? Date => find();

    /// <summary>
    /// Returns whether a clock shows the cluster's date, and not just that of this machine. A test's clock counts as
    /// agreed, because it is the same everywhere.
    /// </summary>
    public static bool IsAgreed(TimeProvider time) => time is not StoreTime own || own.Date?.Offset is not null;

    public override DateTimeOffset GetUtcNow() => Date?.Read() ?? base.GetUtcNow();
}
