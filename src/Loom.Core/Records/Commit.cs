using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// What one run of a function has read and wants to write, as one transaction (X1). A conflict and a condition of the
/// caller's that fails have different outcomes, so they stay apart when the response to a retry has no results (P2).
/// </summary>
internal sealed class Commit
{
    /// <summary>Nested writes take their share of what the longest list of a transaction leaves, so this one stays short.</summary>
    private const int MaxPlainConditions = 16;

    private readonly Transaction own;
    private readonly ReadSet reads;

    /// <summary>The reads are the only conditions, so a transaction that has not succeeded is a conflict.</summary>
    private readonly bool isPlain;

    public Commit(Transaction built, ReadSet reads)
    {
        if (reads.Count > ReadSet.MaxConditions)
        {
            throw TransactionErrors.TooManyReads();
        }

        this.reads = reads;
        own = LastWrites.Of(built);
        isPlain = own.Compares.Count == 0 && reads.Count <= Math.Max(MaxPlainConditions, own.Success.Count);
    }

    public bool IsEmpty => own is { Compares: [], Success: [] };

    /// <summary>A key that was read, for a message.</summary>
    public string Subject => KeyText.Of(reads.Conditions[0].Range.Start);

    /// <inheritdoc cref="Transaction.Written"/>
    public List<KeyRange> Written() => own.Written();

    /// <summary>
    /// The keys and ranges that it both reads and writes. Two commits that share one would conflict, so they take
    /// turns. All callers take them in this order, so none waits in a circle.
    /// </summary>
    public List<string> Turns(List<KeyRange> written)
    {
        List<string> turns = new(1);
        foreach (Compare read in reads.Conditions)
        {
            foreach (KeyRange key in written)
            {
                if (key.IsSingle && read.Range.Contains(key.Start.Span))
                {
                    turns.Add(KeyText.Of(read.Range.Start));
                    break;
                }
            }
        }

        return turns.Count < 2 ? turns : [.. turns.Distinct().Order(StringComparer.Ordinal)];
    }

    public Transaction ToTransaction()
    {
        if (isPlain)
        {
            return new Transaction(reads.Conditions, own.Success, []);
        }

        if (reads.Count == 0)
        {
            return own;
        }

        Operation guard = reads.Guard();
        return own with
        {
            Success = [.. own.Success, guard],
            Failure = own.Compares.Count == 0 ? [] : [.. own.Failure, guard],
        };
    }

    /// <summary>The result of the caller's operations alone. Null: a conflict, and nothing was applied.</summary>
    public TransactionResult? ResultOf(TransactionResult result)
    {
        int count = (result.Succeeded ? own.Success : own.Failure).Count;
        return isPlain && !result.Succeeded ? null
            : result.Results.Count > count ? result with { Results = [.. result.Results.Take(count)] }
            : result;
    }

    /// <summary>Whether the store refused the transaction because a read has changed.</summary>
    public bool IsConflict(LoomException refusal) =>
        refusal.Code == LoomErrorCode.Conflict && !isPlain && reads.Count > 0;
}
