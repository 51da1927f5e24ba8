using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>What one run of a function has read and written, as one transaction for the store. The reads become its conditions (X1).</summary>
internal sealed class Commit(LoomTransaction run)
{
    private readonly IReadOnlyList<Operation> writes = LastWrites.Of(run.Reads.Writes.All);
    private readonly ReadSet reads = run.Reads.Set;

    public bool IsEmpty => writes.Count == 0;

    /// <summary>The leases that its puts with a time to live still need, or null if it has no such put.</summary>
    public PendingLeases? Leases => run.Leases;

    /// <summary>The maps that it puts records into.</summary>
    public IReadOnlyCollection<MapIndexes> Maps => run.Maps;

    /// <summary>A key that was read, for a message.</summary>
    public string Subject => reads.Conditions is [{ } first, ..] ? KeyText.Of(first.Range.Start) : "";

    /// <summary>
    /// The keys and ranges that it both reads and writes. Two commits that share one would conflict, so they take
    /// turns. All callers take them in this order, so none waits in a circle.
    /// </summary>
    public List<string> Turns()
    {
        List<KeyRange> written = new Transaction([], writes, []).Written().FindAll(static key => key.IsSingle);
        List<string> turns = new(1);
        foreach (KeyRange key in written)
        {
            if (reads.RevisionOf(key) >= 0)
            {
                turns.Add(KeyText.Of(key.Start));
            }
        }

        foreach (Compare read in reads.Conditions)
        {
            if (
                read is { Range.IsSingle: false, Target: CompareTarget.Mod }
                && written.Exists(key => Changes(key, read.Range))
            )
            {
                turns.Add(KeyText.Of(read.Range.Start));
            }
        }

        return turns.Count < 2 ? turns : [.. turns.Distinct().Order(StringComparer.Ordinal)];
    }

    public Transaction ToTransaction() => new(reads.Conditions, writes, []);

    private static bool Changes(KeyRange key, KeyRange read) =>
        read.Contains(key.Start.Span) || MapKeys.MayDerive(key, read);
}
