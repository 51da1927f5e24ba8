using System.Runtime.ExceptionServices;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Turns one finished run of a transaction's function into a transaction for the store: its reads become the
/// conditions, and its writes the operations (rule X1).
/// </summary>
/// <param name="run">The transaction object through which the function has read and written.</param>
/// <param name="error">The exception that the function has thrown, or null. With an exception, the commit writes
/// nothing and only checks the reads. The same holds after a rollback.</param>
internal sealed class Commit(LoomTransaction run, ExceptionDispatchInfo? error)
{
    private readonly IReadOnlyList<Operation> writes =
        error is null && !run.Reads.IsRolledBack ? LastWrites.Of(run.Reads.Writes.All) : [];
    private readonly TransactionReads reads = run.Reads;

    /// <summary>Whether the commit writes nothing.</summary>
    public bool IsEmpty => writes.Count == 0;

    /// <summary>
    /// The exception that the transaction's function has thrown, or null. The caller gets it only if the data that the
    /// function has read is still unchanged.
    /// </summary>
    public ExceptionDispatchInfo? Error => error;

    /// <summary>The leases that puts with a time to live still need, or null if there is no such put.</summary>
    public PendingLeases? Leases => KeepsWrites ? run.Leases : null;

    /// <summary>The maps whose records the commit writes.</summary>
    public IReadOnlyCollection<MapIndexes> Maps => KeepsWrites ? run.Maps : [];

    /// <summary>The first key that the transaction has read, as text for an error message.</summary>
    public string Subject => reads.Set.Conditions is [{ } first, ..] ? KeyText.Of(first.Range.Start) : "";

    private bool KeepsWrites => error is null && !reads.IsRolledBack;

    /// <summary>
    /// Returns the keys and ranges that the commit both reads and writes. Two concurrent commits that share one of them
    /// would conflict.
    /// </summary>
    /// <param name="includesAllReads">Whether to add what the commit only reads. That is for a call that keeps losing
    /// against the writers of those keys.</param>
    public KeyRange[] ContendedKeys(bool includesAllReads)
    {
        List<KeyRange> written = ToTransaction().Written();
        List<KeyRange> keys = new(written.Count);
        foreach (KeyRange key in written)
        {
            // The bytes of a written key may be the caller's, who can reuse them when its call has ended.
            if (key.IsSingle && reads.RevisionOf(key) >= 0)
            {
                keys.Add(KeyRange.Single(key.Start.ToArray()));
            }
        }

        foreach (Compare read in reads.Set.Conditions)
        {
            // Most writes to its range do not conflict with the matches of a query, so only a loser waits for them.
            bool mayConflict = read.Source != RangeSource.Matches || reads.FollowsLoss;
            if (
                mayConflict
                && reads.Set.RangeReadBy(read) is { } range
                && (includesAllReads || ChangesRange(written, range))
            )
            {
                keys.Add(range);
            }
        }

        return [.. keys];
    }

    public Transaction ToTransaction() => new(reads.Set.Conditions, writes, []);

    /// <summary>
    /// Returns whether a written key lies in a range that was read, or may change an index entry in it.
    /// </summary>
    private static bool ChangesRange(List<KeyRange> written, KeyRange read)
    {
        if (read.IsSingle)
        {
            return false;
        }

        foreach (KeyRange key in written)
        {
            if (key.IsSingle && (read.Contains(key.Start.Span) || MapKeys.MayDerive(key, read)))
            {
                return true;
            }
        }

        return false;
    }
}
