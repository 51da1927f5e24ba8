using Loom.Core.Locks;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>Settings of locks and elections.</summary>
public sealed class LoomLockOptions
{
    /// <summary>
    /// How long a holder that has died or is cut off keeps the lock. The next waiter gets it about a tenth later. A
    /// healthy holder renews three times in this time, so it may hold the lock for as long as it likes. A longer time
    /// rides out longer interruptions, and a shorter one lets others take over sooner. The default is 15 s. It is
    /// rounded up to whole seconds and to 2 s, which is one and a half election timeouts. A holder that cannot renew
    /// for 30 days gives up in any case.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The clock by which the lease is renewed. By default it is the store's (<see cref="ILoomStore.Time"/>). With the
    /// system's clock, time during which the machine was suspended counts too.
    /// </summary>
    public TimeProvider? TimeProvider { get; set; }

    /// <summary>Where the loss of a lock is logged. By default it is not logged.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// How often the lease is renewed in its time to live. More renewals leave more time for a failover to a holder
    /// that must stop before its lease is lost.
    /// </summary>
    internal int RenewalsPerLife { get; set; } = RenewedLease.DefaultRenewalsPerLife;

    /// <summary>A callback for each time that a caller starts to wait for another one in the lock's queue.</summary>
    internal Action? Waiting { get; set; }

    /// <summary>
    /// Whether the lock belongs to one of Loom's own features, so that its name may start with <c>loom/</c>.
    /// </summary>
    internal bool IsLoomsOwn { get; set; }

    internal LoomLockOptions Copy() => (LoomLockOptions)MemberwiseClone();

    internal void Check() =>
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(TimeToLive, TimeSpan.Zero, nameof(TimeToLive));
}
