using Loom.Platform;

namespace Loom.Store.Model;

/// <summary>The system's stamps and timers, with the date that the members agree on (T6).</summary>
/// <param name="find">Gives null while the store is not open.</param>
internal sealed class StoreTime(Func<AgreedDate?> find) : TimeProvider
{
    public AgreedDate? Date => find();

    /// <summary>False: the date is only that of this machine. A test's clock is the same everywhere.</summary>
    public static bool IsAgreed(TimeProvider time) => time is not StoreTime own || own.Date?.Offset is not null;

    public override DateTimeOffset GetUtcNow() => Date?.Read() ?? base.GetUtcNow();
}
