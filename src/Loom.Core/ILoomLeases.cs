using Loom.Core.Model;

namespace Loom;

/// <summary>
/// Leases, as in etcd. Keys that are put with a lease are deleted together when it is revoked, or when it is not
/// renewed in time. So a server can publish a key that disappears when the server dies. If a key only has to expire,
/// put it with a time to live instead. Safe from any thread.
/// </summary>
/// <remarks>
/// <para>A lease that was never renewed ends at most 3 seconds after its time, while the cluster has a leader. It goes
/// by the date on which the members agree.</para>
/// <para>A lease that was renewed has a holder, who may rely on it as on a lock. It never expires early, whichever member
/// leads, restarts, pauses or sets its date. It expires late: a lease of 100 seconds lasts about 110, because Loom allows
/// for a leader whose clock runs up to 10 % fast. Its time stands still while the cluster has no leader, and each change
/// of leader adds up to a second (at most a tenth of the lease's time).</para>
/// <para>Grants, renewals and revocations are as durable as any write, and have the same errors
/// (<see cref="ILoomStore"/>). Later versions may add members to this interface, so do not implement it.</para>
/// </remarks>
public interface ILoomLeases
{
    /// <summary>Creates a lease. It expires unless you call <see cref="KeepAliveAsync"/> again and again.</summary>
    /// <param name="timeToLive">
    /// How long the lease lasts without a renewal. It is rounded up to whole seconds. It is also raised to one and a
    /// half election timeouts (2 s by default), because a shorter lease could not be renewed through a change of
    /// leader.
    /// </param>
    /// <param name="id">The id that the lease should have. By default Loom chooses a random one.</param>
    /// <param name="cancellationToken">Stops the waiting, not the grant.</param>
    /// <exception cref="LoomException">
    /// LeaseExists, if the id is taken. LeaseTooLong, above 9,000,000,000 s. TooManyLeases, at 500,000 leases; a user
    /// (<see cref="ILoomStore.As"/>) may have no more than are free. NoSpace, as for a put.
    /// </exception>
    Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id = default,
        CancellationToken cancellationToken = default
    );

    /// <summary>Creates a lease for Loom's own use: for a time to live, a lock or a worker.</summary>
    internal Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id,
        LeaseTraits traits,
        CancellationToken cancellationToken
    );

    /// <summary>Ends a lease now, and deletes all its keys.</summary>
    /// <remarks>
    /// They go at one revision, unless they exceed the budget of one write, which is about 190,000 short keys. Then
    /// they go in steps, and the call returns after the last.
    /// </remarks>
    /// <returns>The revision of the store afterwards. A lease without keys adds no revision.</returns>
    /// <exception cref="LoomException">LeaseNotFound, if the lease has ended already.</exception>
    Task<Revision> RevokeAsync(LeaseId id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Renews a lease once, so that it has its whole time to live again. Call it about three times in that time.
    /// </summary>
    /// <returns>The outcome. If <see cref="LeaseRenewal.Exists"/> is false, the lease has ended and its keys are
    /// gone.</returns>
    /// <remarks>
    /// Once users are enabled, the caller must be the user who took the lease, root, or a user who may write all its
    /// keys.
    /// </remarks>
    Task<LeaseRenewal> KeepAliveAsync(LeaseId id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Renews a lease, and lets the leader end it before its TTL if no further renewal follows in time (rule T8).
    /// </summary>
    /// <param name="id">The lease.</param>
    /// <param name="silenceMilliseconds">
    /// The silence after which the holder gives the lease up. <see cref="Timeout.Infinite"/> withdraws an earlier
    /// timeout, and 0 leaves it as it is.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not the renewal.</param>
    internal Task<LeaseRenewal> HeartbeatAsync(
        LeaseId id,
        int silenceMilliseconds,
        CancellationToken cancellationToken
    );

    /// <summary>Reads whether a lease exists and how much time it has left. The read is linearizable.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="includeKeys">Whether to list the keys of the lease, too.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    Task<LeaseState> GetAsync(LeaseId id, bool includeKeys = false, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists the ids of all leases, beginning with the one that expires next. The read is linearizable.
    /// </summary>
    Task<LeaseList> ListAsync(CancellationToken cancellationToken = default);
}
