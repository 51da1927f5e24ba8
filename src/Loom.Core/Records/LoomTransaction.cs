using Loom.Store.Records;
using Loom.Store.Transactions;

namespace Loom;

/// <summary>
/// Collects conditions and operations of a transaction in reading order: When…, then operations, then Otherwise() and
/// the other branch. It also reads. <c>CommitAsync</c>, <c>CompleteAsync</c> and <c>HeartbeatAsync</c> give one to
/// each run of their function.
/// </summary>
public sealed partial class LoomTransaction
{
    private readonly List<Compare> compares = [];
    private readonly List<Operation> success = [];
    private readonly List<Operation> failure = [];
    private bool otherwise;

    internal LoomTransaction(TransactionReads reads) => (Reads, reads.Writes) = (reads, success);

    internal TransactionReads Reads { get; }

    /// <summary>A write depends on the date, and the store did not know the date of the cluster yet. The function then runs once more.</summary>
    internal bool LacksDate { get; set; }

    internal Reader Reader => new(Reads.Store, Reads);

    /// <summary>Adds a condition; all must hold. The store checks it against the state before the transaction.</summary>
    /// <exception cref="InvalidOperationException"><see cref="Otherwise"/> was called before.</exception>
    public LoomTransaction When(Compare compare) =>
        otherwise ? throw TransactionErrors.ConditionAfterOtherwise() : Append(compares, compare);

    /// <summary>Operations from here on run when a condition does not hold. Reads see only the writes of this branch.</summary>
    public LoomTransaction Otherwise()
    {
        lock (Reads.Gate)
        {
            (otherwise, Reads.Writes) = (true, failure);
            return this;
        }
    }

    /// <summary>Puts a value.</summary>
    public LoomTransaction Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long lease = 0) =>
        Add(new PutOperation(key, value) { Lease = lease });

    /// <summary>Deletes a key.</summary>
    public LoomTransaction Delete(ReadOnlyMemory<byte> key) => Delete(KeyRange.Single(key));

    /// <summary>Deletes a range.</summary>
    public LoomTransaction Delete(KeyRange range) => Add(new DeleteOperation(range));

    /// <summary>Reads a key when the transaction is applied, into <see cref="TransactionResult.Results"/>.</summary>
    public LoomTransaction Get(ReadOnlyMemory<byte> key) =>
        Add(new RangeOperation(new RangeQuery(KeyRange.Single(key))));

    /// <summary>Reads a range when the transaction is applied, into <see cref="TransactionResult.Results"/>.</summary>
    public LoomTransaction Range(RangeQuery query) => Add(new RangeOperation(query));

    /// <summary>Reads a key now. The commit holds only if the key is unchanged, or still absent.</summary>
    /// <returns>Null: it is absent. A pair that this transaction has put has the revision <see cref="long.MaxValue"/>.</returns>
    /// <exception cref="InvalidOperationException">The function has returned.</exception>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key) => Reader.GetAsync(key);

    /// <summary>Reads a range now. The commit holds only if no key of it has changed, entered or left.</summary>
    /// <param name="query">
    /// Sorted by key, and without filters by revision. With a limit, the transaction reads and protects one key more.
    /// <see cref="RangeResult.TotalCount"/> is then at most the limit plus one.
    /// </param>
    /// <exception cref="InvalidOperationException">The function has returned.</exception>
    /// <exception cref="LoomException">TooManyOperations: the function has read more than 10,000 keys and ranges.</exception>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return Reads.RangeAsync(Reads.Store, query);
    }

    /// <summary>Nests a transaction.</summary>
    public LoomTransaction Nested(Transaction transaction) => Add(new NestedOperation(transaction));

    /// <summary>Adds any operation.</summary>
    public LoomTransaction Add(Operation operation) => Append(otherwise ? failure : success, operation);

    /// <summary>Adds a write, and drops the earlier ones that it replaces. For a caller that needs no results.</summary>
    internal void Fold(Operation write)
    {
        lock (Reads.Gate)
        {
            Operation[] all = success.Count == 0 ? [write] : LastWrites.Flat([.. success, write]);
            success.Clear();
            success.AddRange(all);
        }
    }

    internal Transaction Build() => new(compares.ToArray(), success.ToArray(), failure.ToArray());

    private LoomTransaction Append<T>(List<T> list, T item)
    {
        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            list.Add(item);
            return this;
        }
    }
}
