using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Holds what the transactions of a commit group have written so far, so that the function of the next transaction can
/// read those values before the store has them (rule X4).
/// </summary>
/// <remarks>
/// It knows the new value of a key and the new index entries of a record, but no new revision. A function that needs a
/// revision must wait for the next group.
/// </remarks>
internal sealed class EarlierWrites
{
    // The keys whose new value a later function may read. A deleted key maps to null.
    private readonly Dictionary<KeyRange, KeyValue?> known = [];

    private readonly HashSet<KeyRange> writtenKeys = [];
    private readonly List<KeyRange> writtenRanges = [];

    // The writes from which index entries can be computed, and the keys of all others. They have a lock, because a query
    // that its function has not awaited may still use them while the group goes on.
    private readonly Lock gate = new();
    private readonly WriteList plainWrites = new();
    private readonly List<KeyRange> otherWrites = [];

    /// <summary>
    /// The revision at which all transactions of the commit group read the store. It is 0 until one has read.
    /// </summary>
    public long Revision { get; private set; }

    /// <summary>Whether no transaction has joined the commit group yet.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>
    /// The total size of the keys and values in the transactions that will commit together, in bytes.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Records the writes of a transaction that joins the commit group, so that later ones can read them.
    /// <paramref name="revision"/> is the revision at which it has read the store.
    /// </summary>
    public void Add(Transaction transaction, long revision)
    {
        IsEmpty = false;
        Revision = Math.Max(Revision, revision);
        HashSet<KeyRange> read = new(transaction.Compares.Count);
        foreach (Compare condition in transaction.Compares.Each())
        {
            read.Add(condition.Range);
            Bytes += condition.Range.Start.Length + condition.Range.End.Length + condition.Value.Length;
        }

        lock (gate)
        {
            Add(transaction.Success, read);
        }
    }

    /// <summary>Returns the entries that the writes of the group will make in an index.</summary>
    /// <param name="none">The index, without any entries.</param>
    /// <param name="revision">The revision at which the caller would read the old records.</param>
    /// <returns>The entries, or null if only the store can know them, or the group has no revision yet.</returns>
    public WrittenEntries? TryGetEntries(WrittenEntries none, long revision)
    {
        KeyRange records = none.Keys.Records;
        lock (gate)
        {
            bool isKnown =
                revision != 0 && revision == Revision && !otherWrites.Exists(written => written.Overlaps(records));
            return isKnown ? plainWrites.EntriesAfter(none, plainWrites.Count) : null;
        }
    }

    /// <summary>Lets the later transactions of the group build on these entries, so that each old record is read once.</summary>
    public void Keep(WrittenEntries entries)
    {
        lock (gate)
        {
            plainWrites.Keep(entries);
        }
    }

    /// <summary>
    /// Returns whether an earlier transaction of the commit group has left a known value in a key. If it has deleted
    /// the key, the result is true and <paramref name="pair"/> is null.
    /// </summary>
    public bool TryGet(KeyRange key, out KeyValue? pair) => known.TryGetValue(key, out pair);

    /// <summary>
    /// Returns whether reading this range from the store would miss an uncommitted write of the commit group, or an
    /// index entry that the store will derive from such a write.
    /// </summary>
    public bool Affects(KeyRange read)
    {
        bool isPlainKey = read.IsSingle && MapKeys.PartOf(read.Start.Span, out _) != MapPart.Fill;
        return (isPlainKey ? writtenKeys.Contains(read) : writtenKeys.Any(Changes)) || writtenRanges.Exists(Changes);

        bool Changes(KeyRange written) => written.Overlaps(read) || MapKeys.MayDerive(written, read);
    }

    private void Add(IReadOnlyList<Operation> writes, HashSet<KeyRange> read)
    {
        foreach (Operation write in writes.Each())
        {
            switch (write)
            {
                case PutOperation { KeepValue: false, Adds: false } put:
                    Bytes += put.Value.Length + put.RequiredIndexes.Length;
                    KeyRange key = KeyRange.Single(put.Key);
                    Note(key, PairOf(put), read.Contains(key));
                    NoteForIndexes(key, put);
                    break;
                case DeleteOperation { Range.IsSingle: true } delete:
                    Note(delete.Range, null, read.Contains(delete.Range));
                    NoteForIndexes(delete.Range, delete);
                    break;
                case NestedOperation { Transaction: { Compares: [] } nested }:
                    Add(nested.Success, read);
                    break;
                default:
                    Transaction unknown = new([], [write], []);
                    Bytes += unknown.Puts().Sum(static put => (long)put.Value.Length);
                    unknown.Written().ForEach(NoteUnknown);
                    break;
            }
        }
    }

    /// <summary>
    /// Records the uncommitted write of one key. Later transactions of the commit group get the new value only if one
    /// of the group has read the key. Otherwise the store has never checked that the group's user may read it.
    /// </summary>
    private void Note(KeyRange key, KeyValue? pair, bool wasRead)
    {
        Bytes += key.Start.Length;
        writtenKeys.Add(key);
        if (wasRead || known.ContainsKey(key))
        {
            known[key] = pair;
        }
    }

    private void NoteForIndexes(KeyRange key, Operation write)
    {
        if (MapKeys.PartOf(key.Start.Span, out _) == MapPart.Record)
        {
            plainWrites.Add(write);
        }
    }

    /// <summary>
    /// Records a write whose result only the store can know, and forgets the values that it may change.
    /// </summary>
    private void NoteUnknown(KeyRange written)
    {
        Bytes += written.Start.Length + written.End.Length;
        otherWrites.Add(written);
        if (written.IsSingle)
        {
            writtenKeys.Add(written);
            known.Remove(written);
            return;
        }

        writtenRanges.Add(written);
        foreach (KeyRange key in known.Keys.Where(key => written.Contains(key.Start.Span)).ToList())
        {
            known.Remove(key);
        }
    }

    /// <summary>
    /// Returns the key and value that a put will leave, with placeholders for the revisions. A kept lease gets a
    /// placeholder too, because a later put only needs to know whether there is a lease to keep.
    /// </summary>
    private static KeyValue PairOf(PutOperation put) =>
        new(
            put.Key,
            put.Value,
            new Revision(OwnWrites.Uncommitted),
            new Revision(OwnWrites.Uncommitted),
            1,
            put.KeepLease ? new LeaseId(OwnWrites.Uncommitted) : put.Lease
        );
}
