namespace Loom;

/// <summary>
/// Leases, as etcd's: a key that is put with a lease is deleted when the lease ends, by revocation or because it was
/// not renewed in time. Safe from any thread. Cancelling a call stops the waiting, not the write.
/// </summary>
/// <remarks>
/// Time: a lease's time is <em>cluster time</em>, which the leader stamps into the log and no clock of a member can
/// move. It runs at most at real speed, and only while a leader with a quorum runs it. So a lease never ends before its
/// time to live has passed since the leader took its last renewal into the log, so never earlier than since that call,
/// whatever member leads, restarts, pauses or sets its date. That holds while the leader's clock is at most 10 % fast.
/// For that margin, a lease lives a tenth longer than its time to live. It also lives longer by the time without a leader,
/// and by up to a second (at most a tenth of its time) for each change of leader. It ends within about half a second of being due.
/// Durability: a grant, renewal or revocation that returned is flushed on a majority of voters and applied here.
/// Errors: <see cref="LoomException"/>; its <see cref="LoomException.Outcome"/> says what is known.
/// Later versions may add members to this interface.
/// </remarks>
public interface ILoomLeases
{
    /// <summary>Grants a lease.</summary>
    /// <param name="timeToLive">
    /// Rounded up to whole seconds, and raised to one and a half election timeouts (2 s by default): a shorter one
    /// could not be renewed in time through a change of leader. At most 9,000,000,000 s.
    /// </param>
    /// <param name="id">Its id; 0, the default: one is chosen, positive and at random.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">LeaseExists: the id is taken. LeaseTooLong. TooManyLeases: 500,000 in all; a
    /// user (<see cref="ILoomStore.As"/>) may have no more than are free. NoSpace, as for a put.</exception>
    ValueTask<LeaseGrant> GrantAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default);

    /// <summary>
    /// Ends a lease now and deletes its keys, all at one revision, in key order. Returns the revision then; without
    /// keys none is added.
    /// </summary>
    /// <exception cref="LoomException">LeaseNotFound.</exception>
    ValueTask<Revision> RevokeAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Renews a lease: it has its whole time to live again from the moment at which the log took the renewal in. One
    /// that is due and has not ended yet is renewed as well. What many callers of this member ask for at a time goes
    /// into the log together. A lease that is not there is a response, not an error: <see cref="LeaseRenewal.Exists"/> is
    /// false then, and its keys are gone.
    /// </summary>
    /// <remarks>
    /// As in etcd, a caller that knows the id may renew the lease: without a token, with one that has ended, and
    /// whatever its keys. A refusal would end a healthy holder's leadership.
    /// </remarks>
    ValueTask<LeaseRenewal> KeepAliveAsync(long id, CancellationToken cancellationToken = default);

    /// <summary>
    /// A lease as it is, linearizable: what was granted, renewed, revoked or put before the call is in it.
    /// </summary>
    ValueTask<LeaseState> GetAsync(long id, bool keys = false, CancellationToken cancellationToken = default);

    /// <summary>All leases, linearizable, the one due next first.</summary>
    ValueTask<LeaseList> ListAsync(CancellationToken cancellationToken = default);
}
