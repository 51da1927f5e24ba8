using System.Runtime.ExceptionServices;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>What one run of a function has read and written, as one transaction for the store. The reads become its conditions (X1).</summary>
/// <param name="run">The run.</param>
/// <param name="error">What the function has thrown. The commit then writes nothing, and only checks the reads.</param>
internal sealed class Commit(LoomTransaction run, ExceptionDispatchInfo? error)
{
    private readonly IReadOnlyList<Operation> writes = error is null ? LastWrites.Of(run.Reads.Writes.All) : [];
    private readonly TransactionReads reads = run.Reads;

    public bool IsEmpty => writes.Count == 0;

    /// <summary>The caller gets this exception if the conditions hold.</summary>
    public ExceptionDispatchInfo? Error => error;

    /// <summary>The leases that its puts with a time to live still need, or null if it has no such put.</summary>
    public PendingLeases? Leases => error is null ? run.Leases : null;

    /// <summary>The maps that it puts records into.</summary>
    public IReadOnlyCollection<MapIndexes> Maps => error is null ? run.Maps : [];

    /// <summary>A key that was read, for a message.</summary>
    public string Subject => reads.Set.Conditions is [{ } first, ..] ? KeyText.Of(first.Range.Start) : "";

    /// <summary>The keys and ranges that it both reads and writes. Two commits that share one would conflict.</summary>
    /// <param name="includesAllReads">Adds what it only reads, for a call that keeps losing against the writers of that.</param>
    public KeyRange[] ContendedKeys(bool includesAllReads)
    {
        List<KeyRange> written = ToTransaction(null).Written();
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
            if (read.Target == CompareTarget.Mod && (includesAllReads || ChangesRange(written, read.Range)))
            {
                keys.Add(read.Range);
            }
        }

        return [.. keys];
    }

    public Transaction ToTransaction(StoreHistory? history) =>
        new(reads.Set.Conditions, writes, []) { History = history };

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
