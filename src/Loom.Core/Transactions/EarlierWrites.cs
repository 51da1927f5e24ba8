using Loom.Store.Model;

namespace Loom.Store.Transactions;

/// <summary>
/// What the transactions of a group have written so far, as the function of the next one sees it (X4).
/// </summary>
/// <remarks>
/// It knows the new value of a key, but not its revision, and not what the store will derive from it, such as the entries
/// of an index. A function that needs more than values must wait for the next group.
/// </remarks>
internal sealed class EarlierWrites
{
    // The pair of each key whose value is known. It is null for a deleted key.
    private readonly Dictionary<KeyRange, KeyValue?> known = [];

    private readonly HashSet<KeyRange> writtenKeys = [];
    private readonly List<KeyRange> writtenRanges = [];

    /// <summary>The revision at which all functions of the group read the store. It is 0 until one has read.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether the group has no transaction yet.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>The bytes of all keys and values that the group sends.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a transaction whose function has read at <paramref name="revision"/>.</summary>
    public void Add(Transaction transaction, long revision)
    {
        IsEmpty = false;
        Revision = Math.Max(Revision, revision);
        HashSet<KeyRange> read = new(transaction.Compares.Count);
        foreach (Compare condition in transaction.Compares.Each())
        {
            read.Add(condition.Range);
            Bytes += condition.Range.Start.Length + condition.Range.End.Length;
        }

        Add(transaction.Success, read);
    }

    /// <summary>Returns whether the group knows the key's new value. The pair is null if the key was deleted.</summary>
    public bool TryGet(KeyRange key, out KeyValue? pair) => known.TryGetValue(key, out pair);

    /// <summary>Whether a read of the store would miss a write of the group, or something that the store derives from one.</summary>
    public bool Affects(KeyRange read)
    {
        bool isPlainKey = read.IsSingle && MapKeys.PartOf(read.Start.Span, out _) != MapPart.Derived;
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
                    Bytes += put.Value.Length + put.IndexedValues.Length;
                    KeyRange key = KeyRange.Single(put.Key);
                    Note(key, PairOf(put), read.Contains(key));
                    break;
                case DeleteOperation { Range.IsSingle: true } delete:
                    Note(delete.Range, null, read.Contains(delete.Range));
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
    /// A key that no function has read stays unknown. The store has then never checked that the user of this group may
    /// read it.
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

    private void NoteUnknown(KeyRange written)
    {
        Bytes += written.Start.Length + written.End.Length;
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

    /// <summary>Of its lease, a later put only needs to know whether there is one to keep.</summary>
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
