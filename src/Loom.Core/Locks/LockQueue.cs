using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Loom.Core.Locks;
using Loom.Core.Model;
using static Loom.LowLevel.Conditions;

namespace Loom;

/// <summary>
/// The queue in which etcd's recipes for locks and elections wait, with the same keys as theirs. Each claim is a key
/// <c>NAME/hex(lease)</c>. The oldest claim comes first, and every other one waits for the claim right before it to go.
/// So <c>etcdctl lock</c>, <c>etcdctl elect</c>, Go's <c>concurrency</c> package, the services v3lock and v3election
/// and <see cref="LoomLock"/> exclude each other.
/// This type keeps no lease alive: its caller must do that. <see cref="LoomLock"/> and <see cref="LoomElection"/> do it
/// by themselves.
/// </summary>
/// <remarks>
/// <para>A name must not be the start of another one up to a <c>/</c>, because the claims of <c>a/b</c> are in the
/// queue of <c>a</c> as well. That is the same in etcd.</para>
/// <para>Any replica can tell whether a claim comes first. Create revisions only grow, so once no claim is before it,
/// none ever will be (rule F3).</para>
/// </remarks>
internal sealed class LockQueue
{
    private const int MaxBrokenWatches = 5;
    private const int MaxLostResponses = 3;

    private readonly ILoomStore store;
    private readonly byte[] prefix;

    /// <summary>Creates the queue of the lock with this name. It reads and writes nothing.</summary>
    public LockQueue(ILoomStore store, ReadOnlyMemory<byte> name)
    {
        ArgumentNullException.ThrowIfNull(store);
        this.store = store;
        WatchLeader = store.WatchAsync;
        prefix = [.. name.Span, (byte)'/'];
    }

    /// <summary>
    /// A callback for each time that a caller finds another one before it in the lock's queue, and must wait.
    /// </summary>
    public Action? Waiting { get; init; }

    /// <summary>Opens the watches of <see cref="ObserveAsync"/>. A server sets it to charge their events to a caller.</summary>
    public Func<WatchQuery, CancellationToken, IAsyncEnumerable<WatchBatch>> WatchLeader { get; init; }

    /// <summary>Returns the key under which the owner of this lease waits for the lock, or holds it.</summary>
    public ReadOnlyMemory<byte> KeyOf(long lease) => (byte[])[.. prefix.AsSpan(..^1), .. SuffixOf(lease).Span];

    /// <summary>
    /// Returns the end of the key under which the owner of this lease waits for a lock: a <c>/</c> and the lease in
    /// hexadecimal. The lock's name comes before it.
    /// </summary>
    public static ReadOnlyMemory<byte> SuffixOf(long lease)
    {
        // Go prints a negative int64 as a minus and the digits of its absolute value.
        string digits =
            lease < 0
                ? "-" + unchecked((ulong)-lease).ToString("x", CultureInfo.InvariantCulture)
                : lease.ToString("x", CultureInfo.InvariantCulture);
        return Encoding.ASCII.GetBytes("/" + digits);
    }

    /// <summary>
    /// Puts a claim for the lock, which is a key with this lease, at the end of the lock's queue. If the lease has a
    /// claim there already, it returns that one, whatever its value is. The call is idempotent, so retry it after an
    /// unknown outcome.
    /// </summary>
    /// <exception cref="LoomException">LeaseNotFound, and the errors of any write.</exception>
    public async ValueTask<LockEntry> EnterAsync(
        long lease,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default
    )
    {
        ReadOnlyMemory<byte> key = KeyOf(lease);
        Transaction enter = new(
            [Missing(key)],
            [new PutOperation(key, value) { Lease = new LeaseId(lease) }],
            [new RangeOperation(new RangeQuery(KeyRange.Single(key)))]
        );
        for (int lost = 0; ; lost++)
        {
            TransactionResult result = await store.TransactAsync(enter, null, cancellationToken).ConfigureAwait(false);
            if (result.Succeeded)
            {
                return new LockEntry(key, result.Revision, lease, value, result.Revision, Entered: true);
            }

            if (result.Results is [RangeResult { KeyValues: [KeyValue pair] }])
            {
                return new LockEntry(key, pair.CreateRevision, lease, pair.Value, result.Revision, Entered: false);
            }

            // The member has retried the request, and the result of its read is gone (rule P2). So send it once more.
            if (lost == MaxLostResponses)
            {
                throw new OutcomeUnknownException(
                    LoomErrorCode.DeadlineExceeded,
                    "the claim stands, but the way to the leader broke again and again, and its place is not known. Enter again."
                );
            }
        }
    }

    /// <summary>
    /// Waits until a claim comes first in the lock's queue, and so holds the lock. Returns the revision at which that
    /// was seen. Only the deletion of the claim right before it wakes a waiter up. So no waiter starves, and there is
    /// no thundering herd.
    /// </summary>
    /// <exception cref="LoomException">LockWaitAborted: the claim's own key has gone, because its lease ended or a
    /// client deleted it. Or the member that waits has stopped or failed.</exception>
    public async ValueTask<Revision> WaitAsync(LockEntry claim, CancellationToken cancellationToken = default) =>
        await TryWaitAsync(claim, cancellationToken, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Replaces the value of a holder's or a waiter's key in the lock's queue, and keeps its lease, if that key still
    /// exists.
    /// </summary>
    /// <returns>Whether the claim still existed, and the revision of the store.</returns>
    public async ValueTask<(bool Holds, Revision Revision)> SetValueAsync(
        LockEntry claim,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(claim);
        return await GuardedAsync(
                claim,
                new PutOperation(claim.Key, value) { Lease = new LeaseId(claim.Lease) },
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes a claim from the lock's queue, if it is still there, which releases the lock or gives up the wait. Its
    /// lease stays.
    /// </summary>
    /// <returns>Whether the claim still existed, and the revision of the store.</returns>
    public async ValueTask<(bool Held, Revision Revision)> LeaveAsync(
        LockEntry claim,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(claim);
        return await GuardedAsync(claim, new DeleteOperation(KeyRange.Single(claim.Key)), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Reads the holder of the lock, which is the first key in its queue, or returns null if the queue is empty. The
    /// read is linearizable by default.
    /// </summary>
    public async ValueTask<ElectionLeader?> FirstAsync(
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default
    )
    {
        RangeResult range = await store
            .RangeAsync(First, consistency ?? ReadConsistency.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        return range.KeyValues is [KeyValue leader] ? new ElectionLeader(leader, range.Revision) : null;
    }

    /// <summary>
    /// Returns the first key in the lock's queue on this replica if it is not the key of a holder or a waiter, and so
    /// blocks the lock. Otherwise, or if the replica cannot tell, it returns null.
    /// </summary>
    public async ValueTask<KeyValue?> ObstacleAsync()
    {
        try
        {
            // The claim of a longer name ends in the same way.
            return
                await FirstAsync(ReadConsistency.Local).ConfigureAwait(false) is { KeyValue: var first }
                && !first.Key.Span.EndsWith(SuffixOf(first.Lease.Number).Span)
                ? first
                : null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            store.DroppedErrors.Note(exception, "read what blocks a lock");
            return null;
        }
    }

    /// <summary>
    /// Streams the holder of the lock, which is the first key in its queue. It is returned at once if there is one, and
    /// then each time that the holder changes or its value is put again. While the watch on a holder lasts, none of its
    /// values is left out, however quickly they follow each other. If history was compacted meanwhile, the stream goes
    /// on with the present state.
    /// </summary>
    /// <exception cref="LoomException">The member has stopped or failed.</exception>
    public async IAsyncEnumerable<ElectionLeader> ObserveAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ElectionLeader? last = null;
        while (true)
        {
            RangeResult range = await store
                .RangeAsync(First, ReadConsistency.Linearizable, cancellationToken)
                .ConfigureAwait(false);
            ElectionLeader? seen = range.KeyValues is [KeyValue first]
                ? new ElectionLeader(first, range.Revision)
                : null;
            if (seen is not null && seen.KeyValue.ModRevision != last?.KeyValue.ModRevision)
            {
                yield return last = seen;
            }

            // Without a claim, watch for the next one. Otherwise, watch the key of the first claim.
            WatchQuery query = new(seen is null ? KeyRange.Prefix(prefix) : KeyRange.Single(seen.KeyValue.Key))
            {
                From = range.Revision.Next,
            };
            bool goesOn = true;
            await using IAsyncEnumerator<WatchBatch> watch = WatchLeader(query, cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            while (goesOn && await NextAsync(watch).ConfigureAwait(false) is null)
            {
                foreach (WatchEvent change in watch.Current.Events)
                {
                    if (seen is null || change.Kind == WatchEventKind.Delete)
                    {
                        goesOn = false;
                        break;
                    }

                    yield return last = new ElectionLeader(change.KeyValue, watch.Current.StoreRevision);
                }
            }
        }
    }

    /// <summary>
    /// Waits until a claim holds the lock, like <see cref="WaitAsync"/>. The token <paramref name="timeout"/> ends only
    /// the wait for other holders, so a claim that is first already succeeds even if that token is cancelled.
    /// </summary>
    internal async ValueTask<Revision> TryWaitAsync(
        LockEntry claim,
        CancellationToken timeout,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(claim);
        for (int broken = 0; ; broken++)
        {
            (ReadOnlyMemory<byte> before, Revision at) = await LookAsync(claim, cancellationToken)
                .ConfigureAwait(false);
            if (before.IsEmpty)
            {
                return at;
            }

            Waiting?.Invoke();
            LoomException? end = await ChangeAsync(claim.Key, before, at, timeout).ConfigureAwait(false);
            if (end is null)
            {
                broken = -1;
            }
            else if (broken == MaxBrokenWatches)
            {
                throw end;
            }
        }
    }

    private RangeQuery First =>
        new(KeyRange.Prefix(prefix))
        {
            Limit = 1,
            SortOrder = SortOrder.Ascend,
            SortTarget = SortTarget.Create,
        };

    /// <summary>
    /// Reads the key right before a claim in the lock's queue, and returns it with the revision of the read. That key
    /// is empty if the claim holds the lock. It throws if the claim itself is gone.
    /// </summary>
    private async ValueTask<(ReadOnlyMemory<byte> Before, Revision At)> LookAsync(
        LockEntry claim,
        CancellationToken cancellationToken
    )
    {
        RangeQuery before = new(KeyRange.Prefix(prefix))
        {
            Limit = 1,
            SortOrder = SortOrder.Descend,
            SortTarget = SortTarget.Create,
            MaxCreateRevision = new Revision(claim.CreateRevision.Number - 1),
            KeysOnly = true,
        };
        Transaction look = new(
            [],
            [
                new RangeOperation(new RangeQuery(KeyRange.Single(claim.Key)) { KeysOnly = true }),
                new RangeOperation(before),
            ],
            []
        );
        TransactionResult result = await store
            .TransactAsync(look, ReadConsistency.AtLeast(claim.Revision), cancellationToken)
            .ConfigureAwait(false);
        if (
            result.Results is not [RangeResult { KeyValues: [KeyValue own] }, RangeResult { KeyValues: var others }]
            || own.CreateRevision != claim.CreateRevision
        )
        {
            throw FenceErrors.LockWaitAborted(claim.Key);
        }

        return (others is [KeyValue other] ? other.Key : default, result.Revision);
    }

    /// <summary>
    /// Waits until a waiter's <paramref name="own"/> key in the lock's queue, or the key <paramref name="before"/> it,
    /// is deleted after the revision <paramref name="at"/>.
    /// </summary>
    /// <returns>Null if one of them was deleted, or else the error for which a watch cannot tell.</returns>
    private async ValueTask<LoomException?> ChangeAsync(
        ReadOnlyMemory<byte> own,
        ReadOnlyMemory<byte> before,
        Revision at,
        CancellationToken cancellationToken
    )
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<LoomException?>[] watches =
        [
            DeletionAsync(store, own, at, either.Token),
            DeletionAsync(store, before, at, either.Token),
        ];
        Task<LoomException?> first = await Task.WhenAny(watches).ConfigureAwait(false);

        // Both watches are closed before the caller goes on. The other one can only have been cancelled, or say the
        // same.
        await either.CancelAsync().ConfigureAwait(false);
        await ((Task)Task.WhenAll(watches)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return await first.ConfigureAwait(false);
    }

    /// <summary>Waits until a key is deleted after a revision.</summary>
    /// <returns>Null if the key was deleted, or else the error for which the watch cannot tell.</returns>
    public static async Task<LoomException?> DeletionAsync(
        ILoomStore store,
        ReadOnlyMemory<byte> key,
        Revision after,
        CancellationToken cancellationToken
    )
    {
        WatchQuery query = new(KeyRange.Single(key)) { From = after.Next, IncludePuts = false };
        await using IAsyncEnumerator<WatchBatch> watch = store
            .WatchAsync(query, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        LoomException? end;
        do
        {
            end = await NextAsync(watch).ConfigureAwait(false);
        } while (end is null && watch.Current.IsProgress);
        return end;
    }

    private async ValueTask<(bool Held, Revision Revision)> GuardedAsync(
        LockEntry claim,
        Operation operation,
        CancellationToken cancellationToken
    )
    {
        TransactionResult result = await store
            .TransactAsync(
                new Transaction([CreateRevision(claim.Key) == claim.CreateRevision], [operation], []),
                null,
                cancellationToken
            )
            .ConfigureAwait(false);
        return (result.Succeeded, result.Revision);
    }

    /// <summary>
    /// Moves a watch to its next batch, and returns the error if the watch has missed events. Any other error is
    /// thrown, because a member that has stopped serves no other watch either.
    /// </summary>
    /// <returns>Null if the watch has a batch. Otherwise the error with which the watch has lost its history, after
    /// which the caller starts again from the present state.</returns>
    private static async ValueTask<LoomException?> NextAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        try
        {
            return await watch.MoveNextAsync().ConfigureAwait(false) ? null : throw Refusals.Closed();
        }
        catch (LoomException end) when (end.Code is LoomErrorCode.Compacted or LoomErrorCode.WatchLost)
        {
            return end;
        }
    }
}
