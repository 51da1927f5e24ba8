using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Repair;

/// <summary>
/// Repairs the damaged records of one store (S9). Any thread notes a record, <see cref="Fetch"/> finds a copy of it,
/// and <see cref="Write"/> stores that anew. It has no thread and no clock: times are milliseconds of its caller.
/// </summary>
/// <param name="records">The store.</param>
/// <param name="sources">The other members, the best source first. Null: they are not known yet.</param>
/// <param name="log">Is told what was repaired, and what is lost.</param>
internal sealed class RecordRepair(IStoredRecords records, Func<IReadOnlyList<CopySource>?> sources, ILogger log)
{
    /// <summary>A finder waits while so many records are noted. Readers do not: their number is bounded.</summary>
    private const int MaxNoted = 50_000;

    /// <summary>Further lost records are not kept. The next read or scrub finds them again.</summary>
    private const int MaxLost = 10_000;

    /// <summary>While copies of so many bytes wait for the disk, only readers get more.</summary>
    private const long MaxUnwrittenBytes = 32 << 20;

    /// <summary>After this, a record counts as lost although a member has not responded.</summary>
    private const int Patience = 3_000;

    private const int QuickRetry = 100;
    private const int SlowRetry = 2_000;

    private readonly Lock gate = new();
    private readonly SortedDictionary<RecordKey, DamagedRecord> noted = [];
    private long unwrittenBytes;
    private long repaired;
    private volatile bool lacksCopies;

    /// <summary>Says which records are needed. Null until the store is in force: nothing is written before.</summary>
    public IRecordOwner? Owner
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>At the last fetch, no member had a copy of some record. It takes no lock.</summary>
    public bool LacksCopies => lacksCopies;

    public bool IsFull => Select(all => all.Count) >= MaxNoted;

    /// <summary>When <see cref="Fetch"/> or <see cref="Write"/> has work; null: no record is damaged.</summary>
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

    /// <summary>A repair moves a record before it forgets it. So one damage counts once, also if a finder comes late.</summary>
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

    /// <summary>The lost records that an observer may offer. Its history may be another one, so a hash must verify each.</summary>
    public RecordKey[] Offerable() => [.. Lost().Where(IsVerifiable).Select(record => record.At)];

    /// <summary>An observer offers a copy. Any thread; the next fetch has it written.</summary>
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

    /// <summary>Looks for copies of the records that are due. One thread; it waits for the disk and the members.</summary>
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
                // Not all were asked for. Their turn comes when these copies are written.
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

    /// <summary>Stores the copies anew, each between two batches. One thread, which may be another than that of <see cref="Fetch"/>.</summary>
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

        // What waits for the disk is looked at again soon. What only waits for its turn stays due.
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

    /// <summary>False: no more copies fit into the memory.</summary>
    private bool Offer(DamagedRecord record, ReadOnlyMemory<byte> copy, string source)
    {
        bool fits = record.Stub is null || RecordStub.Fits(record.Stub, record.At, copy.Span);
        lock (gate)
        {
            // An observer's offer may have come first.
            if (fits && record.Stage is DamageStage.Wanted or DamageStage.Lost)
            {
                (record.Copy, record.Source, record.Stage) = (copy, source, DamageStage.Fetched);
                Interlocked.Add(ref unwrittenBytes, copy.Length);
            }
        }

        return HasRoom || record.IsAwaited;
    }

    /// <summary>Without a stub, only a walk over the whole index finds the key of a record.</summary>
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

    /// <summary>A put that compaction has dropped must not be written again: it could outlive the tombstone of its key.</summary>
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
