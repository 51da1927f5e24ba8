using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Loom.Store.Locks;
using Loom.Store.Model;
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
/// A name must not be the beginning of another one up to a <c>/</c>: claims of <c>a/b</c> stand in the queue of
/// <c>a</c> as well. It is so in etcd.
/// <para>Any replica's state can tell whether a claim comes first. Create revisions only grow, so once no claim is
/// before it, none ever will be (F3).</para>
/// </remarks>
internal sealed class LockQueue
{
    private const int MaxBrokenWatches = 5;
    private const int MaxLostResponses = 3;

    private readonly ILoomStore store;
    private readonly byte[] prefix;

    /// <summary>The line of a name.</summary>
    public LockQueue(ILoomStore store, ReadOnlyMemory<byte> name)
    {
        ArgumentNullException.ThrowIfNull(store);
        this.store = store;
        prefix = [.. name.Span, (byte)'/'];
    }

    /// <summary>Is called each time that a claim has found another one before it.</summary>
    public Action? Waiting { get; init; }

    /// <summary>The key of a claim with this lease.</summary>
    public ReadOnlyMemory<byte> KeyOf(long lease) => (byte[])[.. prefix.AsSpan(..^1), .. SuffixOf(lease).Span];

    /// <summary>What follows the name in the key of a claim, from its <c>/</c> on.</summary>
    public static ReadOnlyMemory<byte> SuffixOf(long lease)
    {
        // As Go prints an int64: the digits of its amount behind its sign.
        string digits =
            lease < 0
                ? "-" + unchecked((ulong)-lease).ToString("x", CultureInfo.InvariantCulture)
                : lease.ToString("x", CultureInfo.InvariantCulture);
        return Encoding.ASCII.GetBytes("/" + digits);
    }

    /// <summary>
    /// Puts a claim at the end of the line, or finds the one that this lease has in it already, whatever that holds.
    /// Asking twice does no harm: after an unknown outcome, ask again.
    /// </summary>
    /// <exception cref="LoomException">LeaseNotFound, and what every write may meet.</exception>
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

            // A retry of the node's met its first application, and what that read is gone (P2): it is asked once more.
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
    /// Waits until the claim comes first, and returns the revision at which that was seen. Only the deletion of the
    /// claim right before it wakes a waiter up. So no waiter starves, and there is no thundering herd.
    /// </summary>
    /// <exception cref="LoomException">LockWaitAborted: the claim's own key has gone, because its lease ended or a client
    /// deleted it. Or the member that waits has stopped or failed.</exception>
    public async ValueTask<Revision> WaitAsync(LockEntry claim, CancellationToken cancellationToken = default) =>
        await TryWaitAsync(claim, cancellationToken, cancellationToken).ConfigureAwait(false);

    /// <summary>Rewrites the value of a claim's key, with its lease, as long as it is that claim's.</summary>
    /// <returns>Whether it was, and the revision.</returns>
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

    /// <summary>Takes a claim out of the line, if it is still in it; its lease stays.</summary>
    /// <returns>Whether it was, and the revision.</returns>
    public async ValueTask<(bool Held, Revision Revision)> LeaveAsync(
        LockEntry claim,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(claim);
        return await GuardedAsync(claim, new DeleteOperation(KeyRange.Single(claim.Key)), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>The claim that comes first; null: there is none. Default consistency: linearizable.</summary>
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

    /// <summary>The first key on this replica, if it is no claim. Null: it is one, or the replica cannot tell.</summary>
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
            return null;
        }
    }

    /// <summary>
    /// Follows the claim that comes first. Returns it at once if there is one, then each time that another one comes
    /// first or the first one's value is put again. While the watch on a claim lives, none of its values is left out,
    /// however quickly they follow each other. Where history was compacted meanwhile, it goes on with what is there.
    /// </summary>
    /// <exception cref="LoomException">The member has stopped or failed.</exception>
    public async IAsyncEnumerable<ElectionLeader> ObserveAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ElectionLeader? last = null;
        while (true)
        {
            StoreHistory history = store.History;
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
                History = history,
            };
            bool goesOn = true;
            await using IAsyncEnumerator<WatchBatch> watch = store
                .WatchAsync(query, cancellationToken)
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

            // The same revision may name another claim now.
            last = history.HasEnded ? null : last;
        }
    }

    /// <summary>
    /// As <see cref="WaitAsync"/>; <paramref name="timeout"/> ends only the waiting: a claim that comes first already
    /// is found whatever it says.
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

    /// <summary>The key right before a claim (empty: none), and the revision at which both were looked at.</summary>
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
    /// Waits until a claim or the one before it is deleted. Null: one was; else why the watch cannot tell.
    /// </summary>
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

        // Both watches are closed before the caller goes on. The other one can only have been cancelled, or say the same.
        await either.CancelAsync().ConfigureAwait(false);
        await ((Task)Task.WhenAll(watches)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return await first.ConfigureAwait(false);
    }

    /// <summary>Waits until a key is deleted after a revision. Null: it was; else why the watch cannot tell.</summary>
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
    /// Null: the watch has a batch. Else it has lost its history, and the caller begins anew from what is there. Any other
    /// end is thrown: a member that ends serves no other watch.
    /// </summary>
    private static async ValueTask<LoomException?> NextAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        try
        {
            return await watch.MoveNextAsync().ConfigureAwait(false) ? null : throw Refusals.Closed();
        }
        catch (LoomException end)
            when (end.Code is LoomErrorCode.Compacted or LoomErrorCode.NewEpoch or LoomErrorCode.WatchLost)
        {
            return end;
        }
    }
}
