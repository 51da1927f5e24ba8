using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>
/// Provides the leases for puts with a time to live. Puts that expire at about the same time share one lease, because a
/// lease for each put would double the writes, and a cluster holds only 500,000.
/// </summary>
/// <remarks>
/// Each user has separate leases, because a user may use a lease only with rights to all of its keys. The store ends
/// such a lease with its last key (<see cref="LeaseTraits.EndsWithKeys"/>), which any process may overwrite or delete.
/// So a lease that is known here may be gone. The put is then refused as a whole, and takes another lease.
/// </remarks>
internal sealed class SharedLeases
{
    /// <summary>
    /// The maximum number of puts that share a lease. Its keys are deleted in one step, for which all other writes
    /// wait.
    /// </summary>
    public const int MaxPuts = 1000;

    /// <summary>
    /// The maximum number of leases that are offered for sharing. Beyond it the oldest is no longer shared, but it
    /// still ends on time.
    /// </summary>
    private const int MaxKnown = 1024;

    /// <summary>The maximum number of leases that one write tries, if each turns out to be gone.</summary>
    public const int MaxTries = 3;

    private static readonly PerUser<SharedLeases> OfUsers = new(static () => new SharedLeases());

    private readonly Lock gate = new();
    private readonly List<Shared> known = [];

    /// <summary>
    /// Refuses a time to live that is over. That includes <see cref="Timeout.InfiniteTimeSpan"/>, which is -1 ms, and so
    /// is also what <c>expiry - now</c> returns one millisecond too late.
    /// </summary>
    public static void RequirePositive(TimeSpan timeToLive)
    {
        if (timeToLive <= TimeSpan.Zero)
        {
            throw new ArgumentOutOfRangeException(
                nameof(timeToLive),
                timeToLive,
                "A time to live must be positive. Nothing was applied. If the value has expired, delete its key. If it should never expire, pass TimeSpan.MaxValue."
            );
        }
    }

    /// <summary>Runs a write with a lease that ends no earlier than the time to live from now.</summary>
    /// <remarks>
    /// Only writes to the same <paramref name="map"/> share a lease, because a user may have rights to that map alone.
    /// The empty name stands for plain keys.
    /// </remarks>
    public static async Task<T> WriteAsync<T>(
        ILoomStore store,
        string map,
        TimeSpan timeToLive,
        Func<LeaseId, Task<T>> write,
        CancellationToken ct
    )
    {
        if (timeToLive == TimeSpan.MaxValue)
        {
            return await write(LeaseId.None).ConfigureAwait(false);
        }

        RequirePositive(timeToLive);
        for (int tries = 1; ; tries++)
        {
            LeaseId id = await For(store, tries - 1)
                .TakeAsync(store, map, timeToLive, LeaseTraits.None, ct)
                .ConfigureAwait(false);
            try
            {
                return await write(id).ConfigureAwait(false);
            }
            catch (LoomException error) when (error.Code == LoomErrorCode.LeaseNotFound && tries < MaxTries)
            {
                Forget(store, id);
            }
        }
    }

    /// <summary>
    /// Returns the set of shared leases from which one try of a put with a time to live chooses. The last try shares no
    /// lease with other writes, because their keys could come and go before it arrives, and so end that lease too.
    /// </summary>
    /// <param name="store">The store of the write.</param>
    /// <param name="lostLeases">How many earlier tries of this write have found their lease gone.</param>
    public static SharedLeases For(ILoomStore store, int lostLeases) =>
        lostLeases < MaxTries - 1 ? OfUsers.Of(store) : new SharedLeases();

    /// <summary>
    /// Returns the lease for one put with a time to live, and grants a new one if no shared lease ends at the right
    /// time. With <paramref name="traits"/>, a job worker may get a lease even when the cluster has no room for
    /// ordinary ones.
    /// </summary>
    public async ValueTask<LeaseId> TakeAsync(
        ILoomStore store,
        string map,
        TimeSpan timeToLive,
        LeaseTraits traits,
        CancellationToken ct
    )
    {
        ct.ThrowIfCancellationRequested();
        await store.WaitUntilOpenAsync(ct).ConfigureAwait(false);
        long clusterTime = store.ClusterTime;
        Shared lease = Take(store, map, timeToLive.TotalSeconds, traits, clusterTime);
        return await lease.Id.Value.WaitAsync(ct).ConfigureAwait(false);
    }

    /// <summary>Grants a lease that ends with its keys. Returns its TTL, or null if a lease with this id exists.</summary>
    public static async Task<TimeSpan?> TryGrantAsync(
        ILoomStore store,
        LeaseId id,
        TimeSpan time,
        LeaseTraits traits,
        CancellationToken ct
    )
    {
        try
        {
            LeaseGrant grant = await store
                .Leases.GrantAsync(time, id, traits | LeaseTraits.EndsWithKeys, ct)
                .ConfigureAwait(false);
            return grant.TimeToLive;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.LeaseExists)
        {
            return null;
        }
    }

    /// <summary>
    /// Stops sharing a lease that a write has found gone. It has ended with its last key, by a revocation, or while the
    /// write waited.
    /// </summary>
    public static void Forget(ILoomStore store, LeaseId id)
    {
        SharedLeases leases = OfUsers.Of(store);
        lock (leases.gate)
        {
            leases.known.RemoveAll(one => one.Granted == id);
        }
    }

    /// <summary>
    /// Returns a known lease that ends at about the right time, or creates one. The slack is a second, so that a value
    /// expires on time. For the retention of jobs, it is 1 % of the time if that is more. A new lease lasts one slack
    /// longer than asked, and a known one may last two. So a new lease ends about one slack away from all others of its
    /// map, whatever times the callers ask for. A cluster that is short of leases grants more time, which adds to the slack.
    /// </summary>
    private Shared Take(ILoomStore store, string map, double seconds, LeaseTraits traits, long clusterTime)
    {
        double slack = traits == LeaseTraits.Reserved ? Math.Max(1, seconds / 100) : 1;
        TimeSpan now = BootTime.For(store.Time).GetElapsedTime(0);
        lock (gate)
        {
            Shared? lease = known.FindLast(one =>
                one.Map == map
                && one.Left(now, clusterTime) is var left
                && left >= seconds
                && left <= seconds + (2 * slack) + (2 * one.ExtraSeconds)
            );
            if (lease is null)
            {
                known.RemoveAll(one => one.Left(now, clusterTime) <= 0);
                if (known.Count == MaxKnown)
                {
                    known.RemoveAt(0);
                }

                lease = new Shared(Math.Ceiling(seconds + slack), now, own => GrantAsync(store, own, traits))
                {
                    Map = map,
                };
                known.Add(lease);
            }

            if (++lease.Puts == MaxPuts)
            {
                known.Remove(lease);
            }

            return lease;
        }
    }

    /// <summary>
    /// Grants a shared lease. No caller's token cancels the grant, because other callers wait for it too. The store's
    /// timeout bounds it.
    /// </summary>
    private async Task<LeaseId> GrantAsync(ILoomStore store, Shared lease, LeaseTraits traits)
    {
        try
        {
            // The store refuses what is too long, with its own message.
            TimeSpan time = TimeSpan.FromSeconds(Math.Min(lease.Seconds, TimeSpan.MaxValue.TotalSeconds / 2));
            LeaseId id;
            TimeSpan? granted;
            do
            {
                id = LeaseIds.Draw(store.Time.GetUtcNow(), time);
                granted = await TryGrantAsync(store, id, time, traits, CancellationToken.None).ConfigureAwait(false);
            } while (granted is null);

            long clusterTime = store.ClusterTime;
            lock (gate)
            {
                lease.Granted = id;
                lease.GrantedAt = clusterTime;
                lease.ExtraSeconds = Math.Max(0, granted.Value.TotalSeconds - lease.Seconds);
            }

            return id;
        }
        catch (Exception exception)
        {
            Forget(lease);
            if (exception is LoomException { Outcome: WriteOutcome.Unknown } unknown)
            {
                throw TypedErrors.NotSent("the lease for the time to live", unknown);
            }

            throw;
        }
    }

    private void Forget(Shared lease)
    {
        lock (gate)
        {
            known.Remove(lease);
        }
    }

    private sealed class Shared
    {
        private readonly TimeSpan askedAt;

        public Shared(double seconds, TimeSpan askedAt, Func<Shared, Task<LeaseId>> grant)
        {
            this.askedAt = askedAt;
            Seconds = seconds;
            Id = new Lazy<Task<LeaseId>>(() => grant(this));
        }

        public required string Map { get; init; }

        public double Seconds { get; }

        /// <summary>How much longer than <see cref="Seconds"/> the store has made the lease.</summary>
        public double ExtraSeconds { get; set; }

        /// <summary>The grant of the lease. It is lazy, so that the grant does not start under the lock.</summary>
        public Lazy<Task<LeaseId>> Id { get; }

        public int Puts { get; set; }

        /// <summary>The id of the lease, or <see cref="LeaseId.None"/> while the grant is under way.</summary>
        public LeaseId Granted { get; set; }

        /// <summary>The cluster time of the grant in nanoseconds, or null while the grant is under way.</summary>
        public long? GrantedAt { get; set; }

        /// <summary>
        /// Returns how many seconds the lease has left at least. Cluster time runs at most at real speed, so counting
        /// by the store's clock is on the safe side. But that clock misses a pause of the whole virtual machine, which
        /// cluster time shows. So the larger of the two elapsed times counts.
        /// </summary>
        public double Left(TimeSpan now, long clusterTime) =>
            Seconds
            + ExtraSeconds
            - Math.Max((now - askedAt).TotalSeconds, (clusterTime - (GrantedAt ?? clusterTime)) / 1e9);
    }
}
