using Loom.Core.Model;

namespace Loom.Store.State;

/// <summary>One lease, without its keys. The record of each key names its lease.</summary>
/// <param name="Id">The id, which the caller has chosen or Loom has drawn. It is never 0.</param>
/// <param name="GrantedSeconds">The TTL in seconds, which every renewal restarts.</param>
/// <param name="Expiry">The cluster time at which the lease is due, in nanoseconds (rule T5).</param>
/// <param name="Owner">The user who was granted the lease. It is null for the embedding process, and for a caller while
/// authentication was disabled.</param>
internal readonly record struct Lease(long Id, long GrantedSeconds, long Expiry, string? Owner = null)
{
    /// <summary>The max TTL in seconds. As in etcd, it is about 285 years.</summary>
    public const long MaxSeconds = 9_000_000_000;

    /// <summary>
    /// How long a lease that ends with its keys waits for the first one. The put follows the grant at once, unless it
    /// fails or its process dies. A put that comes later finds no lease, and takes another.
    /// </summary>
    public const long UnusedSeconds = 60;

    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>
    /// Orders leases by expiry and then by id. So the lease that is due next comes first, and equal tables have equal
    /// bytes.
    /// </summary>
    public static readonly Comparer<Lease> ByExpiry = Comparer<Lease>.Create(
        static (x, y) => x.Expiry != y.Expiry ? x.Expiry.CompareTo(y.Expiry) : x.Id.CompareTo(y.Id)
    );

    public LeaseTraits Traits { get; init; }

    /// <summary>
    /// The agreed date at which the leader ends the lease even if it is not due, in milliseconds since 1970 (rule T9). It
    /// is 0 if the lease has a holder, which needs the margin of cluster time: it is a lock's, or was ever renewed.
    /// </summary>
    public long Deadline { get; init; }

    public bool EndsWithKeys => (Traits & LeaseTraits.EndsWithKeys) != 0;

    /// <summary>
    /// True if the lease was revoked or has expired, and some of its keys are still to be deleted. It is due before all
    /// others, and can be neither renewed nor used.
    /// </summary>
    public bool IsEnding => Expiry == 0;

    public bool IsReserved => (Traits & LeaseTraits.Reserved) != 0;

    /// <summary>
    /// Creates a lease that is granted at a cluster time. If its expiry would overflow, it never ends.
    /// </summary>
    public static Lease From(
        long id,
        long grantedSeconds,
        long clusterTime,
        string? owner = null,
        LeaseTraits traits = LeaseTraits.None
    )
    {
        long seconds =
            (traits & LeaseTraits.EndsWithKeys) != 0 ? Math.Min(grantedSeconds, UnusedSeconds) : grantedSeconds;
        return new Lease(id, grantedSeconds, After(clusterTime, seconds), owner) { Traits = traits };
    }

    /// <summary>Returns the lease in the state <see cref="IsEnding"/>.</summary>
    public Lease Ending() => this with { Expiry = 0, Deadline = 0 };

    /// <summary>Returns the lease with its TTL restarted at this cluster time.</summary>
    public Lease Renewed(long clusterTime) => this with { Expiry = After(clusterTime, GrantedSeconds), Deadline = 0 };

    /// <summary>
    /// Returns a lease that ends with its keys, after it has got its first key. It now lasts for its full TTL, counted
    /// from the grant. If a caller has renewed it before, it gets no more than a renewal now would give.
    /// </summary>
    public Lease Used(long clusterTime) =>
        this with
        {
            Expiry = Math.Min(
                After(Expiry, Math.Max(0, GrantedSeconds - UnusedSeconds)),
                After(clusterTime, GrantedSeconds)
            ),
        };

    /// <summary>
    /// Returns whether the lease's time is over. It still exists, and can be renewed, until an entry ends it.
    /// </summary>
    public bool IsDue(long clusterTime) => Expiry <= clusterTime;

    /// <summary>Returns the time that is left in whole seconds, as etcd counts it, or 0 if the lease is due.</summary>
    public long RemainingSeconds(long clusterTime) => Math.Max(0, Expiry - clusterTime) / NanosecondsPerSecond;

    private static long After(long clusterTime, long seconds)
    {
        long length = seconds * NanosecondsPerSecond;
        return length > long.MaxValue - clusterTime ? long.MaxValue : clusterTime + length;
    }
}
