using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>What becomes of one lease.</summary>
/// <param name="Lease">As it is from now on; of one that ends, as it was.</param>
/// <param name="Ends">It is no more.</param>
internal readonly record struct LeaseChange(Lease Lease, bool Ends);

/// <summary>
/// What one entry changes: staged by the machine, installed by the applier afterwards. Nothing of it is visible before.
/// Invariant: all changes have main = <see cref="BeginRevision"/> + 1 and subs 0, 1, 2 …; a batch adds exactly one
/// revision, or none when it changes nothing. Only an import brings its own revisions.
/// </summary>
internal sealed class WriteBatch
{
    private readonly List<Change> changes = [];
    private readonly List<LeaseChange> leases = [];

    // Where the newest change of each key stands, as far as a look-up has needed it. Most entries never look.
    private Dictionary<ReadOnlyMemory<byte>, int> newest = new(KeyEquality.Instance);
    private int hashed;

    // The keys in order, as far as a look-up of a range has needed it.
    private readonly SortedSet<ReadOnlyMemory<byte>> ordered = new(ByteOrder.Instance);
    private int sorted;
    private long? importedRevision;

    /// <summary>The store's revision before the entry.</summary>
    public long BeginRevision { get; private set; }

    /// <summary>A new compacted revision, or null.</summary>
    public long? CompactTo { get; set; }

    /// <summary>All that is compacted after this entry must leave the files of each replica (S11).</summary>
    public bool Erases { get; set; }

    /// <summary>The alarms from now on, or null when they stay as they are.</summary>
    public AlarmTable? Alarms { get; set; }

    /// <summary>Users and roles from now on, or null when they stay as they are.</summary>
    public AuthState? Auth { get; set; }

    /// <summary>
    /// Tokens that are given, or named as used. They are no part of the state: each member keeps its own.
    /// </summary>
    public IReadOnlyList<TokenUse> Tokens { get; set; } = [];

    /// <summary>The entry is a step of an import. Then <see cref="Import"/> is in force from now on.</summary>
    public bool SetsImport { get; private set; }

    /// <summary>Null: the import has finished.</summary>
    public ImportState? Import { get; private set; }

    /// <summary>A tombstone is among the changes.</summary>
    public bool Deletes { get; private set; }

    /// <summary>Leases that are granted, renewed or ended. They add no revision.</summary>
    public ReadOnlySpan<LeaseChange> Leases => System.Runtime.InteropServices.CollectionsMarshal.AsSpan(leases);

    public IReadOnlyList<Change> Changes => changes;

    public ReadOnlySpan<Change> Span => System.Runtime.InteropServices.CollectionsMarshal.AsSpan(changes);

    /// <summary>The revision after the changes so far.</summary>
    public long Revision => importedRevision ?? (changes.Count > 0 ? BeginRevision + 1 : BeginRevision);

    /// <summary>Empties it for the next entry.</summary>
    public void Begin(long revision)
    {
        Discard();
        BeginRevision = revision;
    }

    /// <summary>Drops everything staged: the entry was refused.</summary>
    public void Discard()
    {
        changes.Clear();
        leases.Clear();
        ordered.Clear();

        // Clearing costs what the table has once held.
        newest = newest.Capacity > 8 * Math.Max(hashed, 512) ? new(KeyEquality.Instance) : newest;
        newest.Clear();
        (hashed, sorted) = (0, 0);
        Deletes = false;
        CompactTo = null;
        Erases = false;
        Alarms = null;
        Auth = null;
        Tokens = [];
        (importedRevision, SetsImport, Import) = (null, false, null);

        // One huge delete must not pin its memory for ever.
        if (changes.Capacity > 65_536)
        {
            changes.Capacity = 0;
        }
    }

    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long create, long version, long lease) =>
        Add(new Change(NextKey(), false, key, value, create, version, lease));

    public void Delete(ReadOnlyMemory<byte> key) => Add(new Change(NextKey(), true, key, default, 0, 0, 0));

    public void SetLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: false));

    public void EndLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: true));

    public void SetImport(ImportState? import) => (SetsImport, Import) = (true, import);

    /// <summary>An import says at which revision the store stands after the entry.</summary>
    public void MoveTo(long revision) => importedRevision = revision;

    /// <summary>Newest staged change of a key.</summary>
    public bool TryFind(ReadOnlyMemory<byte> key, out Change change)
    {
        for (; hashed < changes.Count; hashed++)
        {
            newest[Span[hashed].Key] = hashed;
        }

        int position = 0;
        bool isFound = hashed > 0 && newest.TryGetValue(key, out position);
        change = isFound ? changes[position] : default;
        return isFound;
    }

    /// <summary>A transaction may delete a key and put it again. Only its last change says where the key ends up.</summary>
    public bool IsLastOfItsKey(in Change change) =>
        changes.Count == 1 || (TryFind(change.Key, out Change last) && last.At == change.At);

    /// <summary>
    /// Newest staged change of each key in a range, in key order. It costs what it finds, not what is staged: an entry
    /// may stage millions and ask often.
    /// </summary>
    public List<Change> Find(KeyRange range)
    {
        List<Change> found = [];
        if (changes.Count == 0 || range.IsEmpty())
        {
            return found;
        }

        for (; sorted < changes.Count; sorted++)
        {
            ordered.Add(Span[sorted].Key);
        }

        ReadOnlyMemory<byte> last =
            range.IsOpenEnded() ? ordered.Max
            : range.IsSingle ? range.Start
            : range.End;
        if (ByteOrder.Instance.Compare(range.Start, last) > 0)
        {
            return found;
        }

        foreach (ReadOnlyMemory<byte> key in ordered.GetViewBetween(range.Start, last))
        {
            // The view holds its upper bound, the range does not.
            if (range.Contains(key.Span) && TryFind(key, out Change change))
            {
                found.Add(change);
            }
        }

        return found;
    }

    private RecordKey NextKey() => new(BeginRevision + 1, changes.Count);

    /// <summary>Its place is above that of every change before it.</summary>
    public void Add(in Change change)
    {
        changes.Add(change);
        Deletes |= change.IsTombstone;
    }
}
