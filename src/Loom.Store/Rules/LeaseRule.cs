using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>Decides the commands that grant, renew, revoke and expire leases.</summary>
/// <remarks>
/// The only clock is the cluster time in the entry (rule T5). So every replica ends a lease at the same entry, and no
/// leader can end one early, whatever it believes the time to be. A lease ends only by an entry. Until then it can be
/// renewed and used, even if it is due. The exceptions are a lease whose holder has asked for a silence timeout
/// (rule T8), and a lease with a deadline (rule T9).
/// </remarks>
internal static class LeaseRule
{
    public static Decision Grant(LeaseGrantCommand grant, StagedView state, bool wantsResult)
    {
        string? owner = grant.Caller is { IsAnonymous: false } caller ? caller.User : null;
        LeaseTraits traits = state.Leases.HasRoom(owner, grant.Traits)
            ? grant.Traits
            : grant.Traits & ~LeaseTraits.Reserved;
        LoomErrorCode refusal =
            state.Leases.TryFind(grant.Id, out _) ? LoomErrorCode.LeaseExists
            : !state.Leases.HasRoom(owner, traits) ? LoomErrorCode.TooManyLeases
            : 0;
        if (refusal != 0)
        {
            return Decision.Refuse(refusal, state.Revision);
        }

        Lease lease = Lease.From(grant.Id, grant.Seconds, state.ClusterTime, owner, traits);
        state.Batch.SetLease(lease with { Deadline = grant.Deadline });
        return new Decision(new Outcome(0, 0, state.Revision, 0), wantsResult ? new Revision(state.Revision) : null);
    }

    /// <summary>
    /// Ends a lease, and deletes its keys (<see cref="LeaseEnds"/>). A lease without keys makes no revision.
    /// <see cref="Outcome.Extra"/> is 1 if the lease has ended, and 0 if keys are left for later steps.
    /// </summary>
    public static Decision Revoke(long id, StagedView state, bool wantsResult)
    {
        if (!state.Leases.TryFind(id, out Lease lease))
        {
            return Decision.Refuse(LoomErrorCode.LeaseNotFound, state.Revision);
        }

        LeaseEnds.Stage([lease], state);
        int ended = state.Batch.Leases[0].Ends ? 1 : 0;
        return new Decision(
            new Outcome(0, 0, state.Revision, ended),
            wantsResult ? new Revision(state.Revision) : null
        );
    }

    /// <summary>
    /// Restarts the TTL of each named lease that exists, even if it is due. <see cref="RenewResult"/> says what became
    /// of each.
    /// </summary>
    public static Decision Renew(LeaseRenewCommand command, StagedView state, bool wantsResult)
    {
        IReadOnlyList<long> ids = command.Ids;
        long renewed = 0;
        long[]? seconds = wantsResult ? new long[ids.Count] : null;
        for (int i = 0; i < ids.Count; i++)
        {
            if (state.Leases.TryFindUsable(ids[i], out Lease lease))
            {
                renewed++;
                state.Batch.SetLease(lease.Renewed(state.ClusterTime));
                seconds?[i] = lease.GrantedSeconds;
            }
        }

        return new Decision(
            new Outcome(0, 0, state.Revision, renewed),
            seconds is null ? null : new RenewResult(new Revision(state.Revision), seconds)
        );
    }

    /// <summary>
    /// Ends those of the named leases that are due now or still silent, in the order of their ids. The others were
    /// renewed meanwhile, or are gone. It ends none if the entry was appended in another term than its proposer's.
    /// </summary>
    public static Decision Expire(LeaseExpireCommand expire, StagedView state, bool wantsResult)
    {
        List<Lease> due = [];
        IReadOnlyList<long> ids = IsOfTerm(expire, state) ? expire.Ids : [];
        for (int i = 0; i < ids.Count; i++)
        {
            if (
                state.Leases.TryFind(ids[i], out Lease lease)
                && (MayEnd(lease, state) || IsStillSilent(expire, i, lease))
            )
            {
                due.Add(lease);
            }
        }

        int ended = LeaseEnds.Stage(due, state);
        return new Decision(
            new Outcome(0, 0, state.Revision, ended),
            wantsResult ? new Revision(state.Revision) : null
        );
    }

    private static bool IsOfTerm(LeaseExpireCommand expire, StagedView state) => expire.Term == state.Term;

    private static bool IsStillSilent(LeaseExpireCommand expire, int place, in Lease lease) =>
        expire.SilentExpiries.Count > 0 && expire.SilentExpiries[place] == lease.Expiry;

    private static bool MayEnd(in Lease lease, StagedView state) => lease.IsDue(state.ClusterTime);
}

/// <summary>The result of a command that renews leases.</summary>
/// <param name="Revision">The current revision. Renewals add none.</param>
/// <param name="Seconds">The new TTL of each named lease, in seconds. It is 0 if the lease does not exist.</param>
internal sealed record RenewResult(Revision Revision, long[] Seconds);
