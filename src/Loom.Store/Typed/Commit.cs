using System.Runtime.CompilerServices;

namespace Loom.Store.Typed;

/// <summary>
/// One build of a transaction whose writes rest on what this replica had at that moment. Each such write is nested
/// under its own conditions. If they do not hold, the store refuses the whole transaction, and it is built again. So
/// <see cref="TransactionResult.Succeeded"/> speaks of the caller's conditions alone, also when the answer of a retry
/// has lost its results (P2).
/// </summary>
internal sealed class Commit
{
    /// <summary>A read of this revision makes the store refuse a transaction (FutureRevision), on every replica.</summary>
    private const long Never = long.MaxValue;

    private static readonly ConditionalWeakTable<TransactionBuilder, Commit> Running = [];

    /// <summary>The keys that were read. All callers take their turns in this order, so none waits in a circle.</summary>
    private readonly SortedSet<string> keys = new(StringComparer.Ordinal);

    /// <summary>The key of each write that rests on a read.</summary>
    private readonly Dictionary<Operation, string> writes = new(ReferenceEqualityComparer.Instance);

    private Commit(ILoomStore store) => Store = store;

    public ILoomStore Store { get; }

    /// <summary>The commit that a builder belongs to; null: its transaction is not built again.</summary>
    public static Commit? Of(TransactionBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return Running.TryGetValue(builder, out Commit? commit) ? commit : null;
    }

    public static Commit Require(TransactionBuilder builder, string what) =>
        Of(builder)
        ?? throw new InvalidOperationException(
            $"{what} reads the old value, so the transaction may have to be built again. Nothing was applied. Use CommitAsync in place of TransactAsync, or use PutIfUnchanged."
        );

    /// <summary>The write as one operation that is applied under its conditions, or refuses all.</summary>
    public static NestedOperation OrRefuse(string key, Transaction write) =>
        new(
            write with
            {
                Failure =
                [
                    new RangeOperation(new RangeQuery(KeyText.Single(key)) { Revision = Never, CountOnly = true }),
                ],
            }
        );

    public static ValueTask<TransactionResult> RunAsync(
        Writer writer,
        Action<TransactionBuilder> build,
        CancellationToken ct
    ) => RunAsync(writer.Store, writer.TransactAsync, build, ct);

    /// <summary>With a sender that may add to each transaction, as a job does.</summary>
    public static async ValueTask<TransactionResult> RunAsync(
        ILoomStore store,
        Func<Transaction, CancellationToken, ValueTask<TransactionResult>> send,
        Action<TransactionBuilder> build,
        CancellationToken ct
    )
    {
        ArgumentNullException.ThrowIfNull(build);
        using Attempts attempts = new(store, Attempts.DefaultPatience, ct);
        ValueTask<(Commit, Transaction)> BuildAsync() => attempts.DecideAsync(() => Build(store, build));

        // Only a build tells which keys to queue for. After a wait, what it has read is stale.
        (Commit commit, Transaction transaction) = await BuildAsync().ConfigureAwait(false);
        bool isStale = false;
        foreach (string key in commit.keys)
        {
            isStale |= await attempts.QueueAsync(key).ConfigureAwait(false);
        }

        for (; ; isStale = true)
        {
            if (isStale)
            {
                (commit, transaction) = await BuildAsync().ConfigureAwait(false);
            }

            try
            {
                return await send(transaction, ct).ConfigureAwait(false);
            }
            catch (LoomException fault) when (fault.Code == LoomErrorCode.FutureRevision && commit.keys.Count > 0)
            {
                if (ReadsBeyond(transaction, store.Status.Revision.Number))
                {
                    throw;
                }

                await attempts.LoseAsync(string.Join("' or '", commit.keys)).ConfigureAwait(false);
            }
        }
    }

    public TransactionBuilder Add(TransactionBuilder builder, string key, Transaction write)
    {
        NestedOperation operation = OrRefuse(key, write);
        keys.Add(key);
        writes.Add(operation, key);
        return builder.Add(operation);
    }

    private static (Commit, Transaction) Build(ILoomStore store, Action<TransactionBuilder> build)
    {
        TransactionBuilder builder = new();
        Commit commit = new(store);
        Running.Add(builder, commit);
        try
        {
            build(builder);
            Transaction transaction = builder.Build();
            commit.RequireEachKeyOnce(transaction.Success);
            commit.RequireEachKeyOnce(transaction.Failure);
            return (commit, transaction);
        }
        finally
        {
            Running.Remove(builder);
        }
    }

    /// <summary>
    /// The store, like etcd, takes a nested delete after a nested put of the same key. But the delete was planned without
    /// the put, and would leave its index entries behind.
    /// </summary>
    private void RequireEachKeyOnce(IReadOnlyList<Operation> branch)
    {
        HashSet<string> written = [];
        foreach (Operation operation in branch)
        {
            if (writes.TryGetValue(operation, out string? key) && !written.Add(key))
            {
                throw TypedFaults.WrittenTwice(key);
            }
        }
    }

    /// <summary>Whether a read of the caller's own may be the reason for the refusal.</summary>
    private static bool ReadsBeyond(Transaction transaction, long revision) =>
        transaction
            .Success.Concat(transaction.Failure)
            .Any(operation =>
                operation is NestedOperation nested
                    ? ReadsBeyond(nested.Transaction, revision)
                    : operation is RangeOperation { Query.Revision: not Never and var read } && read > revision
            );
}
