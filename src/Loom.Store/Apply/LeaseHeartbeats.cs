using Loom.Store.Commands;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// Remembers the last renewal of each lease whose holder has asked for a silence timeout (rule T8). It is thread-safe.
/// </summary>
/// <remarks>
/// Every member keeps this table by its own clock, so a new leader knows how long a holder was silent before the
/// election. It is no part of the replicated state: a lease that is missing here just ends by its TTL.
/// </remarks>
internal sealed class LeaseHeartbeats(TimeProvider time)
{
    /// <summary>The leader reads the whole table ten times a second. Further leases end only by their TTL.</summary>
    private const int MaxLeases = 10_000;

    private readonly Lock gate = new();
    private readonly Dictionary<long, LastHeartbeat> leases = [];

    public bool IsEmpty
    {
        get
        {
            lock (gate)
            {
                return leases.Count == 0;
            }
        }
    }

    /// <summary>Notes what an entry has done to leases. A renewal that was refused is not among its changes.</summary>
    /// <param name="renewal">The entry's command, or null if it is no renewal.</param>
    /// <param name="changes">The changed leases. Those of a renewal are in the order of its ids.</param>
    /// <param name="index">The entry's index.</param>
    /// <param name="term">The entry's term.</param>
    public void Note(LeaseRenewCommand? renewal, ReadOnlySpan<LeaseChange> changes, long index, long term)
    {
        lock (gate)
        {
            int place = 0;
            foreach (ref readonly LeaseChange change in changes)
            {
                Lease lease = change.Lease;
                bool isKnown = leases.Remove(lease.Id, out LastHeartbeat last);
                if (renewal is null)
                {
                    continue;
                }

                while (renewal.Ids[place] != lease.Id)
                {
                    place++;
                }

                long asked = renewal.SilenceMilliseconds.Count > 0 ? renewal.SilenceMilliseconds[place] : 0;
                long silence = asked == 0 && isKnown ? last.SilenceMilliseconds : asked;
                if (silence is > 0 and <= int.MaxValue && leases.Count < MaxLeases)
                {
                    leases[lease.Id] = new(lease.Id, lease.Expiry, silence, time.GetElapsedTime(0), index, term);
                }
            }
        }
    }

    /// <summary>Returns the heartbeats that match a condition, which must be quick.</summary>
    public List<LastHeartbeat> FindAll(Func<LastHeartbeat, bool> condition)
    {
        lock (gate)
        {
            return [.. leases.Values.Where(condition)];
        }
    }

    public void Clear()
    {
        lock (gate)
        {
            leases.Clear();
        }
    }
}

/// <summary>The last renewal of a lease that has a silence timeout.</summary>
/// <param name="Lease">The id of the lease.</param>
/// <param name="Expiry">The expiry that this renewal has given the lease.</param>
/// <param name="SilenceMilliseconds">The silence after which the holder gives the lease up.</param>
/// <param name="AppliedAt">When this member has applied the renewal, by its monotonic clock.</param>
/// <param name="Index">The index of the renewal's entry.</param>
/// <param name="Term">The term of the renewal's entry.</param>
internal readonly record struct LastHeartbeat(
    long Lease,
    long Expiry,
    long SilenceMilliseconds,
    TimeSpan AppliedAt,
    long Index,
    long Term
);
