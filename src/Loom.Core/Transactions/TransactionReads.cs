using System.Collections.Concurrent;
using System.Diagnostics;
using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Serves the reads of one run of a transaction's function, and records them, so that the commit can check that nothing
/// has changed since (rules X1 and X2). Safe from any thread.
/// </summary>
/// <remarks>
/// <para>A function must never see a state that did not exist, although other writers go on while it runs. So its first
/// read fixes a revision, and all later reads ask the store for that revision. A function may also read through the
/// store itself, for example in a helper method. Therefore <see cref="Current"/> flows with its awaits, and the store
/// redirects such reads here.</para>
/// <para>These invariants hold:</para>
/// <list type="bullet">
/// <item>Each read sees that one revision, the values that earlier transactions of its group have written, and the
/// function's own earlier writes.</item>
/// <item>Each read of the store at that revision is protected by conditions in <see cref="Set"/>. A read that cannot be
/// protected throws. Only Loom's own counts and signals read with <see cref="ReadPosition.IsUnprotected"/>.</item>
/// <item>A write that must read first takes its position at once. Later reads and the commit wait for it, and fail if
/// it fails.</item>
/// </list>
/// <para>On a local store, <see cref="PlanAsync"/> and <see cref="RangeNow"/> read before
/// they return. No other method blocks a thread.</para>
/// </remarks>
internal sealed partial class TransactionReads(ILoomStore store, CancellationToken ct, EarlierWrites? group = null)
{
    // What the transactions before this one in its group have written. It is null if there are none.
    private readonly EarlierWrites? earlier = group is { IsEmpty: false } ? group : null;

    // The keys that the function has read from those writes. They need no condition, because the group is applied in
    // order.
    private Dictionary<KeyRange, KeyValue?>? inherited;

    private volatile bool hasEnded;
    private long revision = group?.Revision ?? 0;

    private volatile bool hasReadUncommitted;

    public ILoomStore Store => store;

    /// <summary>
    /// The lock that guards this object and its <c>LoomTransaction</c>, because the transaction's function may use both
    /// from several tasks.
    /// </summary>
    public Lock Gate { get; } = new();

    /// <summary>
    /// The conditions for the commit, which hold only while all that the transaction has read so far is unchanged.
    /// </summary>
    public ReadSet Set { get; } = new();

    /// <summary>The writes that the transaction's function has made so far, in their order.</summary>
    public WriteList Writes { get; } = new();

    /// <summary>
    /// The paging cursors that queries in this transaction have returned. Each maps to the point in the transaction's
    /// function at which its first page was read, so that later pages see the same own writes.
    /// </summary>
    public ConcurrentDictionary<string, ReadPosition> Cursors =>
        LazyInitializer.EnsureInitialized(ref field, static () => []);

    /// <summary>The one revision at which the transaction reads the store, or 0 before its first read.</summary>
    public long Revision => Volatile.Read(ref revision);

    /// <summary>
    /// Whether the transaction sees uncommitted writes of earlier transactions, because it commits in one group with
    /// them (rule X4).
    /// </summary>
    public bool FollowsOthers => earlier is not null;

    /// <summary>The writes of the earlier transactions of the commit group, or null if there are none.</summary>
    public EarlierWrites? Earlier => earlier;

    /// <summary>
    /// Whether the transaction's function has tried to read. If so, what it did may be based on stale data from this
    /// replica.
    /// </summary>
    public bool HasRead { get; private set; }

    /// <summary>
    /// Whether what the transaction's function has built must be discarded, and the function run again. That is so if
    /// the revision that it reads is compacted or lacks an index, or if it cannot run behind the other transactions of
    /// its commit group.
    /// </summary>
    public bool MustRepeat { get; private set; }

    /// <summary>
    /// Whether the transaction's function has asked for a later revision than the one that the transaction reads, and
    /// got an error. No condition of the commit can show whether that error is justified.
    /// </summary>
    public bool WasTooOld { get; private set; }

    /// <summary>
    /// The error of a read that has failed because no server responds, or null. The next read would wait as long, and
    /// fail too.
    /// </summary>
    public LoomException? Outage { get; private set; }

    /// <summary>The <c>LoomTransaction</c> that the function has got. Its type lies in a higher layer.</summary>
    public object? Owner { get; set; }

    /// <summary>Returns whether a store is that of the transaction, or a view of it for another user.</summary>
    public bool IsOn(ILoomStore other) => ReferenceEquals(store, other) || store.Shared == other.Shared;

    /// <summary>
    /// Notes that this run was applied, so that all which it has read is committed now, unless it has read its own writes
    /// and rolled them back.
    /// </summary>
    public void NoteCommitted() => hasReadUncommitted &= IsRolledBack;

    /// <summary>
    /// Starts a read in the transaction, and returns which of the transaction's own writes that read sees. It throws if
    /// the transaction's function has ended, or if <paramref name="source"/> is another store.
    /// </summary>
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

    /// <summary>
    /// Returns the revision at which the transaction reads. If it has not read yet, <paramref name="now"/> becomes that
    /// revision.
    /// </summary>
    public Revision Pin(ILoomStore source, Revision now)
    {
        _ = Begin(source);
        Interlocked.CompareExchange(ref revision, now.Number, 0);
        return new Revision(Revision);
    }

    /// <summary>
    /// Reads a range for the transaction synchronously from a local store. It holds <see cref="Gate"/> meanwhile, so
    /// that no other thread can start a write that reads first, for which this read would have to wait.
    /// </summary>
    public RangeResult RangeNow(ILoomLocalStore source, RangeQuery query)
    {
        lock (Gate)
        {
            return Completed(RangeAsync(source, query, Begin(source) with { IsSynchronous = true }));
        }
    }

    /// <summary>
    /// Returns the mod revision that a key had when the transaction read it: 0 if the key was absent, and -1 if it was
    /// not read.
    /// </summary>
    public long RevisionOf(KeyRange key) =>
        inherited is not null && inherited.TryGetValue(key, out KeyValue? pair)
            ? pair?.ModRevision.Number ?? 0
            : Set.RevisionOf(key);

    /// <inheritdoc cref="ReadSet.SeenRevisionOf"/>
    public long SeenRevisionOf(KeyRange key) =>
        inherited?.ContainsKey(key) == true ? RevisionOf(key) : Set.SeenRevisionOf(key);

    /// <summary>Returns whether the transaction has read this key and found it attached to a lease.</summary>
    public bool HadLease(KeyRange key) =>
        inherited?.GetValueOrDefault(key) is { } pair ? pair.Lease != LeaseId.None : Set.HadLease(key);

    /// <summary>
    /// Reads one key in the transaction, for a caller that needs its value but not its revision. So the result may come
    /// from an earlier transaction that commits in the same group, and whose write has no revision yet.
    /// </summary>
    public ValueTask<KeyValue?> GetValueAsync(ILoomStore source, ReadOnlyMemory<byte> key, ReadPosition? at) =>
        earlier is not null && source == store && earlier.TryGet(KeyRange.Single(key), out KeyValue? pair)
            ? InheritAsync(KeyRange.Single(key.ToArray()), pair, at ?? Begin(source))
            : GetAsync(source, key, at);

    /// <summary>
    /// Returns a key that the transaction has read from the store, if its value is cached and no write can have changed it
    /// since. Otherwise it returns null. Call it under <see cref="Gate"/>.
    /// </summary>
    public KeyValue? RecallUnwritten(KeyRange key) =>
        planned.IsCompleted
        && Set.Recall(key) is [{ } pair]
        && OwnWrites.Within(key, Writes.Near(key, Writes.Count)) is []
            ? pair
            : null;

    /// <summary>Reads one key, and caches its value, because a put of that key will need the old value again.</summary>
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

        NoteSeen(stored, at);
        NoteUncommitted(own.Length > 0, at);
        return (own.Length == 0 ? stored : OwnWrites.Apply(own, range, stored)) is [{ } pair] ? pair : null;
    }

    /// <summary>
    /// Reads a range at the transaction's revision, and adds conditions so that the commit fails if the range changes.
    /// If the query names an older revision, it reads that one and needs no condition.
    /// </summary>
    /// <param name="source">The store, or a view of it. Its user's rights count for this read.</param>
    /// <param name="query">What to read. It must be sorted by key, unless it reads an older revision.</param>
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

        // History cannot change, so a read of an older revision needs no condition.
        return query.Revision.Number > 0 && query.Revision.Number < Revision
                ? (await FetchAsync(source, [query], at).ConfigureAwait(false))[0]
            : IsInKeyOrder(query) ? (await ReadAsync(source, [query], at).ConfigureAwait(false))[0]
            : throw TransactionErrors.Unprotected("a read that is filtered by revision or not sorted by key");
    }

    /// <summary>
    /// Reads several ranges in the transaction. They share one request, unless one of them is read at an older
    /// revision.
    /// </summary>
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

    /// <summary>
    /// Serves a read-only <c>TransactAsync</c> that was called inside a transaction's function, as reads of that outer
    /// transaction. The inner <paramref name="transaction"/> must have no conditions.
    /// </summary>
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

    /// <summary>
    /// Adds conditions on a whole range to the transaction, so that later reads of its keys need none of their own. Any
    /// write to that range by another caller is then a conflict.
    /// </summary>
    public async ValueTask CoverAsync(ILoomStore source, KeyRange range)
    {
        lock (Gate)
        {
            if (Set.Covers(range))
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

    /// <summary>
    /// Notes that the transaction's function must run again, because a read cannot be served at its revision. That
    /// holds even if the function catches the error of that read.
    /// </summary>
    public void Repeat() => MustRepeat = true;

    /// <summary>
    /// Notes that the function must run again as the first of a later commit group, and returns the error that ends this
    /// run.
    /// </summary>
    public Exception LeaveGroup()
    {
        Repeat();
        return TransactionErrors.NeedsEarlierCommit();
    }

    /// <summary>Makes the commit fail if a key has changed that an unprotected read has returned.</summary>
    public void Protect(KeyValue read) => Protect(KeyRange.Single(read.Key), [read], count: 1, remembers: false);

    /// <summary>Adds a condition on the state that the earlier transactions of the commit group will leave.</summary>
    public void Expect(Compare condition)
    {
        lock (Gate)
        {
            ThrowIfEnded();
            if (!Set.TryExpect(condition))
            {
                throw LeaveGroup();
            }
        }
    }

    private void NoteSeen(IReadOnlyList<KeyValue> pairs, ReadPosition at)
    {
        if (at.HidesKeys)
        {
            return;
        }

        lock (Gate)
        {
            foreach (KeyValue pair in pairs.Each())
            {
                Set.NoteSeen(KeyRange.Single(pair.Key));
            }
        }
    }

    private void NoteUncommitted(bool isUncommitted, ReadPosition at)
    {
        if (isUncommitted && !at.IsForWrite)
        {
            hasReadUncommitted = true;
        }
    }

    /// <summary>
    /// Adds the conditions that make the commit fail if the range <paramref name="seen"/> changes, and caches the
    /// values that were read if <paramref name="remembers"/> is set.
    /// </summary>
    private void Protect(
        KeyRange seen,
        IReadOnlyList<KeyValue> pairs,
        long count,
        bool remembers,
        RangeSource of = RangeSource.Keys
    )
    {
        lock (Gate)
        {
            // If the function did not await this read, the commit may already have taken the conditions.
            ThrowIfEnded();
            if (Set.Count <= ReadSet.MaxConditions)
            {
                Set.Add(seen, pairs, count, Revision, of);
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

    /// <summary>
    /// Serves a read of one key with <paramref name="pair"/>, which an earlier transaction of the same commit group has
    /// written, and applies this transaction's own writes to it.
    /// </summary>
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
            NoteUncommitted(isUncommitted: true, at);
            if (pair is null)
            {
                // This condition tells the store that a delete of the key will make no revision.
                Set.Add(key, [], 0, Revision);
            }
        }

        return own.Length == 0 ? pair : OwnWrites.Apply(own, key, pair is null ? [] : [pair]).SingleOrDefault();
    }

    /// <summary>
    /// Throws, so that the transaction's function runs again, if an earlier transaction of the same commit group has
    /// written what one of the queries reads. The store does not have those writes yet, so it would return a wrong
    /// result.
    /// </summary>
    private void RequireUnaffected(RangeQuery[] queries, ReadPosition at)
    {
        if (earlier is null || at.IsUnprotected)
        {
            return;
        }

        foreach (RangeQuery query in queries)
        {
            if (at.Earlier?.Explains(query.Range) != true && earlier.Affects(query.Range))
            {
                throw LeaveGroup();
            }
        }
    }

    private static bool IsInKeyOrder(RangeQuery query) => query.SortTarget == SortTarget.Key && !query.IsFiltered;

    /// <summary>
    /// Reads ranges from the store, adds the conditions that detect a change of them at the commit, and applies the
    /// transaction's own writes to the results.
    /// </summary>
    private async ValueTask<RangeResult[]> ReadAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        if (at.IsUnprotected)
        {
            return await FetchPinnedAsync(source, [.. queries], at).ConfigureAwait(false);
        }

        RangeMerge[] merges = new RangeMerge[queries.Length];
        RangeQuery[] fetches = new RangeQuery[queries.Length];
        RangeResult[]? results = null;
        lock (Gate)
        {
            for (int i = 0; i < queries.Length; i++)
            {
                // The caller corrects the entries of an index by itself (IndexOverlay).
                Operation[] own = queries[i].Source == RangeSource.Keys ? OwnWrites.Within(queries[i].Range, at) : [];
                bool mayHaveOverlay = queries[i].Source != RangeSource.Keys || queries[i].CountOnly;
                NoteUncommitted(own.Length > 0 || (mayHaveOverlay && (Writes.Count > 0 || FollowsOthers)), at);
                merges[i] = new RangeMerge(queries[i], own);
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
            if (queries[i].CountOnly && at.Earlier is { ChangesRange: true } changed)
            {
                Expect(changed.CountCondition(merges[i].CountSeen(results[i])));
            }
            else
            {
                Protect(
                    merges[i].Seen(results[i]),
                    results[i].KeyValues,
                    merges[i].CountSeen(results[i]),
                    remembers: source == store && store is not ILoomLocalStore && !fetches[i].KeysOnly,
                    queries[i].Source
                );
            }

            results[i] = merges[i].ResultOf(results[i], Revision);
            NoteSeen(results[i].KeyValues, at);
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

    /// <summary>
    /// Reads from the store at the transaction's one revision. If several first reads run concurrently, one of them
    /// sets that revision, and the others read again at it.
    /// </summary>
    private async ValueTask<RangeResult[]> FetchPinnedAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        RequireUnaffected(queries, at);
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

    private ValueTask<RangeResult[]> FetchAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at) =>
        at.IsForWrite ? FetchOutsideAsync(source, queries, at) : WatchAsync(FetchOutsideAsync(source, queries, at));

    private async ValueTask<RangeResult[]> FetchOutsideAsync(ILoomStore source, RangeQuery[] queries, ReadPosition at)
    {
        // Leave the run for this call, or the store would redirect the read back here.
        Running.Value = null;
        if (
            at.WritePlace is { } place
            && source == store
            && prefetch is not null
            && await prefetch.TryReadAsync(queries, place, ct).ConfigureAwait(false) is { } prefetched
        )
        {
            return prefetched;
        }

        return at.IsSynchronous
            ? Array.ConvertAll(queries, ((ILoomLocalStore)source).Range)
            : await RangeBatch.ReadAsync(source, queries, ReadConsistency.Local, ct).ConfigureAwait(false);
    }
}
