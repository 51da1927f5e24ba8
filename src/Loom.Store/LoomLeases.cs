using System.Collections.Immutable;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom;

/// <summary>Implements <see cref="ILoomLeases"/> for one caller.</summary>
internal sealed class LoomLeases(CallerAccess access) : ILoomLeases
{
    /// <summary>The <see cref="LeaseTable.UsedShare"/> from which a lease for a time to live lasts 1 % longer.</summary>
    private const double CrowdedShare = 0.5;

    private LoomStateMachine Machine => access.Replica.Machine;

    private LeaseRenewals Renewals => access.Replica.Renewals;

    // As in etcd, a lease lives at least one and a half election timeouts.
    private long MinSeconds => (long)Math.Ceiling(1.5 * access.Replica.Options.ElectionTimeout.TotalSeconds);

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
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        long seconds = Math.Max(MinSeconds, (long)Math.Ceiling(timeToLive.TotalSeconds));
        if (traits == LeaseTraits.EndsWithKeys && Machine.Current.LeaseShare > CrowdedShare)
        {
            // More puts can share a longer lease. A late expiry is better than a refused put.
            seconds = Math.Max(seconds, Math.Min(seconds + (seconds / 100), Lease.MaxSeconds));
        }

        long deadline = await DeadlineOfAsync(seconds, traits, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            long chosen = id != LeaseId.None ? id.Number : LeaseIds.Draw();
            try
            {
                ProposalResult response = await access
                    .ProposeAsync(
                        new LeaseGrantCommand(chosen, seconds, traits) { Deadline = deadline },
                        cancellationToken
                    )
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
            .Replica.FinishLeaseAsync(id.Number, response.Outcome, cancellationToken)
            .ConfigureAwait(false);
    }

    public Task<LeaseRenewal> KeepAliveAsync(LeaseId id, CancellationToken cancellationToken = default) =>
        HeartbeatAsync(id, 0, cancellationToken);

    public Task<LeaseRenewal> HeartbeatAsync(LeaseId id, int silenceMilliseconds, CancellationToken cancellationToken)
    {
        if (!access.Awaited.IsOpen)
        {
            return HeartbeatWhenOpenAsync(id, silenceMilliseconds, cancellationToken);
        }

        access.ThrowIfDisposed();
        if (access.Trusts)
        {
            return Renewals.RenewAsync(null, id.Number, silenceMilliseconds, cancellationToken);
        }

        return access.Auth.State.IsEnabled
            ? RenewAuthorizedAsync(id, silenceMilliseconds, cancellationToken)
            : Renewals.RenewAsync("", id.Number, silenceMilliseconds, cancellationToken);
    }

    /// <summary>
    /// Renews a lease as etcd does, for any caller that knows its id, because Patroni does not log in again for a
    /// renewal. The lease of a deleted user is reported as gone, unless the caller has the right to use it.
    /// </summary>
    public Task<LeaseRenewal> KeepAliveByIdAsync(LeaseId id)
    {
        access.ThrowIfDisposed();

        // A renewal counts as a use of the caller's token, if that is valid.
        AuthState auth = access.Auth.State;
        string caller = access.NameIn(auth) ?? "";
        return !auth.IsEnabled || MayRenewById(id, caller)
            ? Renewals.RenewAsync(caller, id.Number, CancellationToken.None)
            : RenewByIdAfterBarrierAsync(id, caller);
    }

    public async Task<LeaseState> GetAsync(
        LeaseId id,
        bool includeKeys = false,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        _ = Machine.ServingKeys;
        long now = access.Replica.ClusterTime;
        (Lease? found, ImmutableSortedSet<ReadOnlyMemory<byte>> attached, AuthState then, long at) = Machine.ReadLeases(
            (leases, revision) =>
                (
                    leases.TryFind(id.Number, out Lease lease) ? lease : (Lease?)null,
                    leases.KeysOf(id.Number),
                    Machine.ServingKeys.Auth.State,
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
                Remaining = TimeSpan.FromSeconds(
                    LeaseDeadlines.RemainingSeconds(lease, now, access.Replica.LeaseDates.Earliest)
                ),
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
        _ = Machine.ServingKeys;

        // The list is a copy from one moment, so the applier can go on. Rights are then checked lease by lease, against
        // the keys that each has at that time, and the applier's lock is released after each.
        access.RequireUser();
        (AllLeases all, long revision) = Machine.ServeLeases(static (leases, revision) => (leases.All(), revision));
        access.Require(Machine.ServingKeys.Auth.State, (auth, user) =>
            user.IsRoot || MayReadKeys(all, user.RangesIn(auth)) ? 0 : LoomErrorCode.PermissionDenied
        );
        return new LeaseList(new Revision(revision), [.. all.InOrder.Select(static lease => new LeaseId(lease.Id))]);
    }

    private async ValueTask<long> DeadlineOfAsync(long seconds, LeaseTraits traits, CancellationToken cancellationToken)
    {
        StoreReplica replica = access.Replica;
        if (traits != LeaseTraits.Reserved && (replica.LeaseDates.Latest == 0 || Machine.IsAwaited))
        {
            // A replica that has just started knows neither the date nor the feature level.
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        }

        return replica.Level >= FeatureLevel.Second ? LeaseDeadlines.Of(replica.LeaseDates.Latest, seconds, traits) : 0;
    }

    private async Task<LeaseRenewal> HeartbeatWhenOpenAsync(
        LeaseId id,
        int silenceMilliseconds,
        CancellationToken cancellationToken
    )
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        return await HeartbeatAsync(id, silenceMilliseconds, cancellationToken).ConfigureAwait(false);
    }

    private Lease? Find(LeaseId id) =>
        Machine.ReadLeases((leases, _) => leases.TryFind(id.Number, out Lease lease) ? lease : (Lease?)null);

    private LeaseRenewal Gone(LeaseId id) => new(new Revision(Machine.ServingKeys.Revision), id, TimeSpan.Zero);

    /// <summary>Renews a lease for its owner, for root, or for a user who may write all its keys.</summary>
    private async Task<LeaseRenewal> RenewAuthorizedAsync(
        LeaseId id,
        int silenceMilliseconds,
        CancellationToken cancellationToken
    )
    {
        string caller = access.NameIn(access.Auth.State) ?? "";
        if (Find(id) is not { } known || !MayRenew(known, caller))
        {
            // The token, the lease or the permission may be newer than this replica's state.
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
            access.RequireUser();
            if (Find(id) is not { } lease)
            {
                return Gone(id);
            }

            access.Require(
                access.Auth.State,
                (_, user) => MayRenew(lease, user.Name) ? 0 : LoomErrorCode.PermissionDenied,
                (_, _) => new Denial("use", default, id.Number)
            );
        }

        return await Renewals
            .RenewAsync(caller, id.Number, silenceMilliseconds, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Catches up before it reports a lease as gone, because the lease may just have been granted at another member.
    /// That response needs no log entry.
    /// </summary>
    private async Task<LeaseRenewal> RenewByIdAfterBarrierAsync(LeaseId id, string caller)
    {
        await access.BarrierAsync(CancellationToken.None).ConfigureAwait(false);
        return MayRenewById(id, caller)
            ? await Renewals.RenewAsync(caller, id.Number, CancellationToken.None).ConfigureAwait(false)
            : Gone(id);
    }

    private bool MayRenewById(LeaseId id, string caller) =>
        Find(id) is { } lease
        && (lease.Owner is null || access.Auth.State.FindUser(lease.Owner) is not null || MayRenew(lease, caller));

    private bool MayRenew(Lease lease, string caller)
    {
        AuthState auth = access.Auth.State;
        return auth.FindUser(caller) is { } user
            && (
                user.IsRoot
                || lease.Owner == caller
                || ((ILeaseKeys)Machine).MayUse(lease.Id, caller, user.RangesIn(auth))
            );
    }

    /// <summary>
    /// Returns whether the caller may read the keys of all these leases. Listing needs that, because a lease reveals
    /// something about its keys.
    /// </summary>
    private bool MayReadKeys(AllLeases leases, PermissionRanges ranges) =>
        leases.InOrder.All(lease => ((ILeaseKeys)Machine).MayReadKeys(lease.Id, ranges));
}
