using System.Diagnostics.Metrics;
using System.Text.Json;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom;

/// <summary>
/// A consistent, replicated key-value store: a replica in this process (<c>LoomStore</c>), or a connection to one
/// (<c>LoomClient</c>). Inject this interface. Records, transactions, locks and jobs all work on it, and it is safe
/// from any thread.
/// </summary>
/// <remarks>
/// <para><b>Durability.</b> When a write has returned, a majority of the voters have flushed it to disk. Every later
/// read of this store sees it, and so does every later linearizable read in any other process.</para>
/// <para><b>Order.</b> Writes that run at the same time are applied in any order, also if they have the same key. Await
/// a write before you start one that must come after it.</para>
/// <para><b>Errors.</b> A call that fails throws <see cref="LoomException"/>, whose <see cref="LoomException.Outcome"/>
/// says whether a write may have been applied. Cancelling a call stops the waiting, not the write. While the store
/// closes, calls fail with <see cref="LoomErrorCode.Stopped"/>, and afterwards with
/// <see cref="ObjectDisposedException"/>.</para>
/// <para><b>Memory.</b> Keys and values that you pass as bytes are not copied, so do not change them during the
/// call.</para>
/// <para><b>Only Loom implements this interface.</b> A wrapper or a mock could not keep the promises of transactions,
/// so the interface has internal members. For tests, the package Loom.Testing has a real store in memory. To observe
/// calls, listen to Loom's traces and metrics.</para>
/// </remarks>
public interface ILoomStore : ILoomKeys, IAsyncDisposable
{
    /// <summary>
    /// Grants, renews and revokes leases. A key that is put with a lease is deleted when that lease ends.
    /// </summary>
    ILoomLeases Leases { get; }

    /// <summary>Manages users, roles and tokens.</summary>
    ILoomAuth Auth { get; }

    /// <summary>
    /// The clock that all servers of the cluster agree on. Its date is the median of the members' dates, within about a
    /// second. Until the store has first heard from its cluster, it is the date of this machine. In a store of the
    /// package Loom.Testing, the test moves this clock. It can be read before the store is open.
    /// </summary>
    TimeProvider Time { get; }

    /// <summary>
    /// The options with which values become JSON, or null if the store uses the defaults of
    /// <c>LoomSerializer.Json</c>. They come from the store's options, and can be read before the store is open.
    /// </summary>
    JsonSerializerOptions? JsonOptions { get; }

    /// <summary>
    /// An object that is the same for a store and all its views (<see cref="As"/>). It is the key under which this
    /// process keeps state for the store, such as its queue of commits.
    /// </summary>
    internal object Shared { get; }

    /// <summary>
    /// Signals that the store has ended for good, because its cluster was restored or has gone back to older disks.
    /// </summary>
    internal StoreHistory History { get; }

    /// <summary>
    /// The cluster time in nanoseconds. A client returns 0, because it would need a round trip to know it.
    /// </summary>
    internal long ClusterTime { get; }

    /// <summary>Whether this store came from <see cref="As"/>, and so calls as another identity.</summary>
    internal bool IsView { get; }

    /// <summary>
    /// The meter for the metrics of code that runs on this store, or null if the store measures nothing.
    /// </summary>
    internal Meter? Meter { get; }

    /// <summary>Takes the errors that code on this store does not pass on. It works on a closed store too.</summary>
    internal DroppedErrors DroppedErrors { get; }

    /// <summary>Takes the queries that have read far more records than they have used. It works on a closed store too.</summary>
    internal SlowQueries SlowQueries { get; }

    /// <summary>False until a host has opened the replica of this store.</summary>
    internal bool IsOpen => true;

    /// <summary>
    /// Waits until a host has opened the replica, for as long as this caller may. Each call of the store does that
    /// itself. Call it before a synchronous read, which would block the thread, before a timeout starts, and before
    /// work that is shared with callers who may wait for another time.
    /// </summary>
    internal ValueTask WaitUntilOpenAsync(CancellationToken cancellationToken) => ValueTask.CompletedTask;

    /// <summary>Streams the changes of a range of keys, with their values as bytes.</summary>
    /// <param name="range">The keys to watch, for example <c>KeyRange.Prefix("config/")</c>.</param>
    /// <param name="from">The first revision to deliver. By default the watch begins with the next change.</param>
    /// <param name="cancellationToken">Ends the watch with <see cref="OperationCanceledException"/>.</param>
    /// <inheritdoc cref="WatchAsync(WatchQuery, CancellationToken)"/>
    IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Streams the changes that a query selects, each once and in the order of their revisions. All changes of one
    /// transaction come in the same batch. Every member serves watches, also while the cluster has no quorum.
    /// </summary>
    /// <remarks>
    /// <para>A watch misses nothing: when a batch arrives, all changes through <see cref="WatchBatch.Revision"/> have
    /// been delivered, even if the leader has changed or your code reads slowly. To continue after an error, on any
    /// member, begin at the next revision. That works until that revision is compacted. Do not store a revision to
    /// continue after a restart: use a <c>LoomSubscription</c>, which holds history back and notices lost
    /// writes.</para>
    /// <para>A watch ends only with an exception. After <see cref="WatchCompactedException"/> (the history is
    /// compacted), read the keys again and watch from there. After
    /// <see cref="LoomErrorCode.WatchLost"/>, what was delivered may have been wrong. After
    /// <see cref="LoomErrorCode.Stopped"/> or <see cref="LoomErrorCode.MemberFailed"/>, resume on another
    /// member. After <see cref="LoomErrorCode.NewEpoch"/>, the cluster was restored and this store has ended.</para>
    /// <para>A replica that has no data yet, such as a new observer, starts the watch when it has some. A replica that is
    /// cut off delivers nothing until it is back. Set <see cref="WatchQuery.IncludeProgress"/>
    /// to tell that from a quiet range.</para>
    /// </remarks>
    /// <exception cref="LoomException">Thrown at once if the query can never work, or this member serves no
    /// watches.</exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default);

    /// <summary>
    /// Waits until this store has every write that was acknowledged before the call, in any process. Local reads that
    /// follow see all those writes.
    /// </summary>
    /// <returns>The revision that the store has reached.</returns>
    ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the revision that the store had at a time, so that you can read the past without knowing a revision. The
    /// result has no write that was made after that time. It may lack those of the second before, and for a time more
    /// than an hour ago those of that minute.
    /// </summary>
    /// <param name="time">By the clock <see cref="Time"/>. A time in the future gives the newest revision.</param>
    /// <param name="cancellationToken">Cancels the wait for a quorum.</param>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.Compacted"/>, if the history does not reach back so
    /// far. The message says where it begins.</exception>
    /// <example>
    /// <code>
    /// Revision then = await store.RevisionAtAsync(store.Time.GetUtcNow().AddHours(-1));
    /// RangeResult old = await store.RangeAsync(new RangeQuery(KeyRange.Prefix("config/")) { Revision = then });
    /// </code>
    /// </example>
    ValueTask<Revision> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns when a revision was made, for example the <see cref="KeyValue.ModRevision"/> of a key. The time may be
    /// late by a second, and for a revision more than an hour old by a minute.
    /// </summary>
    /// <returns>The time, or null if the revision is compacted, does not exist yet, or has no known time.</returns>
    ValueTask<DateTimeOffset?> TimeOfAsync(Revision revision, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the store's revision, its datacenter, and whether it reaches a quorum. The call needs no quorum.
    /// </summary>
    /// <remarks>A replica responds at once. A client calls its server, which needs a known user.</remarks>
    ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns a view of this store whose calls are made, and authorized, as another identity.</summary>
    /// <remarks>
    /// A view costs almost nothing and needs no disposing, so make one for each request. A view whose token was valid
    /// once keeps working after the token has expired, so that a long wait or watch can end well. It stops working when
    /// the user is deleted, the password changes, or authentication is turned off. After the store has closed, its
    /// calls fail with <see cref="LoomErrorCode.Stopped"/>. The status of a replica is not authorized: a server that
    /// shows it to its callers checks them with <see cref="Auth"/> first.
    /// </remarks>
    ILoomStore As(LoomIdentity identity);

    /// <summary>
    /// Returns the user as whom a view calls, and the auth revision of that user's rights. Together they tell the
    /// callers of views apart. While authentication is off, all callers of a replica have the empty name.
    /// </summary>
    /// <returns>The user, or null if the store does not know the caller.</returns>
    internal (string Name, long Rights)? FindUser();

    /// <summary>
    /// Returns for how long bulk work may go on before it asks again. While a healthy replica is behind, it waits for
    /// half a second and then returns zero. <see cref="BulkPace"/> calls it.
    /// </summary>
    internal ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken);

    /// <summary>Returns the key with which this caller encrypts the cursors of a map's pages. Any known user may ask.</summary>
    internal ValueTask<byte[]> GetCursorKeyAsync(string map, CancellationToken cancellationToken);
}
