using Loom.Store.Model;

namespace Loom.Store.Transactions;

/// <summary>
/// What one run of a transaction's function has read, as conditions that hold exactly while it is unchanged (X1).
/// A key has its own condition, which also notices its deletion. A range has one more, which notices a new key.
/// </summary>
internal sealed class ReadSet
{
    /// <summary>The conditions travel in the log entry, and all writes wait while they are checked.</summary>
    public const int MaxConditions = 10_000;

    // A nested list takes its length from the 128 operations of the lists around it, but its siblings share nothing.
    // With these widths, the most conditions take 8 + 6 * 4 = 32.
    private const int ConditionsInLeaf = 8;
    private const int Branches = 4;

    /// <summary>Further values are read again when they are needed.</summary>
    private const int MaxKeptBytes = 8 << 20;

    private readonly List<Compare> conditions = new(1);

    // Made at the second read: most transactions have one.
    private Dictionary<KeyRange, long>? known;
    private Dictionary<KeyRange, KeyValue>? kept;
    private long keptBytes;

    public int Count => conditions.Count;

    public List<Compare> Conditions => conditions;

    /// <summary>The key had this mod revision; 0: it was absent.</summary>
    public void AddKey(ReadOnlyMemory<byte> key, long modRevision) =>
        Add(KeyRange.Single(key.ToArray()), CompareOperator.Equal, modRevision);

    /// <summary>The mod revision with which the run has read this one key. 0: it was absent. -1: it was not read.</summary>
    public long RevisionOf(KeyRange key) =>
        !key.IsSingle
            ? -1
            : known?.GetValueOrDefault(key, -1) ?? (conditions is [{ } only] && only.Range == key ? only.Number : -1);

    /// <summary>The pairs of this one key, if the run knows them. Null: it must ask the store.</summary>
    public KeyValue[]? Recall(KeyRange key) =>
        RevisionOf(key) == 0 ? []
        : kept?.GetValueOrDefault(key) is { } pair ? [pair]
        : null;

    /// <summary>A put after a read needs the old value again. Through a client that would be one more request.</summary>
    public void Remember(IReadOnlyList<KeyValue> pairs)
    {
        for (int i = 0; i < pairs.Count && (keptBytes += pairs[i].Value.Length) <= MaxKeptBytes; i++)
        {
            (kept ??= [])[KeyRange.Single(pairs[i].Key)] = pairs[i];
        }
    }

    /// <summary>These were all pairs of the range at the revision.</summary>
    public void AddRange(KeyRange range, IReadOnlyList<KeyValue> pairs, long revision)
    {
        if (range.IsSingle)
        {
            AddKey(range.Start, pairs is [{ } found] ? found.ModRevision.Number : 0);
        }
        else if (!range.IsEmpty())
        {
            Add(new KeyRange(range.Start.ToArray(), range.End.ToArray()), CompareOperator.Less, revision + 1);
            foreach (KeyValue pair in pairs)
            {
                AddKey(pair.Key, pair.ModRevision.Number);
            }
        }
    }

    /// <summary>One operation that does nothing while all conditions hold, and else refuses the whole transaction.</summary>
    public Operation Guard()
    {
        Operation[] level = [.. Conditions.Chunk(ConditionsInLeaf).Select(RefuseUnless)];
        while (level.Length > 1)
        {
            level = [.. level.Chunk(Branches).Select(some => new NestedOperation(new([], some, [])))];
        }

        return level[0];
    }

    private static NestedOperation RefuseUnless(Compare[] some) => new(new(some, [], [new ConflictOperation()]));

    private void Add(KeyRange range, CompareOperator result, long revision)
    {
        if (
            conditions.Count == 0
            || (known ??= new() { [conditions[0].Range] = conditions[0].Number }).TryAdd(range, revision)
        )
        {
            conditions.Add(new Compare(range, CompareTarget.Mod, result, revision));
        }
    }
}
