using Loom.Core.Records;
using Loom.Core.Transactions;

namespace Loom.LowLevel;

/// <summary>
/// Builds a <see cref="Transaction"/> for <c>TransactAsync</c> in reading order: the conditions, the operations for
/// when they all hold, and after <see cref="Otherwise"/> the operations for when one does not. It reads nothing itself.
/// </summary>
/// <remarks>
/// Its values are text or bytes, as in etcd. For typed values and maps, use <c>CommitAsync</c>, which keeps indexes
/// right, and keeps the JSON properties that your type does not know.
/// </remarks>
public sealed class TransactionBuilder
{
    private readonly List<Compare> conditions = [];
    private readonly List<Operation> success = [];
    private readonly List<Operation> failure = [];
    private bool isInFailureBranch;

    internal TransactionBuilder() { }

    /// <summary>Adds a condition. The store checks all conditions against its state before the transaction.</summary>
    /// <param name="condition">For example <c>Conditions.Missing("leader")</c>.</param>
    /// <exception cref="InvalidOperationException"><see cref="Otherwise"/> was called before.</exception>
    public TransactionBuilder When(Compare condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        if (isInFailureBranch)
        {
            throw TransactionErrors.ConditionAfterOtherwise();
        }

        conditions.Add(condition);
        return this;
    }

    /// <summary>
    /// Begins the other branch: the operations from here on are applied if a condition does not hold.
    /// </summary>
    public TransactionBuilder Otherwise()
    {
        isInFailureBranch = true;
        return this;
    }

    /// <summary>Adds a put of bytes to the current branch. One branch may write each key only once.</summary>
    public TransactionBuilder Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, LeaseId lease = default) =>
        Add(new PutOperation(key, value) { Lease = lease });

    /// <summary>Adds a put of text, as UTF-8, to the current branch. One branch may write each key only once.</summary>
    public TransactionBuilder Put(string key, string value, LeaseId lease = default) =>
        Put(KeyText.Bytes(key), KeyText.Strict.GetBytes(value), lease);

    /// <summary>Adds the delete of one key to the current branch.</summary>
    public TransactionBuilder Delete(string key) => Delete(KeyRange.Single(key));

    /// <summary>Adds the delete of a range to the current branch.</summary>
    public TransactionBuilder Delete(KeyRange range) => Add(new DeleteOperation(range));

    /// <summary>
    /// Adds the read of one key to the current branch. The store makes it when it applies the transaction, and returns
    /// a <see cref="RangeResult"/> for it in <see cref="TransactionResult.Results"/>.
    /// </summary>
    public TransactionBuilder AddRead(string key) => AddRead(KeyRange.Single(key));

    /// <summary>
    /// Adds the read of a range to the current branch. The store makes it when it applies the transaction, and returns
    /// a <see cref="RangeResult"/> for it in <see cref="TransactionResult.Results"/>.
    /// </summary>
    public TransactionBuilder AddRead(RangeQuery query) => Add(new RangeOperation(query));

    /// <summary>Adds any operation to the current branch, such as a put with options or a nested transaction.</summary>
    public TransactionBuilder Add(Operation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        List<Operation> branch = isInFailureBranch ? failure : success;
        branch.Add(operation);
        return this;
    }

    internal Transaction Build() => new([.. conditions], [.. success], [.. failure]);
}
