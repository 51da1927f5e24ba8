using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Maintenance;

/// <summary>
/// Makes a time to live end on time (rule T9). Cluster time runs a tenth slow, and stands still without a leader, which
/// a lock needs. So a lease that may only expire keys also gets a date, at which the leader ends it.
/// </summary>
internal static class LeaseDeadlines
{
    /// <summary>
    /// What is added to a lease that a caller grants. Until its first renewal, it is unknown whether it has a holder.
    /// </summary>
    private const long GraceMilliseconds = 2000;

    /// <summary>Returns the deadline for a new lease, or 0 if it gets none.</summary>
    /// <param name="date">The agreed date in milliseconds since 1970, or 0 if it is unknown.</param>
    /// <param name="seconds">The granted TTL.</param>
    /// <param name="traits">What the lease is for.</param>
    public static long Of(long date, long seconds, LeaseTraits traits)
    {
        if (date == 0 || traits == LeaseTraits.Reserved)
        {
            return 0;
        }

        long end = date + (seconds * 1000);
        return traits == LeaseTraits.None ? end + GraceMilliseconds : end;
    }

    /// <summary>Returns the command that ends these leases, except those that are renewed before it is applied.</summary>
    public static LeaseExpireCommand End(long term, List<Lease> leases)
    {
        Lease[] byId = [.. leases.OrderBy(lease => lease.Id)];
        return new LeaseExpireCommand(term, [.. byId.Select(lease => lease.Id)])
        {
            SilentExpiries = [.. byId.Select(lease => lease.Expiry)],
        };
    }

    /// <summary>Returns the whole seconds that a lease has left, by cluster time or by its deadline.</summary>
    public static long RemainingSeconds(in Lease lease, long clusterTime, long date)
    {
        long remaining = lease.RemainingSeconds(clusterTime);
        if (lease.Deadline == 0 || date == 0)
        {
            return remaining;
        }

        return Math.Clamp((lease.Deadline - date) / 1000, 0, remaining);
    }
}
