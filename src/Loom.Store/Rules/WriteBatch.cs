using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>The change of one lease by an entry.</summary>
/// <param name="Lease">The lease as it is from now on, or as it was if it ends.</param>
/// <param name="Ends">True if the lease ends.</param>
internal readonly record struct LeaseChange(Lease Lease, bool Ends);

/// <summary>
/// The changes of one entry. The rules stage them here, and the applier installs them afterwards. Until then no reader
/// can see them.
/// </summary>
/// <remarks>
/// Invariant: all changes have the revision <see cref="BeginRevision"/> + 1, and the sub-revisions 0, 1, 2 and so on.
/// So a batch adds exactly one revision, or none if it changes no key. Only an import brings its own revisions.
/// </remarks>
internal sealed class WriteBatch
{
    private readonly List<Change> changes = [];
    private readonly List<LeaseChange> leases = [];

    // The position of each key's newest change. It is filled only when a look-up needs it, which most entries never do.
    private Dictionary<ReadOnlyMemory<byte>, int> newest = new(KeyEquality.Instance);
    private int hashed;

    // The keys in order. It is filled only when a look-up of a range needs it.
    private readonly SortedSet<ReadOnlyMemory<byte>> ordered = new(ByteOrder.Instance);
    private int sorted;
    private int? firstDerived;
    private long? importedRevision;

    /// <summary>Counts the work of the command, alike on every replica (rule S12).</summary>
    public WorkMeter Meter { get; } = new();

    public IndexChanges Indexes => field ??= new(Meter);

    /// <summary>The store's revision before the entry.</summary>
    public long BeginRevision { get; private set; }

    /// <summary>The new compacted revision, or null if the entry does not compact.</summary>
    public long? CompactTo { get; set; }

    /// <summary>
    /// True if each replica must erase from its files all that is compacted after this entry (rule S11).
    /// </summary>
    public bool Erases { get; set; }

    /// <summary>The alarms from now on, or null when they stay as they are.</summary>
    public AlarmTable? Alarms { get; set; }

    /// <summary>Users and roles from now on, or null when they stay as they are.</summary>
    public AuthState? Auth { get; set; }

    /// <summary>
    /// The tokens that the entry issues or names as used. They are not part of the state, because each member has its
    /// own table.
    /// </summary>
    public IReadOnlyList<TokenUse> Tokens { get; set; } = [];

    /// <summary>
    /// True if the log entry is a step of an import from etcd. <see cref="Import"/> then replaces the stored progress
    /// of that import.
    /// </summary>
    public bool SetsImport { get; private set; }

    /// <summary>
    /// The progress of the import from etcd after this log entry, or null if the import has finished.
    /// </summary>
    public ImportState? Import { get; private set; }

    /// <summary>True if one of the changes is a tombstone.</summary>
    public bool Deletes { get; private set; }

    /// <summary>Leases that are granted, renewed or ended. They add no revision.</summary>
    public ReadOnlySpan<LeaseChange> Leases => System.Runtime.InteropServices.CollectionsMarshal.AsSpan(leases);

    public IReadOnlyList<Change> Changes => changes;

    public ReadOnlySpan<Change> Span => System.Runtime.InteropServices.CollectionsMarshal.AsSpan(changes);

    /// <summary>The revision after the changes so far.</summary>
    public long Revision => importedRevision ?? (changes.Count > 0 ? BeginRevision + 1 : BeginRevision);

    /// <summary>
    /// Discards the changes of the previous log entry, to collect those of the next. <paramref name="revision"/> is the
    /// store's revision before that entry.
    /// </summary>
    public void Begin(long revision)
    {
        Discard();
        BeginRevision = revision;
    }

    /// <summary>The changes that the command itself has asked for, without those of the fill keys of indexes.</summary>
    public ReadOnlySpan<Change> Requested => Span[..(firstDerived ?? changes.Count)];

    /// <summary>Notes that all further changes only keep indexes.</summary>
    public void BeginDerived() => firstDerived ??= changes.Count;

    /// <summary>Drops all that is staged, for example because the entry is refused.</summary>
    public void Discard()
    {
        changes.Clear();
        Indexes.Discard();
        firstDerived = null;
        leases.Clear();
        ordered.Clear();

        // Clearing a table takes time in proportion to its capacity, so replace one that is far too large.
        newest = newest.Capacity > 8 * Math.Max(hashed, 512) ? new(KeyEquality.Instance) : newest;
        newest.Clear();
        hashed = 0;
        sorted = 0;
        Deletes = false;
        CompactTo = null;
        Erases = false;
        Alarms = null;
        Auth = null;
        Tokens = [];
        importedRevision = null;
        SetsImport = false;
        Import = null;

        // One huge delete must not pin its memory for ever.
        if (changes.Capacity > 65_536)
        {
            changes.Capacity = 0;
        }
    }

    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long create, long version, long lease)
    {
        Meter.Charge(WorkMeter.RecordBytes + key.Length + value.Length);
        Add(new Change(NextKey(), false, key, value, create, version, lease));
    }

    public void Delete(ReadOnlyMemory<byte> key)
    {
        Meter.Charge(WorkMeter.RecordBytes + key.Length);
        Add(new Change(NextKey(), true, key, default, 0, 0, 0));
    }

    /// <summary>Gives the staged put at a position its indexed values.</summary>
    public void SetTail(int position, byte[] tail)
    {
        Meter.Charge(tail.Length);
        Indexes.AddedBytes += tail.Length;
        changes[position] = changes[position] with { Tail = tail };
    }

    public void SetLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: false));

    public void EndLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: true));

    public void SetImport(ImportState? import)
    {
        SetsImport = true;
        Import = import;
    }

    /// <summary>
    /// Sets the revision that the store has after this log entry. Only an import from etcd does that, because it brings
    /// its own revisions.
    /// </summary>
    public void MoveTo(long revision) => importedRevision = revision;

    /// <summary>Finds the newest staged change of a key.</summary>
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

    /// <summary>
    /// Returns whether a change is the last of its key. A transaction may delete a key and put it again, and only the
    /// last change counts.
    /// </summary>
    public bool IsLastOfItsKey(in Change change) =>
        changes.Count == 1 || (TryFind(change.Key, out Change last) && last.At == change.At);

    /// <summary>
    /// Returns the newest staged change of each key in a range, in key order. Its cost depends on what it finds and not
    /// on what is staged, because an entry may stage very many changes and ask often.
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
            // The view includes its upper bound, but the range does not.
            if (range.Contains(key.Span) && TryFind(key, out Change change))
            {
                found.Add(change);
            }
        }

        return found;
    }

    private RecordKey NextKey() => new(BeginRevision + 1, changes.Count);

    /// <summary>Stages a change, whose position must be above that of every earlier one.</summary>
    public void Add(in Change change)
    {
        changes.Add(change);
        Deletes |= change.IsTombstone;
    }
}
