using Loom.Raft.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Reads;

/// <summary>
/// The keys on which the result of a linearizable read depends. With a read lease, the read waits only for pending
/// writes that may change one of them (rule G7). The default scope is the whole state, including leases, users and
/// members.
/// </summary>
internal readonly struct ReadScope
{
    /// <summary>
    /// A command with more ranges than this counts as a write of all keys. That bounds the work of a read.
    /// </summary>
    private const int MaxWrittenRanges = 64;

    /// <summary>The work for which a read may compare its ranges with pending writes: about 10,000 short pairs.</summary>
    private const long ComparisonBudget = 1 << 20;

    private static readonly KeyRange[] AllKeys = [KeyRange.All];

    private readonly KeyRange one;
    private readonly IReadOnlyList<KeyRange>? many;

    public ReadScope(KeyRange range) => one = range;

    public ReadScope(IReadOnlyList<KeyRange> ranges) => many = ranges;

    private bool IsWholeState => many is null && one.Start.IsEmpty;

    /// <summary>Returns the keys on which the result of a range query depends.</summary>
    /// <param name="query">The read.</param>
    /// <param name="applied">The revision of this replica. A read of a later revision depends on all keys, because any
    /// write may be the one that makes that revision.</param>
    public static ReadScope Of(RangeQuery query, long applied) => new(RangeOf(query, applied));

    /// <inheritdoc cref="Of(RangeQuery, long)"/>
    public static ReadScope Of(Transaction query, long applied)
    {
        List<KeyRange> ranges = [];
        AddRead(query, applied, ranges);

        // A transaction that reads no key asks only for the revision, which any write may change.
        return new ReadScope(ranges.Count == 0 ? AllKeys : ranges);
    }

    /// <summary>
    /// Returns whether the leased prefixes contain all keys of this scope, so that a lease may serve the read
    /// (rule G9).
    /// </summary>
    public bool IsWithin(LeasedKeys leased)
    {
        if (leased.IsWholeState)
        {
            return true;
        }

        if (many is null)
        {
            return leased.Contain(one);
        }

        for (int i = 0; i < many.Count; i++)
        {
            if (!leased.Contain(many[i]))
            {
                return false;
            }
        }

        return many.Count > 0;
    }

    /// <summary>
    /// Returns the index of the newest log entry that may change the keys of this read, and that must be applied before
    /// the read lease may serve it. Returns 0 if the read need not wait.
    /// </summary>
    public long IndexBy(ReadLease lease)
    {
        if (IsWholeState)
        {
            return lease.Index > lease.Applied ? lease.Index : 0;
        }

        // Most reads meet no pending write, and must not allocate.
        WorkMeter? meter = lease.Newest?.Index > lease.Applied ? new(ComparisonBudget) : null;
        return lease.IndexFor((Scope: this, Meter: meter), static (entry, read) =>
            read.Scope.MustAwait(entry, read.Meter!)
        );
    }

    private static KeyRange RangeOf(RangeQuery query, long applied) =>
        query.Revision.Number > applied ? KeyRange.All : query.Range;

    private static void AddRead(Transaction transaction, long applied, List<KeyRange> ranges)
    {
        ranges.AddRange(transaction.Compares.Select(compare => compare.Range));
        foreach (Operation operation in transaction.Success.Concat(transaction.Failure))
        {
            if (operation is NestedOperation nested)
            {
                AddRead(nested.Transaction, applied, ranges);
            }
            else if (operation is not ConflictOperation)
            {
                ranges.Add(operation is RangeOperation read ? RangeOf(read.Query, applied) : KeyRange.All);
            }
        }
    }

    private static KeyRange[] WrittenBy(PendingEntry entry)
    {
        if (entry.Summary is not KeyRange[] written)
        {
            written = [.. WrittenKeys.Of(entry.Payload).Take(MaxWrittenRanges + 1)];
            if (written.Length > MaxWrittenRanges)
            {
                written = AllKeys;
            }

            entry.Summary = written;
        }

        return written;
    }

    private bool MustAwait(PendingEntry entry, WorkMeter meter)
    {
        try
        {
            return Overlaps(WrittenBy(entry), meter);
        }
        catch (WorkExceededException)
        {
            // Waiting is always safe. Entries are checked from the newest, so this wait covers all unchecked ones.
            return true;
        }
    }

    private bool Overlaps(KeyRange[] written, WorkMeter meter)
    {
        foreach (KeyRange range in written)
        {
            for (int i = 0; i < (many?.Count ?? 1); i++)
            {
                KeyRange read = many?[i] ?? one;
                if (RangeConflicts.MayChange(range, read, meter))
                {
                    return true;
                }
            }
        }

        return false;
    }
}
