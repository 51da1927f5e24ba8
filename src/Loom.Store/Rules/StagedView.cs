using System.Diagnostics;
using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// The state as a rule sees it while it decides an entry: all that was applied before, overlaid with what the entry has
/// staged so far. Only the applier's thread uses it.
/// </summary>
/// <remarks>
/// Reads see the staged changes, so a later operation of a transaction sees the earlier ones. Each read is charged to
/// the <see cref="Meter"/>. A charge depends only on live keys and their sizes, which all replicas have alike, and never
/// on the shape of the index or on a cache (rule S12).
/// </remarks>
/// <param name="index">The key index.</param>
/// <param name="records">The records of the keys.</param>
/// <param name="leases">The leases before the entry, without any of its changes.</param>
internal sealed class StagedView(KeyIndex index, IRecordReads records, LeaseTable leases) : IReadState
{
    public WriteBatch Batch { get; } = new();

    /// <summary>
    /// The meter that reads are charged to. It is the command's own, except while <see cref="Responses"/> reads what
    /// only this replica returns.
    /// </summary>
    public WorkMeter Meter
    {
        get => field ??= Batch.Meter;
        set;
    }

    /// <summary>Reads the ranges and the previous values that the entry returns to its caller.</summary>
    public WriteResponses Responses => field ??= new(this);

    /// <summary>All that was written before the entry, as <see cref="WorkBudget.StateBytes"/> counts it.</summary>
    public long StateBytes { get; set; }

    /// <summary>The entry's puts that name indexes, in their order.</summary>
    public List<PutOperation> IndexedPuts { get; } = [];

    public Catalog Catalog => Batch.Indexes.Catalog ?? index.Secondary.Installed;

    /// <summary>Keeps the secondary indexes in step with the records that the entry writes.</summary>
    public IndexRule Indexes => field ??= new(this);

    /// <summary>The user in whose name the entry was proposed. It is empty for the store itself, and without a login.</summary>
    public string User { get; set; } = "";

    /// <inheritdoc cref="Commands.Command.Date"/>
    public long Date { get; set; }

    /// <summary>
    /// The feature level whose rules decide the entry. A rule that changes keeps its old behaviour below the level that
    /// brings the change, because other members may still run the old version (rule T4).
    /// </summary>
    public int Level { get; set; }

    public long Revision => Batch.Revision;

    public long CompactRevision { get; private set; } = -1;

    /// <summary>The revision below which this replica has dropped history by itself. It must decide no outcome.</summary>
    public long DroppedRevision { get; set; } = -1;

    /// <summary>The alarms that are active before the entry.</summary>
    public AlarmTable Alarms { get; private set; } = AlarmTable.Empty;

    public LeaseTable Leases => leases;

    /// <summary>The users and roles before the entry.</summary>
    public AuthState Auth { get; private set; } = AuthState.Initial;

    /// <summary>The import that is running before the entry, or null.</summary>
    public ImportState? Import { get; set; }

    /// <summary>
    /// The cluster time of the entry, in nanoseconds. It is the only clock that rules may use (rule T5).
    /// </summary>
    public long ClusterTime { get; private set; }

    /// <summary>The term of the leader that appended the entry to the log.</summary>
    public long Term { get; private set; }

    /// <summary>The entry's index in the log.</summary>
    public long EntryIndex { get; private set; }

    /// <summary>The number of keys that the entry has looked at so far.</summary>
    public long KeysSeen { get; private set; }

    /// <summary>The sum that the entry's last adding put (an increment) has written.</summary>
    public long Sum { get; set; }

    public void Begin(
        long revision,
        long compactRevision,
        AlarmTable alarms,
        AuthState auth,
        long clusterTime,
        long term,
        long index
    )
    {
        Batch.Begin(revision);
        IndexedPuts.Clear();
        KeysSeen = 0;
        Sum = 0;
        CompactRevision = compactRevision;
        Alarms = alarms;
        Auth = auth;
        EntryIndex = index;
        ClusterTime = clusterTime;
        Term = term;
    }

    public bool TryGetHead(ReadOnlyMemory<byte> key, out KeyHead head)
    {
        Meter.Charge(WorkMeter.KeyBytes + key.Length);
        if (Batch.TryFind(key, out Change change))
        {
            head = change.ToHead();
            return !change.IsTombstone;
        }

        return index.TryGetNewest(key.Span, out head) && !head.IsDeleted;
    }

    /// <summary>
    /// Does the same as <see cref="TryGetHead"/>, but faster, for a key that the entry is about to put. No entry puts a
    /// key twice (<see cref="DuplicateKeys"/>), so only a delete can have staged the key. Without a delete, the batch
    /// need not be searched.
    /// </summary>
    public bool TryGetHeadToPut(ReadOnlyMemory<byte> key, out KeyHead head) =>
        Batch.Deletes ? TryGetHead(key, out head) : index.TryGetNewest(key.Span, out head) && !head.IsDeleted;

    /// <summary>
    /// Returns the state before the entry, for a read of an old revision. It publishes the index, because the read must
    /// see what earlier entries of the same batch have installed. Other readers still cannot see that, because the
    /// published revision is lower.
    /// </summary>
    public ReadView History()
    {
        index.Publish();
        return new ReadView(index, records, Batch.BeginRevision, CompactRevision);
    }

    public KeyValue? Find(ReadOnlyMemory<byte> key, long revision)
    {
        Debug.Assert(revision <= 0, "old revisions are read through History");
        if (!TryGetHead(key, out KeyHead head))
        {
            return null;
        }

        Meter.Charge(WorkMeter.RecordBytes + head.Mark.Bytes);
        return IsStaged(head.At) ? Batch.Changes[head.At.Sub].ToPair() : RecordReads.Read(records, head.At, key.Span);
    }

    /// <inheritdoc/>
    /// <remarks>
    /// The table of leases is the one before the entry. That fits the conditions that ask, because they run before any
    /// write.
    /// </remarks>
    public bool TryGetLease(ReadOnlySpan<byte> key, in KeyHead head, out long lease)
    {
        lease = head.Mark.HasLease ? leases.LeaseOf(key) : 0;
        return head.Mark.Bytes > 0 && Batch.Changes.Count == 0;
    }

    public long Count(KeyRange range, long revision)
    {
        Debug.Assert(revision <= 0, "old revisions are read through History");

        // The index counts a range by searching both of its ends. The staged changes correct that count.
        Meter.ChargeSeek(range);
        Meter.ChargeSeek(range);
        if (range.IsSingle)
        {
            return TryGetHead(range.Start, out _) ? 1 : 0;
        }

        long count = ReadView.Count(index, range, long.MaxValue);
        foreach (Change change in StagedIn(range))
        {
            bool wasLive = index.TryGetNewest(change.Key.Span, out KeyHead head) && !head.IsDeleted;
            count += (change.IsTombstone ? 0 : 1) - (wasLive ? 1 : 0);
        }

        return count;
    }

    public bool HasKeyNewerThan(KeyRange range, long seen)
    {
        if (Batch.Find(range).Count > 0)
        {
            // The index knows nothing of staged changes. A caller's conditions run before there are any.
            NewerKey newer = new(seen);
            Visit(range, 0, ref newer);
            return newer.IsFound;
        }

        // The subtrees that the index can skip differ between replicas, so the charge is a fixed one.
        Meter.ChargeSeek(range);
        return index.HasKeyNewerThan(range, seen, long.MaxValue);
    }

    public bool TryFindNewer(KeyRange range, long seen, int limit, List<RecordKey> found)
    {
        Meter.ChargeSeek(range);
        return index.TryFindNewer(range, seen, long.MaxValue, limit, found);
    }

    public void Hold(long bytes) => Meter.Charge(bytes);

    public void Hold(KeyRange range, long revision, long limit, long bytesOfEach)
    {
        long keys = Count(range, revision);
        Hold((limit > 0 ? Math.Min(limit, keys) : keys) * bytesOfEach);
    }

    public void Visit<TVisitor>(KeyRange range, long revision, ref TVisitor visitor, bool isDescending = false)
        where TVisitor : struct, IKeyVisitor
    {
        Debug.Assert(revision <= 0, "old revisions are read through History");
        Meter.ChargeSeek(range);
        MeteredVisitor<TVisitor> metered = new(visitor, Meter);
        VisitAll(range, ref metered, isDescending);
        visitor = metered.Visitor;
        KeysSeen += metered.Keys;
    }

    private List<Change> StagedIn(KeyRange range)
    {
        List<Change> changes = Batch.Find(range);
        foreach (Change change in changes)
        {
            Meter.Charge(WorkMeter.RecordBytes + change.Key.Length);
        }

        return changes;
    }

    private void VisitAll<TVisitor>(KeyRange range, ref TVisitor visitor, bool isDescending)
        where TVisitor : struct, IKeyVisitor
    {
        if (range.IsSingle)
        {
            if (TryGetHead(range.Start, out KeyHead head))
            {
                _ = visitor.Visit(range.Start.Span, head);
            }
        }
        else if (!range.IsEmpty())
        {
            ReadOnlySpan<byte> end = range.IsOpenEnded() ? default : range.End.Span;
            List<Change> changes = StagedIn(range);
            if (changes.Count == 0)
            {
                index.Visit(range.Start.Span, end, long.MaxValue, ref visitor, isDescending);
                return;
            }

            StagedMerge<TVisitor> merger = new(
                isDescending ? [.. Enumerable.Reverse(changes)] : changes,
                isDescending,
                visitor
            );
            index.Visit(range.Start.Span, end, long.MaxValue, ref merger, isDescending);
            merger.Finish();
            visitor = merger.Visitor;
        }
    }

    /// <summary>
    /// Adds the pairs at these positions. Those that this entry has staged come from the batch, and the others from the
    /// records.
    /// </summary>
    public void Read(ReadOnlySpan<RecordKey> places, List<KeyValue> pairs)
    {
        while (!places.IsEmpty)
        {
            bool areStaged = IsStaged(places[0]);
            int count = 1;
            while (count < places.Length && IsStaged(places[count]) == areStaged)
            {
                count++;
            }

            if (areStaged)
            {
                foreach (RecordKey at in places[..count])
                {
                    pairs.Add(Batch.Changes[at.Sub].ToPair());
                }
            }
            else
            {
                RecordReads.ReadMany(records, places[..count], pairs);
            }

            Meter.ChargeReads(pairs, count);
            places = places[count..];
        }
    }

    /// <summary>Stages a tombstone for each live key of a range, in order. Returns how many.</summary>
    public int Delete(KeyRange range)
    {
        int before = Batch.Changes.Count;
        if (!range.IsSingle)
        {
            Keys(range).ForEach(Batch.Delete);
        }
        else if (TryGetHead(range.Start, out _))
        {
            KeysSeen++;
            Batch.Delete(range.Start);
        }

        return Batch.Changes.Count - before;
    }

    /// <summary>Returns the mod revision that a key had before the entry, and its tail. They are 0 and empty if it was absent.</summary>
    public (long Revision, byte[] Tail) FindBefore(ReadOnlySpan<byte> key)
    {
        bool isLive = index.TryGetNewest(key, out KeyHead head) && !head.IsDeleted;
        byte[] tail = isLive ? index.TailOf(key) : [];

        // A tail may consist of values of three bytes, each of which is then looked at.
        Meter.Charge(WorkMeter.KeyBytes + key.Length + (8L * tail.Length));
        return (isLive ? head.At.Main : 0, tail);
    }

    /// <inheritdoc cref="KeyIndex.ExpectLookup"/>
    public void Expect(ReadOnlySpan<byte> key) => index.ExpectLookup(key);

    /// <inheritdoc cref="SecondaryIndexes.Open"/>
    public CatalogIndex Open(CatalogIndex defined) => index.Secondary.Open(defined);

    /// <summary>Returns the first live keys of a range, taking the staged changes into account.</summary>
    public List<ReadOnlyMemory<byte>> Keys(KeyRange range, int limit = int.MaxValue, bool isDescending = false)
    {
        List<ReadOnlyMemory<byte>> keys = [];
        KeyCollector collector = new(keys, limit, Meter);
        Visit(range, 0, ref collector, isDescending);
        return keys;
    }

    private bool IsStaged(RecordKey at) => at.Main > Batch.BeginRevision;

    private readonly struct KeyCollector(List<ReadOnlyMemory<byte>> keys, int limit, WorkMeter meter) : IKeyVisitor
    {
        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            meter.Charge(WorkMeter.KeyBytes + key.Length);
            keys.Add(key.ToArray());
            return keys.Count < limit;
        }
    }

    private struct NewerKey(long seen) : IKeyVisitor
    {
        public bool IsFound { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            IsFound = head.At.Main > seen;
            return !IsFound;
        }
    }
}
