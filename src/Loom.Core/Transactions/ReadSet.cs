using Loom.Store.Model;

namespace Loom.Store.Transactions;

/// <summary>
/// What one run of a transaction's function has read, as conditions that hold exactly while it is unchanged (X1). A key
/// has one condition. A range has two, however many keys are in it: no key is newer than the read, and there are as many as
/// then. The first notices a put, and the second a delete.
/// </summary>
internal sealed class ReadSet
{
    /// <summary>The conditions travel in the log entry, and all writes wait while they are checked.</summary>
    public const int MaxConditions = 10_000;

    /// <summary>Further values are read again when they are needed.</summary>
    private const int MaxKeptBytes = 8 << 20;

    private readonly List<Compare> conditions = new(1);

    // Made at the second read: most transactions have one.
    private Dictionary<KeyRange, long>? known;
    private Dictionary<KeyRange, KeyValue>? kept;
    private HashSet<KeyRange>? leased;
    private List<KeyRange>? covering;
    private long keptBytes;

    public int Count => conditions.Count;

    public List<Compare> Conditions => conditions;

    /// <summary>The mod revision with which the run has read this one key. 0: it was absent. -1: it was not read.</summary>
    public long RevisionOf(KeyRange key) =>
        !key.IsSingle
            ? -1
            : known?.GetValueOrDefault(key, -1) ?? (conditions is [{ } only] && only.Range == key ? only.Number : -1);

    /// <summary>Whether the run has read this key, and it had a lease.</summary>
    public bool HadLease(KeyRange key) => leased?.Contains(key) == true;

    /// <summary>The pairs of this one key, if the run knows them. Null: it must ask the store.</summary>
    public KeyValue[]? Recall(KeyRange key) =>
        RevisionOf(key) == 0 ? []
        : kept?.GetValueOrDefault(key) is { } pair ? [pair]
        : null;

    /// <summary>A put after a read needs the old value again. That would be one more read, or through a client one more request.</summary>
    public void Remember(IReadOnlyList<KeyValue> pairs)
    {
        for (int i = 0; i < pairs.Count && (keptBytes += pairs[i].Value.Length) <= MaxKeptBytes; i++)
        {
            (kept ??= [])[KeyRange.Single(pairs[i].Key)] = pairs[i];
        }
    }

    /// <summary>Notes a read at a revision.</summary>
    /// <param name="range">The keys that it has seen, present or not.</param>
    /// <param name="pairs">The pairs that it has got. A count gets none.</param>
    /// <param name="count">How many keys the range had.</param>
    /// <param name="revision">The revision of the read.</param>
    public void Add(KeyRange range, IReadOnlyList<KeyValue> pairs, long count, long revision)
    {
        foreach (KeyValue pair in pairs.Each())
        {
            if (pair.Lease != LeaseId.None)
            {
                (leased ??= []).Add(KeyRange.Single(pair.Key.ToArray()));
            }
        }

        if (range.IsSingle)
        {
            AddKey(KeyRange.Single(range.Start.ToArray()), pairs is [{ } found] ? found.ModRevision.Number : 0);
            return;
        }

        KeyRange copy = new(range.Start.ToArray(), range.End.ToArray());
        if (!range.IsEmpty() && Known().TryAdd(copy, revision))
        {
            conditions.Add(new Compare(copy, CompareTarget.Mod, CompareOperator.Less, revision + 1));
            if (count > 0)
            {
                conditions.Add(new Compare(copy, Compare.CountTarget, CompareOperator.Equal, count));
            }
        }

        foreach (KeyValue pair in pairs)
        {
            Known().TryAdd(KeyRange.Single(pair.Key.ToArray()), pair.ModRevision.Number);
        }
    }

    /// <summary>This range has been added, so from now on a key inside it needs no condition of its own.</summary>
    public void Cover(KeyRange range) => (covering ??= []).Add(range);

    public bool Covers(ReadOnlyMemory<byte> key) => covering?.Exists(range => range.Contains(key.Span)) == true;

    private void AddKey(KeyRange key, long modRevision)
    {
        if ((conditions.Count == 0 || Known().TryAdd(key, modRevision)) && !Covers(key.Start))
        {
            conditions.Add(new Compare(key, CompareTarget.Mod, CompareOperator.Equal, modRevision));
        }
    }

    private Dictionary<KeyRange, long> Known() =>
        known ??= conditions.ToDictionary(condition => condition.Range, condition => condition.Number);
}
