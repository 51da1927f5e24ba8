using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Says who waits for whom, given the entries of some queues at one revision.</summary>
internal sealed class LockTable(IReadOnlyCollection<RowLockEntry> entries)
{
    private readonly ILookup<RowLock, RowLockEntry> byLock = entries.ToLookup(one => one.Lock);
    private readonly ILookup<string, RowLockEntry> bySpace = entries.ToLookup(one => one.Lock.Space);
    private readonly ILookup<(string, RowLock), long> ofOwner = entries.ToLookup(
        one => (one.Owner, one.Lock),
        one => one.Revision
    );

    public IEnumerable<RowLockEntry> Overlapping(RowLock wanted) =>
        wanted.Id == RowLock.Whole
            ? bySpace[wanted.Space]
            : byLock[wanted].Concat(byLock[wanted with { Id = RowLock.Whole }]);

    /// <summary>Returns the entries of other transactions that must leave before an entry holds its lock.</summary>
    /// <remarks>One that itself waits for the entry's owner does not count, or a lock on a whole table would always deadlock.</remarks>
    public IEnumerable<RowLockEntry> Before(RowLockEntry entry) =>
        Overlapping(entry.Lock)
            .Where(other =>
                other.Owner != entry.Owner && other.Revision < entry.Revision && !IsAhead(entry.Owner, other)
            );

    /// <summary>
    /// Returns whether a transaction is the last that has joined a cycle of waits. All replicas see the same entries, so
    /// exactly one transaction of each cycle gives up.
    /// </summary>
    public bool ClosesCycle(string owner)
    {
        Dictionary<string, RowLockEntry[]> newest = entries
            .GroupBy(one => one.Owner)
            .ToDictionary(own => own.Key, own => own.GroupBy(one => one.Revision).MaxBy(step => step.Key)!.ToArray());
        if (!newest.TryGetValue(owner, out RowLockEntry[]? first))
        {
            return false;
        }

        // The search is quadratic in the length of a queue. Mostly no earlier waiter is behind this one, so none is needed.
        if (!entries.Any(other => other.Owner != owner && other.Revision < first[0].Revision && IsAhead(owner, other)))
        {
            return false;
        }

        HashSet<string> reached = [];
        Stack<string> open = new([owner]);
        while (open.TryPop(out string? waiter))
        {
            foreach (string holder in newest[waiter].SelectMany(Before).Select(one => one.Owner))
            {
                if (newest[holder][0].Revision <= first[0].Revision && reached.Add(holder))
                {
                    open.Push(holder);
                }
            }
        }

        return reached.Contains(owner);
    }

    /// <summary>Returns whether a transaction has an older entry that overlaps with another's.</summary>
    private bool IsAhead(string owner, RowLockEntry other) =>
        other.Lock.Id == RowLock.Whole
            ? bySpace[other.Lock.Space].Any(own => own.Owner == owner && own.Revision < other.Revision)
            : ofOwner[(owner, other.Lock)]
                .Concat(ofOwner[(owner, other.Lock with { Id = RowLock.Whole })])
                .Any(revision => revision < other.Revision);
}
