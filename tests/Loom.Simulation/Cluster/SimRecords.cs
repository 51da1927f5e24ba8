using Loom.Simulation.Engine;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Repair;
using Loom.Testing.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Records in memory that can be damaged, with the real repair over them (S9). A request to another member is a call
/// of a function here, and the simulated network decides whether it gets through.
/// </summary>
internal sealed class SimRecords : IRecordStore, IStoredRecords
{
    private readonly MemoryRecordStore stored;
    private readonly SimMember member;
    private readonly SimRandom random;
    private readonly RecordRepair repair;
    private bool isDriven;
    private bool isClosed;
    private bool flipsBit;

    public SimRecords(MemoryRecordStore stored, SimMember member, SimRandom random)
    {
        (this.stored, this.member, this.random) = (stored, member, random);
        repair = new(this, Sources, NullLogger.Instance);
    }

    /// <summary>Their bytes stay in the store: that stands for the hints.</summary>
    public SortedSet<RecordKey> Damaged { get; init; } = [];

    public DamageReport Damage => repair.Report;

    RecordRepair IStoredRecords.Repair => repair;

    public long SizeBytes => stored.SizeBytes;

    private SimCluster Cluster => member.Cluster;

    private long Now => Cluster.Scheduler.Now / Ns.Millisecond;

    public void Append(RecordKey key, ReadOnlySpan<byte> record)
    {
        Damaged.Remove(key);
        stored.Append(key, record);
        Cluster.Coverage.Stubs += RecordStub.Is(record) ? 1 : 0;
    }

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        if (!stored.TryRead(key, out record) || IsIntact(key, record))
        {
            return !record.IsEmpty;
        }

        DamagedRecord damage = Note(key);
        damage.IsAwaited = true;
        repair.Fetch(() => Now);
        record = damage.Stage == DamageStage.Fetched ? damage.Copy : Describe([key])[key];
        return true;
    }

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            TryRead(keys[i], out results[i]);
        }
    }

    /// <summary>Returns how many records are not intact.</summary>
    public int Scrub() =>
        stored
            .All()
            .Where(record => !IsIntact(record.Key, record.Value))
            .Select(record => Note(record.Key))
            .ToList()
            .Count;

    public bool TryReadIntact(RecordKey at, out ReadOnlyMemory<byte> record)
    {
        bool isIntact = stored.TryRead(at, out record) && IsIntact(at, record);
        if (isIntact && flipsBit)
        {
            record = (byte[])[.. record.Span[..^1], (byte)(record.Span[^1] ^ 1)];
        }

        return isIntact;
    }

    public Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records) =>
        records.ToDictionary(
            at => at,
            at =>
                stored.TryRead(at, out ReadOnlyMemory<byte> record)
                    ? RecordStub.Of(RecordCodec.ReadHeader(at, record.Span), RecordPieces.MarkOf(at, record.Span))
                    : throw new InvalidOperationException("Nothing is compacted in the simulator.")
        );

    public bool TryRewrite(RecordKey at, ReadOnlySpan<byte> record)
    {
        stored.Remove(at);
        Append(at, record);
        Cluster.Coverage.Repaired++;
        return true;
    }

    public void Forget(RecordKey at) => stored.Remove(at);

    public void Remove(RecordKey key) => stored.Remove(key);

    public void Maintain(IRecordOwner owner) => repair.Owner = owner;

    public bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed) =>
        stored.BeginCheckpoint(state, completed);

    public void Dispose()
    {
        isClosed = true;
        stored.Dispose();
    }

    private bool IsIntact(RecordKey at, ReadOnlyMemory<byte> record) =>
        !Damaged.Contains(at) && !RecordStub.Is(record.Span);

    private DamagedRecord Note(RecordKey at)
    {
        if (!isDriven && member.IsUp)
        {
            isDriven = true;
            member.Process.After(random.Between(1, 50) * Ns.Millisecond, Drive);
        }

        return repair.Note(at, "memory", Now);
    }

    private void Drive()
    {
        if (isClosed)
        {
            return;
        }

        repair.Fetch(() => Now);
        repair.Write();
        if (isDriven = repair.DueAt is not null)
        {
            member.Process.After(Math.Max(1, repair.DueAt!.Value - Now) * Ns.Millisecond, Drive);
        }
    }

    private CopySource[] Sources() =>
        [
            .. Cluster
                .Members.Where(other => other != member)
                .Select(other => new CopySource(other.Place.Name, request => Call(other, request))),
        ];

    private ReadOnlyMemory<byte>? Call(SimMember other, byte[] request)
    {
        bool isCalm = Cluster.Network.Calm;
        if (
            !other.IsUp
            || Cluster.Network.IsCut(member.Number, other.Number)
            || Cluster.Network.IsCut(other.Number, member.Number)
            || (!isCalm && random.Chance(0.3))
        )
        {
            return null;
        }

        // A bit may flip in the other member's memory, after it has verified the record.
        SimRecords source = (SimRecords)other.Process.Machine.Records;
        source.flipsBit = !isCalm && random.Chance(0.1);
        byte[] response = RecordCopies.Respond(source, request);
        source.flipsBit = false;
        return response;
    }
}
