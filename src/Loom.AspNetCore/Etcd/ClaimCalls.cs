using Google.Protobuf;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Store.Model;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// What v3lock and v3election have in common: a place in the line of the library's locks. It is held under the client's
/// lease, or under one of sixty seconds that is granted for the call. As in etcd, the server does not renew that lease.
/// A call that ends before its turn came takes its key back, however it ends, unless another call shares it
/// (<see cref="SharedClaims"/>).
/// </summary>
internal static class ClaimCalls
{
    /// <summary>etcd's time of a session whose client brought no lease.</summary>
    private static readonly TimeSpan OwnTime = TimeSpan.FromSeconds(60);

    public static async Task<long> LeaseAsync(ILoomReplica store, long lease) =>
        lease != 0 ? lease : (await store.Leases.GrantAsync(OwnTime, LeaseId.None, LeaseTraits.Reserved, CancellationToken.None)).Id.Number;

    /// <summary>
    /// Waits for the first place. A campaigner's <paramref name="value"/> replaces what its lease's claim said before;
    /// null: a lock, which says nothing.
    /// </summary>
    /// <returns>The claim, and the revision at which it came first.</returns>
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
        catch (LoomException)
        {
            // It has ended already, or it goes with its lease. The caller gets what ended the call.
        }
    }
}
