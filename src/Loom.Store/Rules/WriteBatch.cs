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

    // Newest change per key, in key order. Made at the first look-up only: most entries never look.
    private SortedSet<StagedKey>? newest;
    private long? importedRevision;

    /// <summary>The store's revision before the entry.</summary>
    public long BeginRevision { get; private set; }

    /// <summary>A new compacted revision, or null.</summary>
    public long? CompactTo { get; private set; }

    /// <summary>The alarms from now on, or null when they stay as they are.</summary>
    public AlarmTable? Alarms { get; private set; }

    /// <summary>Users and roles from now on, or null when they stay as they are.</summary>
    public AuthState? Auth { get; private set; }

    /// <summary>
    /// Tokens that are given, or named as used. They are no part of the state: each member keeps its own.
    /// </summary>
    public IReadOnlyList<TokenUse> Tokens { get; private set; } = [];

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
        newest = null;
        Deletes = false;
        CompactTo = null;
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

    public void Compact(long revision) => CompactTo = revision;

    public void SetLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: false));

    public void EndLease(in Lease lease) => leases.Add(new LeaseChange(lease, Ends: true));

    public void SetAlarms(AlarmTable alarms) => Alarms = alarms;

    public void SetAuth(AuthState auth) => Auth = auth;

    public void SetTokens(IReadOnlyList<TokenUse> tokens) => Tokens = tokens;

    public void SetImport(ImportState? import) => (SetsImport, Import) = (true, import);

    /// <summary>An import says at which revision the store stands after the entry.</summary>
    public void MoveTo(long revision) => importedRevision = revision;

    /// <summary>Newest staged change of a key.</summary>
    public bool TryFind(ReadOnlyMemory<byte> key, out Change change)
    {
        if (changes.Count > 0 && Newest().TryGetValue(new StagedKey(key, 0), out StagedKey found))
        {
            change = changes[found.Position];
            return true;
        }

        change = default;
        return false;
    }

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

        SortedSet<StagedKey> all = Newest();
        StagedKey first = new(range.Start, 0);
        StagedKey last = range.IsOpenEnded() ? all.Max : new(range.IsSingle ? range.Start : range.End, 0);
        if (ByKey.Compare(first, last) > 0)
        {
            return found;
        }

        foreach (StagedKey staged in all.GetViewBetween(first, last))
        {
            // The view holds its upper bound, the range does not.
            if (range.Contains(staged.Key.Span))
            {
                found.Add(changes[staged.Position]);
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
        if (newest is not null)
        {
            Set(newest, changes.Count - 1);
        }
    }

    private SortedSet<StagedKey> Newest()
    {
        if (newest is null)
        {
            newest = new(ByKey);
            for (int i = 0; i < changes.Count; i++)
            {
                Set(newest, i);
            }
        }

        return newest;
    }

    private void Set(SortedSet<StagedKey> keys, int position)
    {
        StagedKey key = new(changes[position].Key, position);
        if (!keys.Add(key))
        {
            keys.Remove(key);
            keys.Add(key);
        }
    }

    private static readonly Comparer<StagedKey> ByKey = Comparer<StagedKey>.Create(
        static (x, y) => x.Key.Span.SequenceCompareTo(y.Key.Span)
    );

    /// <summary>A key, and where its newest change stands. Equal by key.</summary>
    private readonly record struct StagedKey(ReadOnlyMemory<byte> Key, int Position);
}
