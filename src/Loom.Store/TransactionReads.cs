using Loom.Store.Transactions;

namespace Loom.Store;

/// <summary>
/// The reads of one run of a transaction's function. All see the revision of the first one, and the function's own
/// writes. Each is noted for the commit (X1, X2). While the function runs, <see cref="Current"/> follows its awaits,
/// so that a store can send its plain reads here. Safe from any thread.
/// </summary>
internal sealed class TransactionReads(ILoomStore store, CancellationToken ct)
{
    private static readonly AsyncLocal<TransactionReads?> Running = new();

    private volatile bool hasEnded;

    /// <summary>The run whose function is the caller. A task that the function has left behind belongs to none.</summary>
    public static TransactionReads? Current => Running.Value is { hasEnded: false } reads ? reads : null;

    /// <summary>Set by each read on this thread. By it a synchronous builder of a transaction is known to have read.</summary>
    [field: ThreadStatic]
    public static bool HasReadOnThread { get; set; }

    public ILoomStore Store => store;

    /// <summary>Guards this object and its builder: the function may use both from several tasks.</summary>
    public Lock Gate { get; } = new();

    public ReadSet Set { get; } = new();

    /// <summary>The operations of the branch that the function is building.</summary>
    public IReadOnlyList<Operation> Writes { get; set; } = [];

    /// <summary>The revision of all reads; 0: there was none yet.</summary>
    public long Revision { get; private set; }

    /// <summary>A read was tried, so what the function did may rest on a replica that is behind.</summary>
    public bool HasRead { get; private set; }

    /// <summary>A read found its revision compacted. The run does not count, even if the function caught the error.</summary>
    public bool IsCompacted { get; private set; }

    /// <summary>A plain write was refused. The commit fails too, because the function may not have awaited that write.</summary>
    public bool TriedToWrite { get; private set; }

    /// <summary>Until the calling async method returns, its calls belong to this run, or with null to none.</summary>
    public static void Enter(TransactionReads? reads) => Running.Value = reads;

    /// <summary>
    /// The current run, if it is on this decorator. Reads must join it above the decorator, which may change keys and
    /// values. An <see cref="IStoreView"/> sends its reads here by itself.
    /// </summary>
    public static TransactionReads? OfDecorator(ILoomStore source) =>
        source is not IStoreView && Current is { } reads && ReferenceEquals(reads.Store, source) ? reads : null;

    /// <summary>Refuses a write that a function makes beside its transaction.</summary>
    public static void ThrowIfInside(ILoomStore written)
    {
        if (Current is { } reads && reads.MayBeOn(written))
        {
            reads.TriedToWrite = true;
            throw TransactionErrors.WritesDirectly();
        }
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

    /// <summary>The revision of the reads, which is <paramref name="now"/> if there was none yet.</summary>
    public Revision Pin(ILoomStore source, Revision now)
    {
        lock (Gate)
        {
            Begin(source);
            return new Revision(Revision = Revision == 0 ? now.Number : Revision);
        }
    }

    public KeyValue? Get(ILoomStore source, ReadOnlyMemory<byte> key)
    {
        lock (Gate)
        {
            Begin(source);
            RangeQuery query = new(KeyRange.Single(key)) { Revision = new Revision(Revision) };

            // Most reads come before all writes, and need no merging.
            bool isStored = Writes.Count == 0;
            RangeResult read = isStored ? FetchPinned(source, query) : Read(source, query);
            if (isStored)
            {
                Protect(query.Range, read);
            }

            return read.Pairs is [{ } pair] ? pair : null;
        }
    }

    /// <param name="source">The store, or a view of it. Its user's rights count for this read.</param>
    /// <param name="query">With a limit, the read ends one key later, and the count includes no key behind that.</param>
    public RangeResult Range(ILoomStore source, RangeQuery query)
    {
        lock (Gate)
        {
            Begin(source);
            if (query.Revision.Number > 0 && Revision == 0)
            {
                Revision = Fetch(source, new(KeyRange.Single(query.Range.Start)) { CountOnly = true }).Revision.Number;
            }

            // History cannot change, so it needs no condition.
            return query.Revision.Number > Revision ? throw TransactionErrors.Unprotected("a read of a later revision")
                : query.Revision.Number > 0 && query.Revision.Number < Revision ? Fetch(source, query)
                : IsInKeyOrder(query) ? Read(source, query)
                : throw TransactionErrors.Unprotected("a read that is filtered by revision or not sorted by key");
        }
    }

    /// <summary>The reads of a read-only transaction that the function has made.</summary>
    public TransactionResult Transact(ILoomStore source, Transaction transaction, Revision now)
    {
        if (transaction.Compares.Count > 0)
        {
            throw TransactionErrors.Unprotected("another transaction with conditions");
        }

        OperationResult[] results =
        [
            .. transaction.Success.Select(read => Range(source, ((RangeOperation)read).Query)),
        ];
        return new TransactionResult
        {
            Revision = Pin(source, now),
            Succeeded = true,
            Results = results,
        };
    }

    private static bool IsInKeyOrder(RangeQuery query) => query.SortTarget == SortTarget.Key && !query.IsFiltered;

    /// <summary>The part of the range that a read with a limit has seen.</summary>
    private static KeyRange Seen(RangeQuery query, RangeResult stored) =>
        !stored.More ? query.Range
        : query.SortOrder == SortOrder.Descend ? query.Range with { Start = stored.Pairs[^1].Key }
        : query.Range with { End = (byte[])[.. stored.Pairs[^1].Key.Span, 0] };

    private static RangeResult Shape(RangeQuery query, IReadOnlyList<KeyValue> pairs, long revision)
    {
        bool more = !query.CountOnly && query.Limit > 0 && pairs.Count > query.Limit;
        long count = more ? query.Limit + 1 : pairs.Count;
        pairs =
            query.CountOnly ? []
            : more ? [.. pairs.Take((int)query.Limit)]
            : pairs;
        return new RangeResult
        {
            Revision = new Revision(revision),
            Pairs = query.KeysOnly ? [.. pairs.Select(pair => pair with { Value = default })] : pairs,
            More = more,
            Count = count,
        };
    }

    private bool IsOn(ILoomStore other) =>
        ReferenceEquals(store, other)
        || (store is IStoreView own && other is IStoreView view && own.Shared == view.Shared);

    /// <summary>A decorator shows its replica by its cluster. If it wraps that too, it may be on any store.</summary>
    private bool MayBeOn(ILoomStore other) =>
        IsOn(other)
        || (other is IStoreView bare && (store.Cluster is not IStorePart cluster || cluster.Shared == bare.Shared));

    private RangeResult Fetch(ILoomStore source, RangeQuery query)
    {
        // The store must not send this read back here, even if a decorator makes it later and on another thread.
        TransactionReads? running = Running.Value;
        Enter(null);
        try
        {
            return source is ILoomReplica replica
                ? replica.Range(query)
                : source.RangeAsync(query, ReadConsistency.Local, ct).AsTask().GetAwaiter().GetResult();
        }
        finally
        {
            Enter(running);
        }
    }

    private void Begin(ILoomStore source)
    {
        ThrowIfEnded();
        HasRead = true;
        if (!IsOn(source))
        {
            throw TransactionErrors.Unprotected("a read of another store, or a direct read through a decorator");
        }
    }

    private RangeResult Read(ILoomStore source, RangeQuery query)
    {
        Operation[] writes = OwnWrites.Within(query.Range, Writes);

        // One key more than the limit tells whether there are more. Own deletes may hide some of those that are read.
        long limit = ReadSet.MaxConditions + 1;
        if (query is { CountOnly: false, Limit: > 0 } && OwnWrites.MostDeleted(writes) is { } deleted)
        {
            limit = Math.Min(limit, Math.Min(query.Limit, limit) + 1 + deleted);
        }

        RangeResult stored = FetchPinned(
            source,
            query with
            {
                Revision = new Revision(Revision),
                Limit = limit,
                CountOnly = false,
                KeysOnly = query.KeysOnly || query.CountOnly,
            }
        );
        KeyRange seen = Seen(query, stored);
        Protect(seen, stored);
        if (writes.Length == 0)
        {
            return Shape(query, stored.Pairs, Revision);
        }

        List<KeyValue> pairs = OwnWrites.Apply(writes, seen, stored.Pairs);
        if (query.SortOrder == SortOrder.Descend)
        {
            pairs.Reverse();
        }

        return Shape(query, pairs, Revision);
    }

    private void Protect(KeyRange seen, RangeResult stored)
    {
        if (Set.Count <= ReadSet.MaxConditions)
        {
            Set.AddRange(seen, stored.Pairs, Revision);
        }

        if (Set.Count > ReadSet.MaxConditions)
        {
            throw TransactionErrors.TooManyReads();
        }
    }

    private RangeResult FetchPinned(ILoomStore source, RangeQuery query)
    {
        try
        {
            RangeResult stored = Fetch(source, query);
            Revision = Revision == 0 ? stored.Revision.Number : Revision;
            return stored;
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.Compacted)
        {
            IsCompacted = true;
            throw;
        }
    }
}
