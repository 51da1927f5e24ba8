using System.Text.Json;

namespace Loom;

/// <summary>
/// One consistent, replicated key-value store. Records, jobs and locks need only this interface.
/// <c>ILoomReplica</c> adds the reads without waiting and the calls of an operator, and <c>LoomStoreExtensions</c> the short calls.
/// Safe from any thread. Cancelling a call stops the waiting, not the write. Keys and values are not copied on the way
/// in: do not change them while a call is under way.
/// </summary>
/// <remarks>
/// Durability: a write that returned is flushed on a majority of voters and applied here. Visibility: it is seen by
/// every later linearizable read on every replica, and by every read on this one. Errors: <see cref="LoomException"/>;
/// its <see cref="LoomException.Outcome"/> says what is known of the write.
/// While the store closes, calls end with <see cref="LoomErrorCode.Stopped"/>. Once <c>DisposeAsync</c> has returned,
/// new calls throw <see cref="ObjectDisposedException"/>. A view (<see cref="As"/>) is never disposed of:
/// its calls go on to say Stopped.
/// Later versions may add members to this interface.
/// </remarks>
public interface ILoomStore : ILoomKeys, IAsyncDisposable
{
    /// <summary>
    /// Watches a key or range on this replica: what was applied here from <paramref name="from"/> on, or after the call
    /// (0). See the other overload for what is promised.
    /// </summary>
    IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Watches this replica's applied state; any member serves it, standbys too, also while the cluster has no quorum.
    /// <b>Order</b>: events come in the order of their revisions, each once, and a revision whole, in one batch.
    /// <b>Completeness</b>: everything in the range from <see cref="WatchQuery.From"/> through
    /// <see cref="WatchBatch.Revision"/> has been delivered, whatever happened meanwhile to the leader, to this reader
    /// (a slow reader delays no other), or to the replica (which may have taken another one's state).
    /// <b>Resumption</b>:
    /// begin at <see cref="WatchBatch.Revision"/> + 1, on this member or another; it works as long as that is not
    /// compacted.
    /// </summary>
    /// <remarks>
    /// It never ends without a reason: <see cref="LoomException"/> with <see cref="LoomErrorCode.Compacted"/> or
    /// <see cref="LoomErrorCode.NewEpoch"/> (<see cref="WatchCompactedException"/>:
    /// read the keys again and begin after that revision), <see cref="LoomErrorCode.WatchLost"/> (what was delivered
    /// may have been wrong), <see cref="LoomErrorCode.Stopped"/> or
    /// <see cref="LoomErrorCode.MemberFailed"/> (go on at another member); cancelling ends it with
    /// <see cref="OperationCanceledException"/>. A replica that is cut off delivers nothing until it is back: ask
    /// <see cref="WatchQuery.IncludeProgress"/> to tell silence from that.
    /// </remarks>
    /// <exception cref="LoomException">At once: the query can never work, or this member serves none.</exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default);

    /// <summary>
    /// Completes once this replica has applied everything committed before the call, and returns its revision
    /// then: local reads after it are linearizable.
    /// </summary>
    ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default);

    /// <summary>The revision, the epoch and the cluster time, and where this store is. It needs no quorum.</summary>
    /// <remarks>A replica responds at once. A client calls its server, which needs a known user.</remarks>
    ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default);

    /// <summary>Leases: grant, renew, revoke, look. A key that is put with one is deleted when it ends.</summary>
    ILoomLeases Leases { get; }

    /// <summary>Users, roles and tokens.</summary>
    ILoomAuth Auth { get; }

    /// <summary>
    /// The same store as a caller may use it: every call on the view is made, and checked, as this identity.
    /// The status of a replica is not checked: a server that shows it to its callers asks
    /// <see cref="ILoomAuth.RequireUserAsync"/> first.
    /// The view costs next to nothing and owns nothing: disposing of it does nothing.
    /// Make one per request of the caller. A view whose token was good once goes on when the token's time is over, so
    /// that a long wait or watch can end well; it ends with the user, the password or authentication.
    /// </summary>
    ILoomStore As(LoomIdentity identity);

    /// <summary>
    /// The clock of jobs, schedules and renewals. Its date is the cluster's: the median of the members' dates, within about
    /// a second. Until the store has first heard its cluster, it is the date of this machine. Its timers are the system's.
    /// In a store of the package Loom.Testing, the test moves this clock. It can be read before the store is open.
    /// </summary>
    TimeProvider Time { get; }

    /// <summary>
    /// How records and the payloads of jobs become JSON. Null: as <c>LoomSerializer.Json</c> does. It comes from
    /// the store's options, and can be read before the store is open.
    /// </summary>
    JsonSerializerOptions? JsonOptions { get; }
}
