using System.Collections.Immutable;
using System.Security.Cryptography;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom.Store;

/// <summary>
/// Leases, as etcd's: a key that is put with a lease is deleted when the lease ends, by revocation or because it was
/// not renewed in time. Safe from any thread. Cancelling a call stops the waiting, not the write.
/// </summary>
/// <remarks>
/// Time: a lease's time is <em>cluster time</em>, which the leader stamps into the log and no clock of a member can
/// move. It runs at most at real speed, and only while a leader with a quorum runs it. So a lease never ends before its
/// time to live has passed since the leader took its last renewal into the log, so never earlier than since that call,
/// whatever member leads, restarts, pauses or sets a clock. It lives longer by the time without a leader, and by up to a
/// second (at most a tenth of its time) for each change of leader. It ends within about half a second of being due.
/// Durability: a grant, renewal or revocation that returned is flushed on a majority of voters and applied here.
/// Errors: <see cref="LoomException"/>; its <see cref="LoomException.Outcome"/> says what is known.
/// </remarks>
public sealed class LoomLeases
{
    private readonly CallerAccess access;
    private readonly LoomStateMachine machine;
    private readonly LeaseRenewals renewals;
    private readonly long leastSeconds;

    internal LoomLeases(CallerAccess access)
    {
        this.access = access;
        machine = access.Replica.Machine;
        renewals = access.Replica.Renewals;

        // A lease lives at least one and a half election timeouts, as etcd's.
        leastSeconds = (long)Math.Ceiling(1.5 * access.Replica.Options.ElectionTimeout.TotalSeconds);
    }

    /// <summary>Grants a lease.</summary>
    /// <param name="timeToLive">
    /// Rounded up to whole seconds, and raised to one and a half election timeouts (2 s by default): a shorter one
    /// could not be renewed in time through a change of leader. At most 9,000,000,000 s.
    /// </param>
    /// <param name="id">Its id; 0, the default: one is chosen, positive and at random.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">LeaseExists: the id is taken. LeaseTooLong. TooManyLeases: 500,000 in all; a
    /// user (<see cref="ILoomStore.As"/>) may have no more than are free. NoSpace, as for a put.</exception>
    public async ValueTask<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        long id = 0,
        CancellationToken cancellationToken = default
    )
    {
        long seconds = Math.Max(leastSeconds, (long)Math.Ceiling(timeToLive.TotalSeconds));
        while (true)
        {
            long chosen = id != 0 ? id : DrawId();
            try
            {
                ProposalResult answer = await access
                    .ProposeAsync(new LeaseGrantCommand(chosen, seconds), cancellationToken)
                    .ConfigureAwait(false);
                return new LeaseGrant(new Revision(answer.Outcome.Revision), chosen, TimeSpan.FromSeconds(seconds));
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseExists && id == 0)
            {
                // One of 2^63 was taken: the next will not be.
            }
        }
    }

    /// <summary>
    /// Ends a lease now and deletes its keys, all at one revision, in key order. Returns the revision then; without
    /// keys none is added.
    /// </summary>
    /// <exception cref="LoomException">LeaseNotFound.</exception>
    public async ValueTask<Revision> RevokeAsync(long id, CancellationToken cancellationToken = default) =>
        new(
            (await access.ProposeAsync(new LeaseRevokeCommand(id), cancellationToken).ConfigureAwait(false))
                .Outcome
                .Revision
        );

    /// <summary>
    /// Renews a lease: it has its whole time to live again from the moment at which the log took the renewal in. One
    /// that is due and has not ended yet is renewed as well. What many callers of this member ask for at a time goes
    /// into the log together. A lease that is not there is an answer, not an error: <see cref="LeaseRenewal.Lives"/> is
    /// false then, and its keys are gone.
    /// </summary>
    /// <remarks>
    /// As in etcd, a caller that knows the id may renew the lease: without a token, with one that has ended, and
    /// whatever its keys. A refusal would end a healthy holder's leadership.
    /// </remarks>
    public ValueTask<LeaseRenewal> KeepAliveAsync(long id, CancellationToken cancellationToken = default)
    {
        access.ThrowIfDisposed();
        if (access.Trusts)
        {
            return new(renewals.RenewAsync(null, id, cancellationToken));
        }

        // To renew is a use of the token, if it is good.
        AuthState auth = access.Auth.State;
        string caller = access.NameIn(auth) ?? "";
        return caller.Length > 0 || !auth.IsEnabled || Exists(id)
            ? new(renewals.RenewAsync(caller, id, cancellationToken))
            : RenewUnknownAsync(id, cancellationToken);
    }

    /// <summary>
    /// A lease as it is, linearizable: what was granted, renewed, revoked or put before the call is in it.
    /// </summary>
    public async ValueTask<LeaseState> TimeToLiveAsync(
        long id,
        bool keys = false,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        _ = machine.Serving;
        long now = access.Replica.ClusterTime;
        (Lease? found, ImmutableSortedSet<ReadOnlyMemory<byte>> attached, AuthState then, long at) = machine.ReadLeases(
            (leases, revision) =>
                (
                    leases.TryFind(id, out Lease lease) ? lease : (Lease?)null,
                    leases.KeysOf(id),
                    machine.Serving.Auth.State,
                    revision
                )
        );
        access.Require(then, (auth, user) =>
            !keys || user.IsRoot || user.RangesIn(auth).MayReadAll(attached) ? 0 : LoomErrorCode.PermissionDenied
        );
        return found is { } lease
            ? new LeaseState
            {
                Revision = new Revision(at),
                Id = id,
                Exists = true,
                Remaining = TimeSpan.FromSeconds(lease.RemainingSeconds(now)),
                Granted = TimeSpan.FromSeconds(lease.GrantedSeconds),
                Keys = keys ? [.. attached] : [],
            }
            : new LeaseState
            {
                Revision = new Revision(at),
                Id = id,
                Exists = false,
            };
    }

    /// <summary>All leases, linearizable, the one due next first.</summary>
    public async ValueTask<LeaseList> ListAsync(CancellationToken cancellationToken = default)
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        _ = machine.Serving;

        // The list is of one moment, and read while the applier goes on. Then the leases are judged one by one, by the
        // keys that each has at that time, and the lock is released after each.
        access.RequireUser();
        (AllLeases all, long revision) = machine.ReadLeases(static (leases, revision) => (leases.All(), revision));
        access.Require(machine.Serving.Auth.State, (auth, user) =>
            user.IsRoot || MayReadKeys(all, user.RangesIn(auth)) ? 0 : LoomErrorCode.PermissionDenied
        );
        return new LeaseList(new Revision(revision), [.. all.InOrder.Select(static lease => lease.Id)]);
    }

    private bool Exists(long id) => machine.ReadLeases((leases, _) => leases.TryFind(id, out Lease _));

    /// <summary>
    /// A caller who is not known names a lease that is not known here. It may have been granted a moment ago elsewhere.
    /// If not, the answer costs the log nothing.
    /// </summary>
    private async ValueTask<LeaseRenewal> RenewUnknownAsync(long id, CancellationToken cancellationToken)
    {
        await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        return Exists(id)
            ? await renewals.RenewAsync("", id, cancellationToken).ConfigureAwait(false)
            : new LeaseRenewal(new Revision(machine.Serving.Revision), id, TimeSpan.Zero);
    }

    /// <summary>A random, positive id: no other caller draws the same one.</summary>
    internal static long DrawId() =>
        Math.Max(1, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue);

    /// <summary>
    /// Leases tell of the keys that are attached to them: who asks must be allowed to read all of those.
    /// </summary>
    private bool MayReadKeys(AllLeases leases, PermissionRanges ranges)
    {
        ILeaseKeys keys = machine;
        foreach (Lease lease in leases.InOrder)
        {
            if (!keys.MayReadKeys(lease.Id, ranges))
            {
                return false;
            }
        }

        return true;
    }
}
