using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>
/// The leases for the puts with a time to live in one run of a transaction's function. Getting a lease may be a write
/// of its own, which <c>t.Put</c> cannot wait for. So such a put carries a placeholder, and the commit replaces it with
/// a shared lease just before it is sent. The time to live therefore counts from the commit.
/// </summary>
internal sealed class PendingLeases
{
    private readonly Dictionary<LeaseId, (string Map, TimeSpan TimeToLive)> wanted = [];
    private readonly Dictionary<LeaseId, LeaseId> taken = [];

    /// <summary>
    /// Returns a placeholder for the lease of one put with a time to live, which the commit replaces with a real lease.
    /// It is negative, and Loom grants only positive ids.
    /// </summary>
    /// <param name="map">The name of the record's map, or the empty name for a plain key.</param>
    /// <param name="timeToLive">What the caller has asked for.</param>
    public LeaseId Add(string map, TimeSpan timeToLive)
    {
        SharedLeases.RequirePositive(timeToLive);
        LeaseId placeholder = new(-LeaseIds.Draw());
        wanted.Add(placeholder, (map, timeToLive));
        return placeholder;
    }

    /// <summary>
    /// Gets a lease for each put with a time to live, and returns the same transaction with those leases in place of
    /// their placeholders.
    /// </summary>
    public async ValueTask<Transaction> AttachAsync(
        ILoomStore store,
        Transaction transaction,
        int lostLeases,
        Func<LoomException, TimeSpan?>? pauseAfter,
        CancellationToken ct
    )
    {
        SharedLeases leases = SharedLeases.For(store, lostLeases);
        foreach ((LeaseId placeholder, (string map, TimeSpan timeToLive)) in wanted)
        {
            taken[placeholder] = await Retries
                .RunAsync(
                    () => leases.TakeAsync(store, map, timeToLive, LeaseTraits.None, ct),
                    (error, _) => pauseAfter?.Invoke(error),
                    ct
                )
                .ConfigureAwait(false);
        }

        return transaction.WithPuts(put =>
            taken.TryGetValue(put.Lease, out LeaseId lease) ? put with { Lease = lease } : put
        );
    }

    /// <summary>
    /// Stops sharing the leases that this transaction's puts have got, because one of them was revoked or has ended.
    /// The next attempt of the transaction then gets new ones.
    /// </summary>
    public void Forget(ILoomStore store)
    {
        foreach (LeaseId lease in taken.Values)
        {
            SharedLeases.Forget(store, lease);
        }
    }
}
