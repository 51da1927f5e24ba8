using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// Turns what one run of a function has read and written into one transaction for the store (X1). The reads become its
/// conditions. If there are too many for one list, they go into a nested guard, which refuses the transaction instead.
/// </summary>
internal sealed class Commit
{
    /// <summary>Nested writes take their share of what the longest list of a transaction leaves, so this one stays short.</summary>
    private const int MaxPlainConditions = 16;

    private readonly IReadOnlyList<Operation> writes;
    private readonly ReadSet reads;

    /// <summary>The reads are the transaction's own conditions, and need no guard.</summary>
    private readonly bool isPlain;

    public Commit(LoomTransaction run)
    {
        reads = run.Reads.Set;
        if (reads.Count > ReadSet.MaxConditions)
        {
            throw TransactionErrors.TooManyReads();
        }

        writes = LastWrites.Of(run.Reads.Writes);
        isPlain = reads.Count <= Math.Max(MaxPlainConditions, writes.Count);
        Leases = run.Leases;
    }

    public bool IsEmpty => writes.Count == 0;

    /// <summary>The leases that its puts with a time to live still need, or null if it has no such put.</summary>
    public PendingLeases? Leases { get; }

    /// <summary>A key that was read, for a message.</summary>
    public string Subject => KeyText.Of(reads.Conditions[0].Range.Start);

    /// <summary>
    /// The keys and ranges that it both reads and writes. Two commits that share one would conflict, so they take
    /// turns. All callers take them in this order, so none waits in a circle.
    /// </summary>
    public List<string> Turns()
    {
        List<KeyRange> written = new Transaction([], writes, []).Written();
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

    public Transaction ToTransaction() =>
        isPlain ? new Transaction(reads.Conditions, writes, []) : new Transaction([], [.. writes, reads.Guard()], []);

    /// <summary>Whether the store has applied nothing, because a read has changed.</summary>
    public bool IsConflict(TransactionResult result) => isPlain && !result.Succeeded;

    /// <summary>Whether the store has refused the transaction because a read has changed.</summary>
    public bool IsConflict(LoomException refusal) => !isPlain && refusal.Code == LoomErrorCode.Conflict;
}
