using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Makes the leases that Loom grants for puts with a TTL follow their keys. Such a lease gets its full time with its
/// first key, and ends in the entry that takes its last key away.
/// </summary>
/// <remarks>
/// Otherwise each process that has ever overwritten a key would leave a lease behind. Only a lease without keys ends
/// here, so no key expires early. Ordinary leases, as etcd has them, are never touched.
/// </remarks>
internal static class LeaseKeysRule
{
    /// <summary>Stages the changes of leases that follow from the puts and deletes in the batch.</summary>
    public static void Follow(StagedView state)
    {
        if (state.Leases.EndingWithKeys == 0 || CountMoves(state) is not { } moves)
        {
            return;
        }

        foreach ((long id, int gained) in moves)
        {
            _ = state.Leases.TryFind(id, out Lease lease);
            int before = state.Leases.KeyCountOf(id);
            if (before == 0 && gained > 0)
            {
                state.Batch.SetLease(lease.Used(state.ClusterTime));
            }
            else if (before > 0 && before + gained == 0)
            {
                state.Batch.EndLease(lease);
            }
        }
    }

    /// <summary>
    /// Returns, by lease id, how many keys the current log entry adds to or takes from each lease that ends with its
    /// last key. Returns null if it changes no such lease.
    /// </summary>
    private static SortedDictionary<long, int>? CountMoves(StagedView state)
    {
        SortedDictionary<long, int>? moves = null;
        foreach (ref readonly Change change in state.Batch.Span)
        {
            long from = IfEndsWithKeys(state.Leases.LeaseOf(change.Key.Span), state.Leases);
            long to = IfEndsWithKeys(change.Lease, state.Leases);
            if (from == to || !state.Batch.IsLastOfItsKey(change))
            {
                continue;
            }

            moves ??= [];
            if (from != 0)
            {
                moves[from] = moves.GetValueOrDefault(from) - 1;
            }

            if (to != 0)
            {
                moves[to] = moves.GetValueOrDefault(to) + 1;
            }
        }

        return moves;
    }

    private static long IfEndsWithKeys(long id, LeaseTable leases) =>
        id != 0 && leases.TryFind(id, out Lease lease) && lease.EndsWithKeys ? id : 0;
}
