using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Records what one run of a transaction's function has read, as conditions that hold exactly as long as that data is
/// unchanged. The commit sends these conditions with its writes (rule X1).
/// </summary>
/// <remarks>
/// A single key has one condition, on its mod revision. A range has two, however many keys it holds: no key in it is
/// newer than the read, and it has as many keys as it had then. The first condition notices a put, and the second a
/// delete.
/// </remarks>
internal sealed class ReadSet
{
    /// <summary>
    /// The maximum number of conditions of one transaction. They travel in the log entry, and all other writes wait
    /// while the store checks them.
    /// </summary>
    public const int MaxConditions = 10_000;

    /// <summary>
    /// Above this many conditions, a query protects all records of its range together, in place of each record that it reads.
    /// </summary>
    public const int MaxConditionsBeforeCover = MaxConditions * 4 / 5;

    /// <summary>
    /// The maximum number of further conditions that a transaction needs only behind others of its commit group. With
    /// more, it waits for the next group.
    /// </summary>
    public const int MaxExpected = 100;

    /// <summary>The maximum number of conditions on <see cref="RangeSource.Matches"/>. The store evaluates each on all changes.</summary>
    private const int MaxMatches = 32;

    /// <summary>The maximum size of the cached values. Further values are read again when they are needed.</summary>
    private const int MaxKeptBytes = 8 << 20;

    private readonly List<Compare> conditions = new(1);

    // The mod revision of each key that was read. It is allocated at the second read,
    // because most transactions have only one.
    private Dictionary<KeyRange, KeyRead>? known;
    private Dictionary<KeyRange, KeyValue>? kept;
    private HashSet<(KeyRange, RangeSource)>? ranges;
    private HashSet<KeyRange>? leased;
    private List<KeyRange>? covering;
    private HashSet<Compare>? expected;
    private long keptBytes;

    // Each condition on the matches of a query, with the keys or the index entries that the query has read.
    private Dictionary<Compare, KeyRange>? matches;

    // Whether the function has seen the key of the first read, as long as there is no table.
    private bool isFirstSeen;

    /// <summary>The number of conditions that count towards <see cref="MaxConditions"/>.</summary>
    public int Count => conditions.Count - (expected?.Count ?? 0);

    public List<Compare> Conditions => conditions;

    /// <summary>The bytes that further conditions on <see cref="RangeSource.Matches"/> may have, so that the commit fits a request.</summary>
    public int RoomForMatches { get; private set; } = MatchCondition.MaxBytes;

    /// <summary>Returns the mod revision that a key had when the transaction read it.</summary>
    /// <returns>The revision, 0 if the key was absent, or -1 if the run has not read it or it is not a single
    /// key.</returns>
    public long RevisionOf(KeyRange key)
    {
        if (!key.IsSingle)
        {
            return -1;
        }

        if (known is not null)
        {
            return known.TryGetValue(key, out KeyRead read) ? read.Revision : -1;
        }

        return conditions is [{ } only] && only.Range == key ? only.Number : -1;
    }

    /// <summary>
    /// Notes that a key which was read has reached the function, so that a put of it is an update. Loom also reads keys
    /// that the function never gets, for example to count them.
    /// </summary>
    public void NoteSeen(KeyRange key)
    {
        if (known is null)
        {
            isFirstSeen |= RevisionOf(key) >= 0;
            return;
        }

        ref KeyRead read = ref CollectionsMarshal.GetValueRefOrNullRef(known, key);
        if (!Unsafe.IsNullRef(ref read))
        {
            read = read with { IsSeen = true };
        }
    }

    /// <summary>Returns the mod revision with which the function has seen a key, or 0 if it has not seen it.</summary>
    public long SeenRevisionOf(KeyRange key)
    {
        KeyRead read = known is null ? new(RevisionOf(key), isFirstSeen) : known.GetValueOrDefault(key);
        return read.IsSeen ? Math.Max(0, read.Revision) : 0;
    }

    /// <summary>Returns whether the transaction has read this key and found it attached to a lease.</summary>
    public bool HadLease(KeyRange key) => leased?.Contains(key) == true;

    /// <summary>Returns the result of an earlier read of this key from the cache.</summary>
    /// <returns>One element if the key existed, none if it was absent, or null if the caller must ask the
    /// store.</returns>
    public KeyValue[]? Recall(KeyRange key)
    {
        if (RevisionOf(key) == 0)
        {
            return [];
        }

        return kept?.GetValueOrDefault(key) is { } pair ? [pair] : null;
    }

    /// <summary>
    /// Caches values that were read. A put after a read needs the old value again, which would otherwise cost another
    /// read, or another request on a client.
    /// </summary>
    public void Remember(IReadOnlyList<KeyValue> pairs)
    {
        for (int i = 0; i < pairs.Count; i++)
        {
            keptBytes += pairs[i].Value.Length;
            if (keptBytes > MaxKeptBytes)
            {
                return;
            }

            kept ??= [];
            kept[KeyRange.Single(pairs[i].Key)] = pairs[i];
        }
    }

    /// <summary>
    /// Adds the conditions that make the transaction's commit fail if the result of one read has changed.
    /// </summary>
    /// <param name="range">The keys that the read has covered, whether they exist or not.</param>
    /// <param name="pairs">The keys and values that the read has returned. A count returns none.</param>
    /// <param name="count">How many keys the range had.</param>
    /// <param name="revision">The revision of the read.</param>
    /// <param name="source">Whether the range is one of keys, or of the entries of an index.</param>
    public void Add(
        KeyRange range,
        IReadOnlyList<KeyValue> pairs,
        long count,
        long revision,
        RangeSource source = RangeSource.Keys
    )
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

        // The table is built from the conditions, so it must exist before these do.
        _ = Known();
        ranges ??= [];
        if (!range.IsEmpty() && ranges.Add((copy, source)))
        {
            conditions.Add(
                new Compare(copy, CompareTarget.Mod, CompareOperator.Less, revision + 1) { Source = source }
            );
            if (count > 0)
            {
                conditions.Add(
                    new Compare(copy, CompareTarget.Count, CompareOperator.Equal, count) { Source = source }
                );
            }
        }

        foreach (KeyValue pair in source == RangeSource.Keys ? pairs : [])
        {
            Known().TryAdd(KeyRange.Single(pair.Key.ToArray()), new(pair.ModRevision.Number));
        }
    }

    /// <summary>
    /// Adds a condition without noting its keys as read, so that a later put of such a key does not become an update.
    /// </summary>
    /// <returns>False if there are more than <see cref="MaxExpected"/> of these.</returns>
    public bool TryExpect(Compare condition)
    {
        // The table is built from the conditions, so it must exist before this one does.
        _ = Known();
        expected ??= [];
        if (expected.Add(condition))
        {
            conditions.Add(condition);
        }

        return expected.Count <= MaxExpected;
    }

    /// <summary>Adds a condition that protects what a write has learned from an unprotected read.</summary>
    public void Require(Compare condition)
    {
        // The table is built from the conditions, so it must exist before this one does.
        _ = Known();
        conditions.Add(condition);
    }

    /// <summary>Adds the conditions of a query that the store has evaluated, unless the transaction would have too many.</summary>
    /// <param name="others">The condition on <see cref="RangeSource.Matches"/>.</param>
    /// <param name="found">The key and the mod revision of each record that takes part in the result.</param>
    /// <param name="contended">The keys or the index entries that the query has read.</param>
    public bool TryAddMatches(Compare others, List<(KeyRange Key, long Revision)> found, KeyRange contended)
    {
        matches ??= new(ReferenceEqualityComparer.Instance);
        if (
            matches.Count == MaxMatches
            || others.Value.Length > RoomForMatches
            || Count + found.Count > MaxConditionsBeforeCover
            || Covers(others.Range)
        )
        {
            return false;
        }

        RoomForMatches -= others.Value.Length;
        matches.Add(others, contended);
        Require(others);
        found.ForEach(one => AddKey(one.Key, one.Revision));
        return true;
    }

    /// <summary>Notes the read of a key that needs no further condition, because one protects it already.</summary>
    public void NoteProtected(KeyValue pair)
    {
        KeyRange key = KeyRange.Single(pair.Key.ToArray());
        Known().TryAdd(key, new(pair.ModRevision.Number));
        if (pair.Lease != LeaseId.None && pair.ModRevision.Number != OwnWrites.Uncommitted)
        {
            (leased ??= []).Add(key);
        }
    }

    /// <summary>Returns the range that a condition has read, or null if another condition names that read.</summary>
    public KeyRange? RangeReadBy(Compare condition) =>
        matches?.TryGetValue(condition, out KeyRange contended) == true ? contended
        : condition.Target == CompareTarget.Mod || expected?.Contains(condition) == true ? condition.Range
        : null;

    /// <summary>
    /// Notes that conditions protect this whole range, so a key inside it needs no condition of its own from now on.
    /// </summary>
    public void Cover(KeyRange range) => (covering ??= []).Add(range);

    /// <summary>
    /// Returns whether some keys lie in a range that the commit already checks as a whole (<see cref="Cover"/>), so that a
    /// read of them needs no condition of its own.
    /// </summary>
    public bool Covers(KeyRange keys) => covering?.Exists(range => range.Covers(keys)) == true;

    private void AddKey(KeyRange key, long modRevision)
    {
        bool isFirst = known is null && conditions.Count == 0;
        if ((isFirst || Known().TryAdd(key, new(modRevision))) && !Covers(key))
        {
            conditions.Add(new Compare(key, CompareTarget.Mod, CompareOperator.Equal, modRevision));
        }
    }

    private Dictionary<KeyRange, KeyRead> Known() =>
        known ??= conditions.ToDictionary(
            condition => condition.Range,
            condition => new KeyRead(condition.Number, isFirstSeen)
        );

    private readonly record struct KeyRead(long Revision, bool IsSeen = false);
}
