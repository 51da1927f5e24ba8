using Loom.Store.Model;

namespace Loom.Store.State;

/// <summary>One lease, without its keys: those are in the records of its keys.</summary>
/// <param name="Id">Chosen by the caller that grants it, or drawn for it; never 0.</param>
/// <param name="GrantedSeconds">Its time to live; every renewal gives it again.</param>
/// <param name="Expiry">When it is due, in cluster time (T5), ns.</param>
/// <param name="Owner">The user who took it; null: the embedding process, or a caller while authentication was not
/// enabled.</param>
internal readonly record struct Lease(long Id, long GrantedSeconds, long Expiry, string? Owner = null)
{
    /// <summary>Longest time to live, in seconds, as etcd's: about 285 years.</summary>
    public const long MaxSeconds = 9_000_000_000;

    /// <summary>
    /// How long a lease that ends with its keys waits for the first one. The put follows the grant at once, unless it
    /// fails or its process dies. A put that comes later finds no lease, and takes another.
    /// </summary>
    public const long UnusedSeconds = 60;

    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>The order of a table: the lease due next comes first, and equal tables have equal bytes.</summary>
    public static readonly Comparer<Lease> ByExpiry = Comparer<Lease>.Create(
        static (x, y) => x.Expiry != y.Expiry ? x.Expiry.CompareTo(y.Expiry) : x.Id.CompareTo(y.Id)
    );

    public LeaseTraits Traits { get; init; }

    public bool EndsWithKeys => (Traits & LeaseTraits.EndsWithKeys) != 0;

    public bool IsReserved => (Traits & LeaseTraits.Reserved) != 0;

    /// <summary>A lease that is granted at a time. What is longer than time itself never ends.</summary>
    public static Lease From(
        long id,
        long grantedSeconds,
        long clusterTime,
        string? owner = null,
        LeaseTraits traits = LeaseTraits.None
    )
    {
        long seconds = (traits & LeaseTraits.EndsWithKeys) != 0 ? Math.Min(grantedSeconds, UnusedSeconds) : grantedSeconds;
        return new Lease(id, grantedSeconds, After(clusterTime, seconds), owner) { Traits = traits };
    }

    /// <summary>The same lease with its whole time again.</summary>
    public Lease Renewed(long clusterTime) => this with { Expiry = After(clusterTime, GrantedSeconds) };

    /// <summary>
    /// A lease that ends with its keys has got its first one, so it now lasts for its whole time, counted from the grant.
    /// If a caller has renewed it before, it gets no more than a renewal now would give.
    /// </summary>
    public Lease Used(long clusterTime) =>
        this with
        {
            Expiry = Math.Min(
                After(Expiry, Math.Max(0, GrantedSeconds - UnusedSeconds)),
                After(clusterTime, GrantedSeconds)
            ),
        };

    /// <summary>It may end: its time is over. It ends by an entry, and until then it can be renewed.</summary>
    public bool IsDue(long clusterTime) => Expiry <= clusterTime;

    /// <summary>What is left of it, in whole seconds, as etcd counts them; 0 when it is due.</summary>
    public long RemainingSeconds(long clusterTime) => Math.Max(0, Expiry - clusterTime) / NanosecondsPerSecond;

    private static long After(long clusterTime, long seconds)
    {
        long length = seconds * NanosecondsPerSecond;
        return length > long.MaxValue - clusterTime ? long.MaxValue : clusterTime + length;
    }
}
