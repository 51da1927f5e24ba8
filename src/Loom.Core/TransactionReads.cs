using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Loom.Store.Transactions;

namespace Loom;

/// <summary>
/// The reads of one run of a transaction's function. All see the revision of the first one, and the function's own
/// writes. Each is noted for the commit (X1, X2). While the function runs, <see cref="Current"/> follows its awaits,
/// so that a store can send its plain reads here. Safe from any thread.
/// </summary>
/// <remarks>On a local store, <see cref="PlanAsync"/> and <see cref="RangeNow"/> read before they return. No other method blocks a thread.</remarks>
internal sealed class TransactionReads(ILoomStore store, CancellationToken ct, EarlierWrites? group = null)
{
    private static readonly AsyncLocal<TransactionReads?> Running = new();

    // What the transactions before this one in its group have written. It is null if there are none.
    private readonly EarlierWrites? earlier = group is { IsEmpty: false } ? group : null;

    // The keys that the function has read from those writes. They need no condition, because the group is applied in order.
    private Dictionary<KeyRange, KeyValue?>? inherited;

    private volatile bool hasEnded;
    private long revision = group?.Revision ?? 0;
    private Task planned = Task.CompletedTask;
    private ExceptionDispatchInfo? failedWrite;

    /// <summary>The run whose function is the caller. A task that the function has left behind belongs to none.</summary>
    public static TransactionReads? Current => Running.Value is { hasEnded: false } reads ? reads : null;

    public ILoomStore Store => store;

    /// <summary>Guards this object and its transaction: the function may use both from several tasks.</summary>
    public Lock Gate { get; } = new();

    public ReadSet Set { get; } = new();

    /// <summary>The writes that the function has made so far, in their order.</summary>
    public WriteList Writes { get; } = new();

    /// <summary>The cursors that pages of this run have returned, each with the place where its first page was read.</summary>
    public ConcurrentDictionary<string, ReadPosition> Cursors =>
        LazyInitializer.EnsureInitialized(ref field, static () => []);

    /// <summary>The revision of all reads; 0: there was none yet.</summary>
    public long Revision => Volatile.Read(ref revision);

    /// <summary>Whether the function sees writes of other calls that are not committed yet (X4).</summary>
    public bool FollowsOthers => earlier is not null;

    /// <summary>A read was tried, so what the function did may rest on a replica that is behind.</summary>
    public bool HasRead { get; private set; }

    /// <summary>The run does not count: its revision is compacted or lacks an index, or it cannot follow the others of its group.</summary>
    public bool MustRepeat { get; private set; }

    /// <summary>The function has asked for a later revision than that of the run. No condition can show that this error is true.</summary>
    public bool WasTooOld { get; private set; }

    /// <summary>A read has failed because no server responds. The next one would wait as long, and fail as well.</summary>
    public LoomException? Outage { get; private set; }

    /// <summary>A plain write was refused. The commit fails too, because the function may not have awaited that write.</summary>
    public bool TriedToWrite { get; set; }

    /// <summary>Until the calling async method returns, its calls belong to this run, or with null to none.</summary>
    public static void Enter(TransactionReads? reads) => Running.Value = reads;

    /// <summary>Refuses a write that a function makes beside its transaction.</summary>
    public static void ThrowIfInside(ILoomStore written)
    {
        if (Current is { } reads && reads.IsOn(written))
        {
            reads.TriedToWrite = true;
            throw TransactionErrors.WritesDirectly();
        }
    }

    /// <summary>Ends the run when all its writes are planned. Throws the error of the first write that has failed.</summary>
    public async ValueTask FinishAsync()
    {
        while (TryEnd() is { } open)
        {
            await open.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        failedWrite?.Throw();
    }

    public void End()
    {
        lock (Gate)
        {
            hasEnded = true;
        }
    }

    public void ThrowIfEnded()
    {
        if (hasEnded)
        {
            throw TransactionErrors.Ended();
        }
    }

    /// <summary>Where the function is now.</summary>
    public ReadPosition Begin(ILoomStore source)
    {
        lock (Gate)
        {
            ThrowIfEnded();
            HasRead = true;
            return IsOn(source)
                ? new ReadPosition(Writes, Writes.Count, planned)
                : throw TransactionErrors.Unprotected("a read of another store");
        }
    }

    /// <summary>The revision of the reads, which is <paramref name="now"/> if there was none yet.</summary>
    public Revision Pin(ILoomStore source, Revision now)
    {
        _ = Begin(source);
        Interlocked.CompareExchange(ref revision, now.Number, 0);
        return new Revision(Revision);
    }

    /// <summary>
    /// Adds a write that must read first. It takes its place among the writes now, and later reads wait for it. If it fails,
    /// the whole run fails, because the function may not await it.
    /// </summary>
    public ValueTask<T> PlanAsync<T>(Func<ReadPosition, ValueTask<(Operation Write, T Result)>> plan)
    {
        lock (Gate)
        {
            // A synchronous read may follow, and must not find this write unknown.
            ReadPosition at = Begin(store) with { IsSynchronous = store is ILoomLocalStore };
            Writes.Reserve();
            ValueTask<T> filling = FillAsync(at, plan);
            if (filling.IsCompletedSuccessfully)
            {
                return filling;
            }

            Task<T> task = filling.AsTask();
            planned = planned.IsCompleted ? task : Task.WhenAll(planned, task);
            return new(task);
        }
    }

    /// <summary>The lock keeps a write that another thread plans from making this read wait.</summary>
    public RangeResult RangeNow(ILoomLocalStore source, RangeQuery query)
    {
        lock (Gate)
        {
            return Completed(RangeAsync(source, query, Begin(source) with { IsSynchronous = true }));
        }
    }

    /// <summary>The mod revision with which the run has read a key. It is 0 if the key was absent, and -1 if it was not read.</summary>
    public long RevisionOf(KeyRange key) =>
        inherited is not null && inherited.TryGetValue(key, out KeyValue? pair)
            ? pair?.ModRevision.Number ?? 0
            : Set.RevisionOf(key);

    /// <summary>Whether the run has read this key, and it had a lease.</summary>
    public bool HadLease(KeyRange key) =>
        inherited?.GetValueOrDefault(key) is { } pair ? pair.Lease != LeaseId.None : Set.HadLease(key);

    /// <summary>Reads one key for its value alone. So it may be one that an earlier transaction of the group has written.</summary>
    public ValueTask<KeyValue?> GetValueAsync(ILoomStore source, ReadOnlyMemory<byte> key, ReadPosition? at) =>
        earlier is not null && source == store && earlier.TryGet(KeyRange.Single(key), out KeyValue? pair)
            ? InheritAsync(KeyRange.Single(key.ToArray()), pair, at ?? Begin(source))
            : GetAsync(source, key, at);

    /// <inheritdoc cref="GetValueAsync"/>
    public KeyValue? GetValueNow(ILoomLocalStore source, ReadOnlyMemory<byte> key)
    {
        lock (Gate)
        {
            return Completed(GetValueAsync(source, key, Begin(source) with { IsSynchronous = true }));
        }
    }

    /// <summary>Reads one key. The run remembers it, because a put of that key will need the old value again.</summary>
    /// <param name="source">The store, or a view of it. Its user's rights count for this read.</param>
    /// <param name="key">The key.</param>
    /// <param name="at">Which of its own writes the read sees. By default it sees all that were made so far.</param>
    public async ValueTask<KeyValue?> GetAsync(ILoomStore source, ReadOnlyMemory<byte> key, ReadPosition? at = null)
    {
        at ??= Begin(source);
        await WaitForWritesAsync(at).ConfigureAwait(false);
        KeyRange range = KeyRange.Single(key);
        Operation[] own;
        IReadOnlyList<KeyValue>? stored;
        lock (Gate)
        {
            ThrowIfEnded();
            own = OwnWrites.Within(range, at);
            stored = source == store ? Set.Recall(range) : null;
        }

        if (stored is null)
        {
            RangeQuery query = new(range) { Revision = new Revision(Revision) };
            stored = (await FetchPinnedAsync(source, [query], at).ConfigureAwait(false))[0].KeyValues;
            Protect(range, stored, stored.Count, remembers: source == store);
        }

        return (own.Length == 0 ? stored : OwnWrites.Apply(own, range, stored)) is [{ } pair] ? pair : null;
    }

    /// <param name="source">The store, or a view of it. Its user's rights count for this read.</param>
    /// <param name="query">Sorted by key, unless it reads an older revision.</param>
    /// <param name="at">Which of its own writes the read sees. By default it sees all that were made so far.</param>
    public async ValueTask<RangeResult> RangeAsync(ILoomStore source, RangeQuery query, ReadPosition? at = null)
    {
        at ??= Begin(source);
        await WaitForWritesAsync(at).ConfigureAwait(false);
        if (query.Revision.Number > 0 && Revision == 0)
        {
            await FetchPinnedAsync(source, [new(KeyRange.Single(query.Range.Start)) { CountOnly = true }], at)
                .ConfigureAwait(false);
        }

        if (query.Revision.Number > Revision)
        {
            // The revision of a group may be older than the call.
            WasTooOld = true;
            MustRepeat |= FollowsOthers;
            throw TransactionErrors.Unprotected("a read of a later revision");
        }

        // History cannot change, so it needs no condition.
        return query.Revision.Number > 0 && query.Revision.Number < Revision
                ? (await FetchAsync(source, [query], at).ConfigureAwait(false))[0]
            : IsInKeyOrder(query) ? (await ReadAsync(source, [query], at).ConfigureAwait(false))[0]
            : throw TransactionErrors.Unprotected("a read that is filtered by revision or not sorted by key");
    }

    /// <summary>Several reads. They share one request, unless one is of an older revision.</summary>
    public async ValueTask<RangeResult[]> RangesAsync(ILoomStore source, RangeQuery[] queries, ReadPosition? at = null)
    {
        at ??= Begin(source);
        if (
            Array.TrueForAll(queries, query =>
                IsInKeyOrder(query) && (query.Revision.Number == 0 || query.Revision.Number == Revision)
            )
        )
        {
            await WaitForWritesAsync(at).ConfigureAwait(false);
            return await ReadAsync(source, queries, at).ConfigureAwait(false);
        }

        RangeResult[] results = new RangeResult[queries.Length];
        for (int i = 0; i < queries.Length; i++)
        {
            results[i] = await RangeAsync(source, queries[i], at).ConfigureAwait(false);
        }

        return results;
    }

    /// <summary>The reads of a read-only transaction that the function has made.</summary>
    public async ValueTask<TransactionResult> TransactAsync(ILoomStore source, Transaction transaction)
    {
        if (transaction.Compares.Count > 0)
        {
            throw TransactionErrors.Unprotected("another transaction with conditions");
        }

        RangeResult[] results = await RangesAsync(
                source,
                [.. transaction.Success.Select(read => ((RangeOperation)read).Query)]
            )
            .ConfigureAwait(false);
        Revision now =
            Revision != 0
                ? new Revision(Revision)
                : Pin(source, (await source.GetInfoAsync(ct).ConfigureAwait(false)).Revision);
        return new TransactionResult
        {
            Revision = now,
            Succeeded = true,
            Results = results,
        };
    }

    /// <summary>Protects a whole range, so that later reads of its keys add no conditions. Any write to it is then a conflict.</summary>
    public async ValueTask CoverAsync(ILoomStore source, KeyRange range)
    {
        lock (Gate)
        {
            if (Set.Covers(range.Start))
            {
                return;
            }
        }

        ReadPosition stored = new(Writes, 0, Task.CompletedTask) { IsSynchronous = source is ILoomLocalStore };
        await ReadAsync(source, [new(range) { CountOnly = true }], stored).ConfigureAwait(false);
        lock (Gate)
        {
            Set.Cover(range);
        }
    }

    /// <summary>The revision of this run cannot serve it. The function runs again, even if it catches the error.</summary>
    public void Repeat() => MustRepeat = true;

    private void Protect(KeyRange seen, IReadOnlyList<KeyValue> pairs, long count, bool remembers)
    {
        lock (Gate)
        {
            // The commit has taken the conditions, and the function has not awaited this read.
            ThrowIfEnded();
            if (Set.Count <= ReadSet.MaxConditions)
            {
                Set.Add(seen, pairs, count, Revision);
                Set.Remember(remembers ? pairs : []);
            }

            if (Set.Count > ReadSet.MaxConditions)
            {
                throw TransactionErrors.TooManyReads();
            }
        }
    }

#pragma warning disable RS0030 // It has completed.
    private static T Completed<T>(ValueTask<T> read) =>
        read.IsCompleted ? read.Result : throw new UnreachableException("A local read waits.");
#pragma warning restore RS0030

    private async ValueTask<KeyValue?> InheritAsync(KeyRange key, KeyValue? pair, ReadPosition at)
    {
        await WaitForWritesAsync(at).ConfigureAwait(false);
        Operation[] own;
        lock (Gate)
        {
            ThrowIfEnded();
            own = OwnWrites.Within(key, at);
            inherited ??= [];
            inherited[key] = pair;
            if (pair is null)
            {
                // This condition tells the store that a delete of the key will make no revision.
                Set.Add(key, [], 0, Revision);
            }
        }

        return own.Length == 0 ? pair : OwnWrites.Apply(own, key, pair is null ? [] : [pair]).SingleOrDefault();
    }

    /// <summary>The store does not have the writes of the group yet. A read that needs more than their values ends the run.</summary>
    private void RequireUnaffected(RangeQuery[] queries)
    {
        if (earlier is not null && queries.Any(query => earlier.Affects(query.Range)))
        {
            Repeat();
            throw TransactionErrors.NeedsEarlierCommit();
        }
    }

    private static bool IsInKeyOrder(RangeQuery query) => query.SortTarget == SortTarget.Key && !query.IsFiltered;

    private bool IsOn(ILoomStore other) => ReferenceEquals(store, other) || store.Shared == other.Shared;

    /// <summary>Null: the run has ended. Else the writes that it must wait for.</summary>
    private Task? TryEnd()
    {
        lock (Gate)
        {
            hasEnded |= planned.IsCompleted;
            return hasEnded ? null : planned;
        }
    }

    private async ValueTask WaitForWritesAsync(ReadPosition at)
    {
        await at.Planned.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        failedWrite?.Throw();
    }

    private async ValueTask<T> FillAsync<T>(
        ReadPosition at,
        Func<ReadPosition, ValueTask<(Operation Write, T Result)>> plan
    )
    {
        try
        {
            (Operation write, T result) = await plan(at).ConfigureAwait(false);
            lock (Gate)
            {
                at.Writes.Fill(at.Count, write);
            }

            return result;
        }
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref failedWrite, ExceptionDispatchInfo.Capture(exception), null);
            throw;
        }
    }

    private async ValueTask<RangeResult[]> ReadAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        RangeMerge[] merges = new RangeMerge[queries.Length];
        RangeQuery[] fetches = new RangeQuery[queries.Length];
        RangeResult[]? results = null;
        lock (Gate)
        {
            for (int i = 0; i < queries.Length; i++)
            {
                merges[i] = new RangeMerge(queries[i], OwnWrites.Within(queries[i].Range, at));
                fetches[i] = merges[i].ToFetch();
            }

            // Through a client, a key that the run has read before costs no second request.
            if (
                source == store
                && queries.Length > 0
                && Array.TrueForAll(queries, one => Set.Recall(one.Range) is not null)
            )
            {
                results = Array.ConvertAll(queries, one => Recalled(Set.Recall(one.Range)!));
            }
        }

        results ??= await FetchPinnedAsync(source, fetches, at).ConfigureAwait(false);
        for (int i = 0; i < results.Length; i++)
        {
            Protect(
                merges[i].Seen(results[i]),
                results[i].KeyValues,
                merges[i].CountSeen(results[i]),
                remembers: source == store && store is not ILoomLocalStore && !fetches[i].KeysOnly
            );
            results[i] = merges[i].ResultOf(results[i], Revision);
        }

        return results;
    }

    private RangeResult Recalled(KeyValue[] pairs) =>
        new()
        {
            Revision = new Revision(Revision),
            KeyValues = pairs,
            TotalCount = pairs.Length,
        };

    /// <summary>Of first reads that run side by side, one sets the revision. The others read again at that one.</summary>
    private async ValueTask<RangeResult[]> FetchPinnedAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        RequireUnaffected(queries);
        try
        {
            while (true)
            {
                long pinned = Revision;
                for (int i = 0; i < queries.Length; i++)
                {
                    queries[i] =
                        queries[i].Revision.Number == pinned
                            ? queries[i]
                            : queries[i] with
                            {
                                Revision = new Revision(pinned),
                            };
                }

                RangeResult[] stored = await FetchAsync(source, queries, at).ConfigureAwait(false);
                if (
                    pinned != 0
                    || stored is not [{ Revision.Number: var read }, ..]
                    || Interlocked.CompareExchange(ref revision, read, 0) is 0
                    || Revision == read
                )
                {
                    return stored;
                }
            }
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.Compacted)
        {
            Repeat();
            throw;
        }
        catch (LoomException exception) when (exception is { IsTransient: true, Code: not LoomErrorCode.Overloaded })
        {
            Outage = exception;
            throw;
        }
    }

    private async ValueTask<RangeResult[]> FetchAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        // The store must not send this read back here.
        Enter(null);
        return at.IsSynchronous
            ? Array.ConvertAll(queries, ((ILoomLocalStore)source).Range)
            : await RangeBatch.ReadAsync(source, queries, ReadConsistency.Local, ct).ConfigureAwait(false);
    }
}
