using System.Collections.Immutable;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom;

/// <summary>Implements <see cref="ILoomLeases"/> for one caller.</summary>
internal sealed class LoomLeases(CallerAccess access) : ILoomLeases
{
    private readonly LoomStateMachine machine = access.Replica.Machine;
    private readonly LeaseRenewals renewals = access.Replica.Renewals;

    // As in etcd, a lease lives at least one and a half election timeouts.
    private readonly long minSeconds = (long)Math.Ceiling(1.5 * access.Replica.Options.ElectionTimeout.TotalSeconds);

    public Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id = default,
        CancellationToken cancellationToken = default
    ) => GrantAsync(timeToLive, id, LeaseTraits.None, cancellationToken);

    public async Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id,
        LeaseTraits traits,
        CancellationToken cancellationToken
    )
    {
        long seconds = Math.Max(minSeconds, (long)Math.Ceiling(timeToLive.TotalSeconds));
        while (true)
        {
            long chosen = id != LeaseId.None ? id.Number : LeaseIds.Draw();
            try
            {
                ProposalResult response = await access
                    .ProposeAsync(new LeaseGrantCommand(chosen, seconds, traits), cancellationToken)
                    .ConfigureAwait(false);
                return new LeaseGrant(
                    new Revision(response.Outcome.Revision),
                    new LeaseId(chosen),
                    TimeSpan.FromSeconds(seconds)
                );
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseExists && id == LeaseId.None)
            {
                // The random id was taken. With 2^63 ids, the next one will be free.
            }
        }
    }

    public async Task<Revision> RevokeAsync(LeaseId id, CancellationToken cancellationToken = default)
    {
        ProposalResult response = await access
            .ProposeAsync(new LeaseRevokeCommand(id.Number), cancellationToken)
            .ConfigureAwait(false);
        return await access
            .Replica.FinishLeaseAsync(id.Number, response.Outcome.Revision, cancellationToken)
            .ConfigureAwait(false);
    }

    public Task<LeaseRenewal> KeepAliveAsync(LeaseId id, CancellationToken cancellationToken = default)
    {
        access.ThrowIfDisposed();
        if (access.Trusts)
        {
            return renewals.RenewAsync(null, id.Number, cancellationToken);
        }

        // A renewal counts as a use of the caller's token, if that is valid.
        AuthState auth = access.Auth.State;
        string caller = access.NameIn(auth) ?? "";
        return caller.Length > 0 || !auth.IsEnabled || Exists(id.Number)
            ? renewals.RenewAsync(caller, id.Number, cancellationToken)
            : RenewUnknownAsync(id, cancellationToken);
    }

    public async Task<LeaseState> GetAsync(
        LeaseId id,
        bool includeKeys = false,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        _ = machine.ServingKeys;
        long now = access.Replica.ClusterTime;
        (Lease? found, ImmutableSortedSet<ReadOnlyMemory<byte>> attached, AuthState then, long at) = machine.ReadLeases(
            (leases, revision) =>
                (
                    leases.TryFind(id.Number, out Lease lease) ? lease : (Lease?)null,
                    leases.KeysOf(id.Number),
                    machine.ServingKeys.Auth.State,
                    revision
                )
        );
        access.Require(then, (auth, user) =>
            !includeKeys || user.IsRoot || user.RangesIn(auth).MayReadAll(attached) ? 0 : LoomErrorCode.PermissionDenied
        );
        return found is { } lease
            ? new LeaseState
            {
                Revision = new Revision(at),
                Id = id,
                Exists = true,
                Remaining = TimeSpan.FromSeconds(lease.RemainingSeconds(now)),
                TimeToLive = TimeSpan.FromSeconds(lease.GrantedSeconds),
                Keys = includeKeys ? [.. attached] : [],
            }
            : new LeaseState
            {
                Revision = new Revision(at),
                Id = id,
                Exists = false,
            };
    }

    public async Task<LeaseList> ListAsync(CancellationToken cancellationToken = default)
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        _ = machine.ServingKeys;

        // The list is a copy from one moment, so the applier can go on. Rights are then checked lease by lease, against
        // the keys that each has at that time, and the applier's lock is released after each.
        access.RequireUser();
        (AllLeases all, long revision) = machine.ReadLeases(static (leases, revision) => (leases.All(), revision));
        access.Require(machine.ServingKeys.Auth.State, (auth, user) =>
            user.IsRoot || MayReadKeys(all, user.RangesIn(auth)) ? 0 : LoomErrorCode.PermissionDenied
        );
        return new LeaseList(new Revision(revision), [.. all.InOrder.Select(static lease => new LeaseId(lease.Id))]);
    }

    private bool Exists(long id) => machine.ReadLeases((leases, _) => leases.TryFind(id, out Lease _));

    /// <summary>
    /// Handles an unidentified caller who names a lease that this replica does not know. The lease may just have been
    /// granted elsewhere, so catch up first. If it still does not exist, the response needs no log entry.
    /// </summary>
    private async Task<LeaseRenewal> RenewUnknownAsync(LeaseId id, CancellationToken cancellationToken)
    {
        await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        return Exists(id.Number)
            ? await renewals.RenewAsync("", id.Number, cancellationToken).ConfigureAwait(false)
            : new LeaseRenewal(new Revision(machine.ServingKeys.Revision), id, TimeSpan.Zero);
    }

    /// <summary>
    /// Returns whether the caller may read the keys of all these leases. Listing needs that, because a lease reveals
    /// something about its keys.
    /// </summary>
    private bool MayReadKeys(AllLeases leases, PermissionRanges ranges) =>
        leases.InOrder.All(lease => ((ILeaseKeys)machine).MayReadKeys(lease.Id, ranges));
}
