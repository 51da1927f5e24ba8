using Loom.Store.Transactions;

namespace Loom.Store;

/// <summary>
/// Collects conditions and operations of a transaction in reading order: When…, then operations, then Otherwise() and
/// the other branch. In <c>CommitAsync</c>, <c>CompleteAsync</c> and <c>HeartbeatAsync</c> it also reads.
/// </summary>
public sealed class TransactionBuilder
{
    /// <summary>Why <c>TransactAsync</c> takes no async function. As an Action, it would end at its first await.</summary>
    internal const string NotAsync = "TransactAsync takes no async function. Use CommitAsync.";

    private readonly List<Compare> compares = [];
    private readonly List<Operation> success = [];
    private readonly List<Operation> failure = [];
    private bool otherwise;

    /// <summary>A builder without reads. It is not safe from several threads.</summary>
    public TransactionBuilder() { }

    internal TransactionBuilder(TransactionReads reads) => (Reads, reads.Writes) = (reads, success);

    /// <summary>Null: the transaction is built once, and so cannot read.</summary>
    internal TransactionReads? Reads { get; }

    /// <summary>Adds a condition; all must hold. The store checks it against the state before the transaction.</summary>
    /// <exception cref="InvalidOperationException"><see cref="Otherwise"/> was called before.</exception>
    public TransactionBuilder When(Compare compare) =>
        otherwise ? throw TransactionErrors.ConditionAfterOtherwise() : Append(compares, compare);

    /// <summary>Operations from here on run when a condition does not hold. Reads see only the writes of this branch.</summary>
    public TransactionBuilder Otherwise()
    {
        otherwise = true;
        Reads?.Writes = failure;
        return this;
    }

    /// <summary>Puts a value.</summary>
    public TransactionBuilder Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long lease = 0) =>
        Add(new PutOperation(key, value) { Lease = lease });

    /// <summary>Deletes a range.</summary>
    public TransactionBuilder Delete(KeyRange range) => Add(new DeleteOperation(range));

    /// <summary>Reads a key when the transaction is applied, into <see cref="TransactionResult.Results"/>.</summary>
    public TransactionBuilder Get(ReadOnlyMemory<byte> key) =>
        Add(new RangeOperation(new RangeQuery(KeyRange.Single(key))));

    /// <summary>Reads a range when the transaction is applied, into <see cref="TransactionResult.Results"/>.</summary>
    public TransactionBuilder Range(RangeQuery query) => Add(new RangeOperation(query));

    /// <summary>Reads a key now. The commit holds only if the key is unchanged, or still absent.</summary>
    /// <returns>Null: it is absent. A pair that this transaction has put has the revision <see cref="long.MaxValue"/>.</returns>
    /// <exception cref="InvalidOperationException">This is <c>TransactAsync</c>, or the function has returned.</exception>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key)
    {
        TransactionReads reads = RequireReads("GetAsync");
        return new(reads.Get(reads.Store, key));
    }

    /// <summary>Reads a range now. The commit holds only if no key of it has changed, entered or left.</summary>
    /// <param name="query">
    /// Sorted by key, and without filters by revision. With a limit, the transaction reads and protects one key more.
    /// <see cref="RangeResult.Count"/> is then at most the limit plus one.
    /// </param>
    /// <exception cref="InvalidOperationException">This is <c>TransactAsync</c>, or the function has returned.</exception>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        TransactionReads reads = RequireReads("RangeAsync");
        return new(reads.Range(reads.Store, query));
    }

    /// <summary>Nests a transaction.</summary>
    public TransactionBuilder Nested(Transaction transaction) => Add(new NestedOperation(transaction));

    /// <summary>Adds any operation.</summary>
    public TransactionBuilder Add(Operation operation) => Append(otherwise ? failure : success, operation);

    /// <summary>The transaction.</summary>
    public Transaction Build() => new(compares.ToArray(), success.ToArray(), failure.ToArray());

    internal TransactionReads RequireReads(string what) => Reads ?? throw TransactionErrors.NotInCommit(what);

    private TransactionBuilder Append<T>(List<T> list, T item)
    {
        if (Reads is null)
        {
            list.Add(item);
            return this;
        }

        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            list.Add(item);
            return this;
        }
    }

    /// <summary>Runs a function that builds a transaction once.</summary>
    /// <exception cref="InvalidOperationException">The function reads the store, and writes without any condition.</exception>
    internal static Transaction Run(Action<TransactionBuilder> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        TransactionBuilder builder = new();
        TransactionReads.HasReadOnThread = false;
        build(builder);
        Transaction transaction = builder.Build();
        return
            TransactionReads.HasReadOnThread
            && transaction.Compares.Count == 0
            && transaction.Success.Any(one => one is PutOperation or DeleteOperation)
            ? throw Transactions.TransactionErrors.WritesWithoutCondition()
            : transaction;
    }
}
