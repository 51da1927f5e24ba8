using Google.Protobuf;
using Loom.Core.Model;
using Loom.Etcd.Translation;

namespace Loom.Etcd.Services;

/// <summary>
/// The code that etcd's lock and election services share. Both put a claim, which is a key, into the queue of the
/// library's locks, and wait until it is the first.
/// </summary>
/// <remarks>The claim is held under the client's lease, or under one of sixty seconds that is granted for the call. As
/// in etcd, the server does not renew that lease. A call that ends for any reason before its turn removes its claim,
/// unless another call shares it (<see cref="SharedClaims"/>).</remarks>
internal static class ClaimCalls
{
    /// <summary>
    /// The TTL of the lease that the server grants for a lock or election request that names no lease. It is the same
    /// as in etcd.
    /// </summary>
    private static readonly TimeSpan OwnTime = TimeSpan.FromSeconds(60);

    public static async Task<long> LeaseAsync(ILoomReplica store, long lease) =>
        lease != 0
            ? lease
            : (await store.Leases.GrantAsync(OwnTime, LeaseId.None, LeaseTraits.Reserved, CancellationToken.None))
                .Id
                .Number;

    /// <summary>
    /// Adds a claim to the queue of a lock or an election, and waits until it is the first. For an election,
    /// <paramref name="value"/> replaces the value of an earlier claim with the same lease. For a lock it is null.
    /// </summary>
    /// <returns>The claim, and the revision at which it became the first.</returns>
    public static async Task<(LockEntry LockEntry, Revision First)> WinAsync(
        ILoomReplica store,
        SharedClaims shared,
        ReadOnlyMemory<byte> name,
        long lease,
        ReadOnlyMemory<byte>? value,
        CancellationToken ending
    )
    {
        LockQueue line = new(store, name);
        long id = await LeaseAsync(store, lease);
        ByteString key = UnsafeByteOperations.UnsafeWrap(line.KeyOf(id));
        LockEntry? claim = null;
        bool won = false;
        shared.Join(key);
        try
        {
            // No cancellation token: if the write's outcome were unknown, the call could not take the claim back. The
            // store bounds the wait.
            claim = await line.EnterAsync(id, value ?? default, CancellationToken.None);
            if (claim.Entered)
            {
                shared.Entered(key);
            }

            if (
                !claim.Entered
                && value is { } said
                && !claim.Value.Span.SequenceEqual(said.Span)
                && !(await line.SetValueAsync(claim, said, CancellationToken.None)).Holds
            )
            {
                throw ClaimError.NotLeader();
            }

            // An earlier claim may have a large value, for which this call was not charged. The wait does not need it.
            claim = claim with { Value = default };
            Revision first = await line.WaitAsync(claim, ending);
            won = true;
            return (claim, first);
        }
        finally
        {
            if (shared.Leave(key, won) || (!won && lease == 0))
            {
                await GiveUpAsync(store, line, claim, ownLease: lease == 0 ? id : 0);
            }
        }
    }

    private static async Task GiveUpAsync(ILoomReplica store, LockQueue line, LockEntry? claim, long ownLease)
    {
        try
        {
            if (ownLease != 0)
            {
                await store.Leases.RevokeAsync(new LeaseId(ownLease), CancellationToken.None);
            }
            else if (claim is not null)
            {
                await line.LeaveAsync(claim, CancellationToken.None);
            }
        }
        catch (LoomException error)
        {
            // The claim has ended already, or will expire with its lease. The caller gets the error that ended the
            // call.
            store.DroppedErrors.Note(error, "give up a claim on a lock");
        }
    }
}
