using System.Buffers;
using System.ComponentModel;
using Loom.Raft;

namespace Loom.Store;

/// <summary>
/// A replica of one consistent, replicated key-value store. Every member of the cluster, standbys too, takes writes and
/// serves reads in every mode.
/// Safe from any thread. Cancelling a call stops the waiting, not the write. Keys and values are not copied on the way
/// in: do not change them while a call is under way.
/// </summary>
/// <remarks>
/// Durability: a write that returned is flushed on a majority of voters and applied here. Visibility: it is seen by
/// every later linearizable read on every replica, and by every read on this one. Errors: <see cref="LoomException"/>;
/// its <see cref="LoomException.Outcome"/> says what is known of the write.
/// While the store closes, calls end with <see cref="LoomErrorCode.Stopped"/>. Once <c>DisposeAsync</c> has returned,
/// new calls throw <see cref="ObjectDisposedException"/>, and <see cref="Status"/> can still be read. A view
/// (<see cref="As"/>) is never disposed of: its calls go on to say Stopped.
/// </remarks>
public interface ILoomStore : IAsyncDisposable
{
    /// <summary>
    /// Puts a value; returns its revision. With a lease the key is deleted when it ends (<see cref="Leases"/>); 0, the
    /// default: none. One that does not exist is refused (LeaseNotFound).
    /// </summary>
    ValueTask<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        long lease = 0,
        CancellationToken cancellationToken = default
    );

    /// <summary>Put with every option; the answer may hold the previous pair.</summary>
    ValueTask<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key or range; the answer says how many and, if asked, which.</summary>
    ValueTask<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key or range.</summary>
    ValueTask<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default);

    /// <summary>
    /// Runs a transaction. A read-only one takes no log entry and reads with the given consistency (default
    /// Linearizable).
    /// </summary>
    ValueTask<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Builds and runs a transaction: <c>t => t.When(Version(key) == 3).Put(key, v2).Otherwise().Get(key)</c>.
    /// </summary>
    /// <remarks>The function runs once, and only its conditions protect what it reads. <c>CommitAsync</c> protects all reads.</remarks>
    /// <exception cref="InvalidOperationException">The function reads the store, and writes without any condition.</exception>
    ValueTask<TransactionResult> TransactAsync(
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    );

    /// <summary>Makes an async function an error of the compiler. Use <c>CommitAsync</c> for it.</summary>
    [Obsolete(TransactionBuilder.NotAsync, error: true), EditorBrowsable(EditorBrowsableState.Never)]
    ValueTask<TransactionResult> TransactAsync(
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException(TransactionBuilder.NotAsync);

    /// <summary>Reads this replica, now. Synchronous; a cold record costs a disk read.</summary>
    KeyValue? Get(ReadOnlyMemory<byte> key);

    /// <summary>Reads as <see cref="Get"/> does, and copies the value into the caller's buffer.</summary>
    /// <remarks>
    /// It allocates nothing if the record is in memory, and key and value together have at most 16,000 bytes. The store of
    /// a user (<see cref="As"/>) allocates as <see cref="Get"/> does.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value is appended here. Nothing is written if the key is missing or the read fails.</param>
    /// <param name="modRevision">The revision that wrote the value; 0 if the key is missing.</param>
    /// <returns>Whether the key exists.</returns>
    bool TryGet(ReadOnlyMemory<byte> key, IBufferWriter<byte> value, out Revision modRevision);

    /// <summary>Reads with the given consistency.</summary>
    ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );

    /// <summary>Range over this replica's applied state, now.</summary>
    RangeResult Range(RangeQuery query);

    /// <summary>Range with the given consistency.</summary>
    ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Discards history up to a revision, as etcd's Compact. With <paramref name="physical"/> it waits until this
    /// replica's index has let go of it, so that its memory is free. In this version neither gives disk space back:
    /// records and log only grow until checkpoints exist. Returns the current revision.
    /// </summary>
    ValueTask<Revision> CompactAsync(
        Revision revision,
        bool physical = false,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// etcd's HashKV over the history at a revision (0 = current), bit-identical to etcd's for the same history. It
    /// reads every record of this replica: one is computed at a time, others wait. Cancelling stops it, waiting or
    /// under way.
    /// </summary>
    ValueTask<HashResult> HashAsync(Revision revision = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Hands leadership to another voter (E6): the one with this id, or by default the one that holds most of the log. Only
    /// on the leader. Completes when another member leads; fails when it did not come to that within
    /// <see cref="LoomOptions.RequestTimeout"/>. Cancelling stops the waiting, not the hand-over.
    /// </summary>
    ValueTask TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);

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
    /// <see cref="LoomErrorCode.Failed"/> (go on at another member); cancelling ends it with
    /// <see cref="OperationCanceledException"/>. A replica that is cut off delivers nothing until it is back: ask
    /// <see cref="WatchQuery.Progress"/> to tell silence from that.
    /// </remarks>
    /// <exception cref="LoomException">At once: the query can never work, or this member serves none.</exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default);

    /// <summary>
    /// A stream for many watches with one reader. It costs a watch less than
    /// <see cref="WatchAsync(WatchQuery, CancellationToken)"/> does; the promises are the same.
    /// </summary>
    LoomWatchStream OpenWatches();

    /// <summary>
    /// Completes once this replica has applied everything committed before the call (R1), and returns its revision
    /// then: local reads after it are linearizable.
    /// </summary>
    ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Raises an alarm of a member, as an operator does: it stays until <see cref="DisarmAlarmAsync"/>, whatever
    /// becomes of its cause. One that is active already stays as it is.
    /// The active ones are in <see cref="LoomStatus.Alarms"/>. Admitted whatever alarm is active.
    /// </summary>
    ValueTask<AlarmResult> RaiseAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    );

    /// <summary>Disarms an alarm. If its cause is still there, the member raises it again.</summary>
    ValueTask<AlarmResult> DisarmAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Begins a backup of this replica: everything that it has applied, at one revision, while it goes on. With
    /// <see cref="ReadBarrierAsync"/> before it, everything that was acknowledged until then is in it; without a quorum
    /// a member still gives what it has. Two at a time (Overloaded). Copy the stream to its end, and verify what was
    /// kept: <c>LoomBackup</c>.
    /// </summary>
    ValueTask<LoomBackupStream> OpenBackupAsync(CancellationToken cancellationToken = default);

    /// <summary>Leases: grant, renew, revoke, look. A key that is put with one is deleted when it ends.</summary>
    LoomLeases Leases { get; }

    /// <summary>The members of the cluster, and how they change.</summary>
    LoomCluster Cluster { get; }

    /// <summary>Users, roles and tokens.</summary>
    LoomAuth Auth { get; }

    /// <summary>
    /// The same store as a caller may use it: every call on the view is made, and judged, as this identity.
    /// <see cref="Status"/> is not judged: a server that shows it to its callers asks
    /// <see cref="LoomAuth.RequireUserAsync"/> first.
    /// The view costs next to nothing and owns nothing: disposing of it does nothing.
    /// Make one per request of the caller. A view whose token was good once goes on when the token's time is over, so
    /// that a long wait or watch can end well; it ends with the user, the password or authentication.
    /// </summary>
    ILoomStore As(LoomIdentity identity);

    /// <summary>
    /// The clock by which holders of this store's leases renew them. It is <see cref="TimeProvider.System"/>, except in a
    /// store of the package Loom.Testing, whose clock the test moves. It can be read before the store is open.
    /// </summary>
    TimeProvider Time { get; }

    /// <summary>A consistent picture of this replica.</summary>
    LoomStatus Status { get; }
}
