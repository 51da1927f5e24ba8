using Loom.Core.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Repair;

/// <summary>
/// Repairs the damaged records of one store from good copies, usually those of other members (rule S9).
/// </summary>
/// <remarks>
/// Any thread reports a damaged record with <see cref="Note"/>. Then <see cref="Fetch"/> finds a copy, and
/// <see cref="Write"/> appends that copy to the store. This class has no thread and no clock. Its caller passes the
/// time, in milliseconds.
/// </remarks>
/// <param name="records">The store to repair.</param>
/// <param name="sources">Returns the other members, the best source first, or null if they are not known yet.</param>
/// <param name="log">Is told what was repaired, and what is lost.</param>
internal sealed class RecordRepair(IStoredRecords records, Func<IReadOnlyList<CopySource>?> sources, ILogger log)
{
    /// <summary>
    /// The number of damaged records in the repair queue at which the store's background scans must wait before they
    /// add more. Readers need not wait, because their number is bounded.
    /// </summary>
    private const int MaxNoted = 50_000;

    /// <summary>
    /// The maximum number of lost records that stay queued. Further ones are dropped, and the next read or scrub finds
    /// them again.
    /// </summary>
    private const int MaxLost = 10_000;

    /// <summary>
    /// While fetched copies of this many bytes wait to be written, only records that a reader awaits are fetched.
    /// </summary>
    private const long MaxUnwrittenBytes = 32 << 20;

    /// <summary>
    /// The milliseconds after which a record counts as lost, even though some member has not responded.
    /// </summary>
    private const int Patience = 3_000;

    private const int QuickRetry = 100;
    private const int SlowRetry = 2_000;

    private readonly Lock gate = new();
    private readonly SortedDictionary<RecordKey, DamagedRecord> noted = [];
    private long unwrittenBytes;
    private long repaired;
    private volatile bool lacksCopies;

    /// <summary>
    /// The replicated state, which tells the repair which records are still needed. It is null until the store is in
    /// use, and no repaired record is written before that.
    /// </summary>
    public IRecordOwner? Owner
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether some record had no copy on any member at the last fetch. Reading it takes no lock.</summary>
    public bool LacksCopies => lacksCopies;

    public bool IsFull => Select(all => all.Count) >= MaxNoted;

    /// <summary>
    /// The time at which <see cref="Fetch"/> or <see cref="Write"/> next has work, or null if no record is damaged.
    /// </summary>
    public long? DueAt => Select(all => all.Min(record => (long?)record.DueAt));

    public DamageReport Report
    {
        get
        {
            DamagedRecord[] lost = Lost();
            return new(
                Interlocked.Read(ref repaired),
                [
                    .. lost.Select(one => new LostRecord(one.Key, one.At.Main, one.IsHistory))
                        .DistinctBy(one => one.Name),
                ],
                lost.All(one => one.AllResponded)
            );
        }
    }

    /// <summary>
    /// Queues a damaged record for repair, and returns its entry. If <paramref name="hasMoved"/> returns true, the
    /// record is not queued. A repair moves a record before it removes the entry, so one damage counts only once, even
    /// if a thread reports it late.
    /// </summary>
    public DamagedRecord Note(RecordKey at, string place, long now, Func<bool>? hasMoved = null)
    {
        lock (gate)
        {
            return noted.GetValueOrDefault(at)
                ?? (
                    hasMoved?.Invoke() == true
                        ? new(at, place, now) { Stage = DamageStage.Moved }
                        : noted[at] = new(at, place, now)
                );
        }
    }

    /// <summary>
    /// Returns the positions of the lost records for which an observer may send a copy. Only records with a known hash
    /// qualify, because the observer may hold other data at the same revision.
    /// </summary>
    public RecordKey[] Offerable() => [.. Lost().Where(IsVerifiable).Select(record => record.At)];

    /// <summary>
    /// Accepts an observer's copy of a lost record, which is written to the store after the next search for copies.
    /// Returns false if there is no memory for more copies. Any thread may call it.
    /// </summary>
    public bool TakeOffer(RecordKey at, ReadOnlyMemory<byte> copy)
    {
        lock (gate)
        {
            return noted.GetValueOrDefault(at) is not { } record
                || record.Stage != DamageStage.Lost
                || !IsVerifiable(record)
                || (HasRoom && Offer(record, copy, "an observer"));
        }
    }

    /// <summary>
    /// Looks for copies of the records that are due. It blocks on the disk and on the other members, and only one
    /// thread may call it.
    /// </summary>
    public void Fetch(Func<long> now)
    {
        List<DamagedRecord> due = Due(now());
        Describe(due.FindAll(record => record.Stub is null));
        due.RemoveAll(record => TrySettleHere(record));
        IReadOnlyList<CopySource>? others = sources();
        bool allResponded = others is not null;
        foreach (CopySource source in others ?? [])
        {
            allResponded &= RecordCopies.Fetch(source, due, (record, copy) => Offer(record, copy, source.Name));
            due.RemoveAll(record => record.Stage == DamageStage.Fetched);
            if (!HasRoom && !allResponded)
            {
                // Some records were not asked for. They are fetched once these copies are written.
                return;
            }
        }

        Name(due.FindAll(record => record.Key is null));
        due.RemoveAll(record => record.Stage == DamageStage.Needless);
        due.ForEach(record => Miss(record, allResponded, now()));
        foreach (DamagedRecord record in Lost().Skip(MaxLost).Where(record => !record.MustMove))
        {
            Remove(record);
        }

        lacksCopies = Lost().Any(IsVerifiable);
    }

    /// <summary>
    /// Appends the good copies that were fetched for damaged records to the store, each between two batches of the
    /// applier. Only one thread may call it, which need not be that of <see cref="Fetch"/>.
    /// </summary>
    public void Write()
    {
        if (Owner is not { } owner)
        {
            return;
        }

        List<DamagedRecord> done = [];
        foreach (DamagedRecord record in Select(all => all.Where(IsWritable).ToArray()))
        {
            owner.BetweenBatches(() => Settle(record, owner, done));
        }

        lacksCopies = lacksCopies && Lost().Any(IsVerifiable);
        if (done.Count > 0)
        {
            Interlocked.Add(ref repaired, done.Count);
            log.LogWarning(
                StoreEvents.RecordsRepaired,
                "Damaged records were repaired: {Count}. The first was in {Place}, and came from {Source}. Nothing is lost. Check this disk.",
                done.Count,
                done[0].Place,
                done[0].Source
            );
        }
    }

    private bool HasRoom => Interlocked.Read(ref unwrittenBytes) < MaxUnwrittenBytes;

    private static bool IsVerifiable(DamagedRecord record) =>
        record.Stub is { } stub && RecordStub.MarkOf(stub).Hash != 0;

    private static bool IsWritable(DamagedRecord record) =>
        record is { Stage: DamageStage.Fetched or DamageStage.Needless } or { Stage: DamageStage.Lost, MustMove: true };

    private T Select<T>(Func<IReadOnlyCollection<DamagedRecord>, T> select)
    {
        lock (gate)
        {
            return select(noted.Values);
        }
    }

    private DamagedRecord[] Lost() => Select(all => all.Where(record => record.Stage == DamageStage.Lost).ToArray());

    private List<DamagedRecord> Due(long now)
    {
        List<DamagedRecord> due = Select(all => all.Where(record => record.DueAt <= now).ToList());
        List<DamagedRecord> open = due.FindAll(record => record.Stage is DamageStage.Wanted or DamageStage.Lost);
        List<DamagedRecord> awaited = open.FindAll(record => record is { IsAwaited: true, Stage: DamageStage.Wanted });
        List<DamagedRecord> taken =
        [
            .. (awaited.Count > 0 || !HasRoom ? awaited : open).OrderBy(one => one.DueAt).Take(RecordCopies.MaxRecords),
        ];

        // Records that wait for the disk are checked again soon. Those that only wait for their turn stay due.
        foreach (DamagedRecord record in HasRoom ? due.Except(open).Concat(taken) : due)
        {
            record.DueAt = now + QuickRetry;
        }

        return taken;
    }

    private void Describe(List<DamagedRecord> unknown)
    {
        Dictionary<RecordKey, byte[]> stubs =
            unknown.Count == 0 ? [] : records.Describe([.. unknown.Select(one => one.At)]);
        foreach (DamagedRecord record in unknown.Where(record => stubs.ContainsKey(record.At)))
        {
            record.Stub = stubs[record.At];
            record.Key = RecordCodec.Key(record.Stub).ToArray();
        }
    }

    private bool TrySettleHere(DamagedRecord record)
    {
        if (record.Stub is { } stub && RecordStub.Rebuild(stub, record.At) is { } rebuilt)
        {
            _ = Offer(record, rebuilt, "its hints");
        }
        else if (record.Key is { } key && Owner?.Needs(key, RecordPieces.OwnerOf(record.At)) == false)
        {
            record.Stage = DamageStage.Needless;
        }
        else if ((HasRoom || record.IsAwaited) && records.TryReadIntact(record.At, out ReadOnlyMemory<byte> stored))
        {
            // Only the memory or only the file was damaged, or the disk has recovered.
            _ = Offer(record, stored, "a second read");
        }

        return record.Stage is DamageStage.Fetched or DamageStage.Needless;
    }

    /// <summary>
    /// Accepts a copy of a damaged record, unless it differs from the hash that is known for that record.
    /// <paramref name="source"/> says where it came from. Returns false if no more copies fit into memory.
    /// </summary>
    private bool Offer(DamagedRecord record, ReadOnlyMemory<byte> copy, string source)
    {
        bool fits = record.Stub is null || RecordStub.Fits(record.Stub, record.At, copy.Span);
        lock (gate)
        {
            // An observer's offer may have come first.
            if (fits && record.Stage is DamageStage.Wanted or DamageStage.Lost)
            {
                record.Copy = copy;
                record.Source = source;
                record.Stage = DamageStage.Fetched;
                Interlocked.Add(ref unwrittenBytes, copy.Length);
            }
        }

        return HasRoom || record.IsAwaited;
    }

    /// <summary>
    /// Finds the keys of damaged records of which only the position is known, which takes a walk over the whole index.
    /// A record that the index lacks needs no repair.
    /// </summary>
    private void Name(List<DamagedRecord> nameless)
    {
        if (nameless.Count == 0 || Owner is not { } owner)
        {
            return;
        }

        SortedDictionary<RecordKey, byte[]> keys = owner.KeysOf([
            .. nameless.Select(one => RecordPieces.OwnerOf(one.At)),
        ]);
        foreach (DamagedRecord record in nameless)
        {
            if (!keys.TryGetValue(RecordPieces.OwnerOf(record.At), out byte[]? key))
            {
                record.Stage = DamageStage.Needless;
            }
            else if (key.Length > 0)
            {
                record.Key = key;
            }
        }
    }

    private void Miss(DamagedRecord record, bool allResponded, long now)
    {
        record.AllResponded = allResponded;
        record.IsHistory = record.Key is { } key && Owner?.IsNewest(key, RecordPieces.OwnerOf(record.At)) == false;
        if (record.Stage == DamageStage.Wanted && (allResponded || now - record.NotedAt >= Patience))
        {
            record.Stage = DamageStage.Lost;
            log.LogError(
                StoreEvents.RecordLost,
                "The value of {Key} is damaged in {Place}. No member that responds has a good copy. Run loom doctor.",
                new LostRecord(record.Key, record.At.Main, record.IsHistory).Name,
                record.Place
            );
        }

        record.DueAt = now + (record.Stage == DamageStage.Lost ? SlowRetry : QuickRetry);
    }

    private void Settle(DamagedRecord record, IRecordOwner owner, List<DamagedRecord> done)
    {
        DamageStage stage = record.Stage;
        ReadOnlySpan<byte> stored = stage == DamageStage.Fetched ? record.Copy.Span : record.Stub;
        if (stage == DamageStage.Needless || (!stored.IsEmpty && !MayWrite(record.At, stored, owner)))
        {
            records.Forget(record.At);
            Remove(record);
        }
        else if (!stored.IsEmpty && records.TryRewrite(record.At, stored))
        {
            record.MustMove = false;
            if (stage == DamageStage.Fetched)
            {
                done.Add(record);
                Remove(record);
            }
        }
    }

    /// <summary>
    /// Returns whether a record may be appended again. A put that compaction has dropped may not, because it could
    /// outlive the tombstone of its key.
    /// </summary>
    private static bool MayWrite(RecordKey at, ReadOnlySpan<byte> stored, IRecordOwner owner) =>
        RecordCodec.IsTombstone(stored) || owner.Needs(RecordCodec.Key(stored), RecordPieces.OwnerOf(at));

    private void Remove(DamagedRecord record)
    {
        lock (gate)
        {
            noted.Remove(record.At);
            Interlocked.Add(ref unwrittenBytes, -record.Copy.Length);
        }
    }
}
