using System.Runtime.InteropServices;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// Rebuilds the key index and the table of leases from the records of a checkpoint or snapshot, which may come in any
/// order.
/// </summary>
/// <remarks>
/// <para>Records that compaction has made unreachable may or may not be among them. Each key keeps just what a
/// compaction at the compacted revision leaves (rule S2), so the result does not depend on what was trimmed
/// before.</para>
/// <para>Fresh memory is most of the cost of a start. So a key's newest change goes straight into the entry that the
/// index will use. Until <see cref="Finish"/>, <see cref="KeyState.Older"/> points to the key's other changes in a list
/// of this class.</para>
/// </remarks>
internal sealed partial class IndexRebuild : IRecordRebuild
{
    private const int None = -1;

    // Nearly every key costs three cache misses, so this many keys are prefetched ahead.
    private const int Ahead = 16;

    private readonly long revision;
    private readonly long compactRevision;
    private readonly AllLeases leases;
    private readonly Dictionary<int, long> leaseOfKey = [];
    private readonly CompactedDeletes deletes;
    private readonly List<LoadedChange> older;
    private readonly List<LoadedChange> gathered = [];
    private readonly KeyIndex.Loader loader;
    private readonly List<(ReadOnlyMemory<byte> Key, long Lease)> attached = [];
    private readonly SortedDictionary<RecordKey, int> pieces = [];
    private readonly RecordArrivals arrivals;

    /// <summary>
    /// Starts a rebuild for the state that a header describes. The records must add up to the header's sums, which
    /// proves that none is missing and none has come back (rule S5). The header has the leases, and the records say
    /// which keys they have.
    /// </summary>
    public IndexRebuild(StateHeader header)
    {
        revision = header.State.Revision;
        compactRevision = header.State.CompactRevision;
        Expected = header.Content;
        leases = header.State.Leases;
        loader = new(header.LiveKeys);
        deletes = new(compactRevision);
        arrivals = new(NoteAll);
        loader.Secondary.Load(header.State.Catalog);

        // Size the lists in advance, because one that grows by doubling takes up to three times the memory.
        int historyVersions = (int)Math.Clamp(Expected.Records - header.LiveKeys, 0, 1 << 24);
        older = new(historyVersions);
        Content = new(historyVersions);
    }

    /// <summary>True if large records arrive whole, as in a snapshot, and not in pieces.</summary>
    public bool HasWholeRecords { get; init; }

    /// <summary>The sums to which the records must add up.</summary>
    public ContentSums Expected { get; set; }

    public long ExpectedRecords => Expected.Records;

    /// <summary>The rebuilt key index, which is available after <see cref="Finish"/>.</summary>
    public KeyIndex Index { get; private set; } = null!;

    /// <summary>
    /// The rebuilt table of the leases with their keys, which is available after <see cref="Finish"/>.
    /// </summary>
    public LeaseTable Leases { get; private set; } = null!;

    /// <summary>
    /// The hash, count and size of the records that the rebuilt index refers to, by which the state is verified (rule
    /// S5).
    /// </summary>
    public ContentLoader Content { get; }

    public bool WantsPreview => compactRevision > 0;

    public void Preview(RecordKey at, in RecordHeader header) => deletes.Note(at, header);

    public void Add(RecordKey at, in RecordHeader header, RecordMark mark)
    {
        if (at.Main > revision || at.Main < 1)
        {
            throw Damaged(
                $"there is a record of revision {at.Main}.{at.Sub}, but the checkpoint is at revision {revision}"
            );
        }

        if (at.Sub < 0)
        {
            RecordKey owner = RecordPieces.OwnerOf(at);
            pieces[owner] = pieces.GetValueOrDefault(owner) | RecordPieces.BitOf(at);
            return;
        }

        if (
            header.Key.IsEmpty
            || (!header.IsTombstone && (header.Create < 1 || header.Create > at.Main || header.Version < 1))
        )
        {
            throw Damaged(
                $"the record of revision {at.Main}.{at.Sub} makes no sense (key of {header.Key.Length} bytes, created at {header.Create}, version {header.Version})"
            );
        }

        if (deletes.Covers(at, header.Key))
        {
            return;
        }

        arrivals.Add(at, header, mark);
    }

    public void Finish()
    {
        arrivals.Complete();
        deletes.Clear();
        List<KeyVersion> versions = [];
        EntryRebuild entries = BeginEntries();
        ReadOnlySpan<int> order = loader.InKeyOrder();
        for (int place = 0; place < order.Length; place++)
        {
            int id = order[place];
            if (place + Ahead < order.Length)
            {
                loader.Expect(order[place + Ahead]);
            }

            ref readonly KeyState key = ref loader.Draft(id);
            Gather(key);
            versions.Clear();
            for (int i = Trimmed(); i < gathered.Count; i++)
            {
                KeyChange change = gathered[i].Change;
                if (gathered[i].Mark.Bytes > RecordPieces.MaxWholeBytes && !HasWholeRecords)
                {
                    RequirePieces(change.At, gathered[i].Mark.Bytes, KeyOf(id).Length + TailOf(id, i).Length);
                }

                versions.Add(new KeyVersion(change.At, change.IsDeleted, key.Create, key.Version, gathered[i].Mark));
            }

            if (versions.Count == 0)
            {
                loader.Drop(id);
                continue;
            }

            AddEntries(entries, id, first: gathered.Count - versions.Count);
            loader.Add(id, CollectionsMarshal.AsSpan(versions));
            Content.Add(CollectionsMarshal.AsSpan(versions));
            if (leaseOfKey.TryGetValue(id, out long lease))
            {
                attached.Add((KeyOf(id).ToArray(), lease));
            }
        }

        // The record store takes its memory next, while this object is still alive.
        older.Clear();
        older.TrimExcess();
        entries.Complete();
        Index = loader.Complete();
        ReleaseOlderTails();
        if (Content.Sums != Expected)
        {
            throw Damaged(Difference(Content.Sums, Expected));
        }

        try
        {
            Leases = LeaseTable.Load(leases, attached);
        }
        catch (RaftException exception)
        {
            throw Damaged(exception.Message.TrimEnd('.'));
        }
    }

    /// <summary>
    /// Throws if a needed large record lacks one of its pieces. Only records that compaction has dropped may lack some.
    /// </summary>
    private void RequirePieces(RecordKey at, int bytes, int keyAndTailBytes)
    {
        if (
            pieces.GetValueOrDefault(at)
            != (1 << RecordPieces.Count(bytes - RecordCodec.HeaderBytes - keyAndTailBytes)) - 1
        )
        {
            throw Damaged($"the record of revision {at.Main}.{at.Sub} lacks a piece");
        }
    }

    /// <summary>Puts a batch of records into the index. It may run on another thread, while the next batch is read.</summary>
    private void NoteAll(ReadOnlySpan<Arrival> records, ReadOnlySpan<byte> bytes)
    {
        for (int i = 0; i < records.Length; i++)
        {
            if (i + Ahead < records.Length)
            {
                loader.Expect(records[i + Ahead].KeyIn(bytes));
            }

            Note(records[i].KeyIn(bytes), records[i].TailIn(bytes), records[i]);
        }
    }

    private void Note(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> tail, in Arrival record)
    {
        KeyChange change = record.Change;
        RecordMark mark = record.Mark;
        int id = loader.Find(bytes, out bool isNew);
        ref KeyState key = ref loader.Draft(id);
        if (!isNew && change.At.CompareTo(key.Head.At) <= 0)
        {
            KeepOlder(ref key, change, mark, tail, newer: key.Head.At);
            return;
        }

        if (isNew)
        {
            key.Older = None;
        }
        else
        {
            KeepOlder(ref key, key.Head, key.Mark, loader.Tails.Read(loader.TailOf(id)), newer: change.At);
            _ = loader.Tails.Free(loader.TailOf(id));
        }

        loader.TailOf(id) = loader.Tails.Add(tail);
        key.Head = change;
        key.Mark = mark;
        key.Create = change.IsDeleted ? 0 : record.Create;
        key.Version = change.IsDeleted ? 0 : record.Version;
        if (!change.IsDeleted && record.Lease != 0)
        {
            leaseOfKey[id] = record.Lease;
        }
        else if (!isNew)
        {
            leaseOfKey.Remove(id);
        }
    }

    /// <summary>
    /// Adds a loaded change to the older changes of its key, unless the version <paramref name="newer"/> has replaced
    /// it at or below the compacted revision. No read can reach such a change, so it gets no memory.
    /// </summary>
    private void KeepOlder(
        ref KeyState key,
        KeyChange change,
        RecordMark mark,
        ReadOnlySpan<byte> tail,
        RecordKey newer
    )
    {
        if (newer.Main > compactRevision || newer == change.At)
        {
            older.Add(new LoadedChange(change, mark, olderTails.Add(tail), key.Older));
            key.Older = older.Count - 1;
        }
    }

    private ReadOnlySpan<byte> KeyOf(int id) => loader.KeyOf(id);

    /// <summary>
    /// Collects all loaded changes of a key in the field <c>gathered</c>, oldest first and without duplicates.
    /// </summary>
    private void Gather(in KeyState key)
    {
        gathered.Clear();
        gathered.Add(new LoadedChange(key.Head, key.Mark, TailSlab.None, key.Older));
        bool descends = true;
        for (int at = key.Older; at != None; at = gathered[^1].Next)
        {
            LoadedChange change = older[at];
            descends &= change.CompareTo(gathered[^1]) < 0;
            gathered.Add(change);
        }

        gathered.Reverse();
        if (descends)
        {
            return;
        }

        gathered.Sort();
        int kept = 0;
        for (int i = 1; i < gathered.Count; i++)
        {
            if (gathered[i].CompareTo(gathered[kept]) != 0)
            {
                gathered[++kept] = gathered[i];
            }
            else if (gathered[i].Mark != gathered[kept].Mark)
            {
                throw Damaged(
                    $"there are two different records of revision {gathered[i].Change.At.Main}.{gathered[i].Change.At.Sub}"
                );
            }
        }

        gathered.RemoveRange(kept + 1, gathered.Count - kept - 1);
    }

    /// <summary>
    /// Returns how many of the oldest changes of the key that is being rebuilt are compacted, and must be left out of
    /// the index (<see cref="KeyIndex.Compact"/>).
    /// </summary>
    private int Trimmed()
    {
        int keep = gathered.Count - 1;
        while (keep >= 0 && gathered[keep].Change.Main > compactRevision)
        {
            keep--;
        }

        return keep < 0 ? 0
            : gathered[keep].Change.IsDeleted && gathered[keep].Change.Main < compactRevision ? keep + 1
            : keep;
    }

    private static string Difference(in ContentSums found, in ContentSums expected) =>
        found.Records < expected.Records
            ? $"{expected.Records - found.Records} of its {expected.Records} records are missing, so record files were deleted, cut or damaged"
            : $"it names {expected.Records} records of {expected.Bytes} bytes, and the {found.Records} records of {found.Bytes} bytes that were found are others";

    private static LoomException Damaged(string what) =>
        new(LoomErrorCode.Corruption, $"the records do not belong to their checkpoint: {what}.");

    private readonly struct LoadedChange(KeyChange change, RecordMark mark, int tail, int next)
        : IComparable<LoadedChange>
    {
        public readonly KeyChange Change = change;
        public readonly RecordMark Mark = mark;
        public readonly int Tail = tail;

        /// <summary>
        /// The position of the previously loaded change of the same key in the list of older changes, or
        /// <see cref="None"/>.
        /// </summary>
        public readonly int Next = next;

        public int CompareTo(LoadedChange other) => Change.At.CompareTo(other.Change.At);
    }
}
