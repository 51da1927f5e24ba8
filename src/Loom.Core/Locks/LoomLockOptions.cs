using Loom.Store.Locks;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>Settings of locks and elections.</summary>
public sealed class LoomLockOptions
{
    /// <summary>
    /// How long a holder that has died or is cut off keeps the lock. The next waiter gets it about a tenth later. A healthy
    /// holder renews three times in this time, so it may hold the lock for as long as it likes. A longer time rides out
    /// longer interruptions, and a shorter one lets others take over sooner. The default is 15 s. It is rounded up to whole
    /// seconds and to 2 s, which is one and a half election timeouts. A holder that cannot renew for 30 days gives up in any case.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The clock of renewals. Default null: the store's (<see cref="ILoomStore.Time"/>). The system's clock is counted
    /// so that a suspended machine knows how long it slept.
    /// </summary>
    public TimeProvider? TimeProvider { get; set; }

    /// <summary>Where a lost hold is logged. Default null: nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>More renewals leave more time for a failover, to a holder that must stop before its lease is lost.</summary>
    internal int RenewalsPerLife { get; set; } = RenewedLease.DefaultRenewalsPerLife;

    /// <summary>Is called when a claim begins to wait for another one.</summary>
    internal Action? Waiting { get; set; }

    /// <summary>The lock belongs to one of Loom's own features, so its name may begin with <c>loom/</c>.</summary>
    internal bool IsLoomsOwn { get; set; }

    internal LoomLockOptions Copy() => (LoomLockOptions)MemberwiseClone();

    internal void Check() =>
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(TimeToLive, TimeSpan.Zero, nameof(TimeToLive));
}
