using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Loom.Core.Model;
using Loom.Etcd.Protos;
using Loom.Platform;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;
using EtcdKeyValue = Loom.Etcd.Protos.KeyValue;
using Lease = Loom.Store.State.Lease;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Reads the state in a snapshot of etcd. It reads and checks all records once, before the import changes anything. It
/// keeps about 80 bytes in memory for each key, and no values.
/// </summary>
internal sealed class EtcdSnapshot
{
    private const int RevisionBytes = 17;

    private readonly BoltFile file;
    private readonly Dictionary<UInt128, KeyHistory> keys = [];

    /// <summary>
    /// Reads and checks the whole snapshot, and calls <paramref name="counted"/> with the number of records so far.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="InvalidProtocolBufferException">The file is damaged.</exception>
    public EtcdSnapshot(BoltFile file, Action<long> counted)
    {
        this.file = file;
        Compacted = ReadCompacted(file);
        Users = EtcdUsers.Read(file);
        foreach ((_, ReadOnlyMemory<byte> value) in file.Bucket("lease"))
        {
            StoredLease lease = StoredLease.Parser.ParseFrom(value.Span);
            Leases[lease.Id] = Math.Clamp(lease.Seconds, 1, Lease.MaxSeconds);
        }

        RecordKey next = new(MachineState.Initial.Revision, 0);
        int puts = 0;
        foreach ((ImportedRecord record, _, _) in Stored())
        {
            puts = (record.Main == next.Main ? puts : 0) + (record.IsTombstone ? 0 : 1);
            MostPuts = Math.Max(MostPuts, puts);
            Note(record, next);
            next = new(record.Main, record.Sub + 1);
            counted(++Records);
        }

        Revision = Math.Max(next.Main, Compacted);
    }

    public long Revision { get; }

    /// <summary>The snapshot's compacted revision, or -1 if etcd was never compacted.</summary>
    public long Compacted { get; }

    public long LiveKeys { get; private set; }

    /// <summary>
    /// The number of key versions and tombstones in etcd's snapshot file, including those that an unfinished compaction
    /// has left.
    /// </summary>
    public long Records { get; }

    /// <summary>An upper bound on the bytes of Loom's quota that this state needs.</summary>
    public long StateBytes { get; private set; }

    /// <summary>The size of the largest record, as the bytes of its key plus its value.</summary>
    public int LargestBytes { get; private set; }

    /// <summary>
    /// The max number of puts in one revision, and so in one transaction. Deletes do not count, because one operation
    /// may delete many keys.
    /// </summary>
    public int MostPuts { get; }

    /// <summary>The granted TTL of each lease in seconds, by lease id.</summary>
    public Dictionary<long, long> Leases { get; } = [];

    public AuthState Users { get; }

    /// <summary>
    /// The hash that etcd's HashKV returns at <see cref="Revision"/>. It is set only once <see cref="Kept"/> has been
    /// read to its end.
    /// </summary>
    public uint Hash { get; private set; }

    /// <summary>
    /// Returns, in revision order, the key versions and tombstones of the snapshot that remain after etcd's compaction
    /// (rule S2). Meanwhile it computes <see cref="Hash"/> from etcd's own bytes.
    /// </summary>
    public IEnumerable<ImportedRecord> Kept()
    {
        uint sum = Crc32C.Append(Crc32C.Start, "key"u8);
        foreach ((ImportedRecord record, ReadOnlyMemory<byte> place, ReadOnlyMemory<byte> pair) in Stored())
        {
            KeyHistory history = record.Main > Compacted ? default : keys[IdOf(record.Key.Span)];
            if (record.Main <= Compacted && history.Survivor != new RecordKey(record.Main, record.Sub))
            {
                continue;
            }

            if (record.Main > Compacted || (!record.IsTombstone && (!history.HasLater || LiveKeys == 0)))
            {
                sum = Crc32C.Append(Crc32C.Append(sum, place.Span), pair.Span);
            }

            yield return record;
        }

        Hash = ~sum;
    }

    /// <summary>
    /// Returns whether etcd's snapshot still has a version of this key at or below the compacted revision. If not, any
    /// older version of the key is gone in etcd.
    /// </summary>
    public bool HasSurvivor(ReadOnlySpan<byte> key) => keys.GetValueOrDefault(IdOf(key)).Survivor.Main > 0;

    private static UInt128 IdOf(ReadOnlySpan<byte> key) => XxHash128.HashToUInt128(key);

    /// <summary>
    /// Returns the compacted revision, or -1. A compaction that is only scheduled counts too, because etcd continues it
    /// when it starts.
    /// </summary>
    private static long ReadCompacted(BoltFile file) =>
        file.Bucket("meta")
            .Where(pair =>
                pair.Key.Span.SequenceEqual("scheduledCompactRev"u8)
                || pair.Key.Span.SequenceEqual("finishedCompactRev"u8)
            )
            .Select(pair => PlaceOf(pair.Value.Span).Main)
            .DefaultIfEmpty(-1)
            .Max();

    /// <summary>
    /// Decodes the position of a record from its key in bbolt: the main revision in big-endian, '_', and the
    /// sub-revision in big-endian. A 't' follows for a tombstone.
    /// </summary>
    private static RecordKey PlaceOf(ReadOnlySpan<byte> place) =>
        (place.Length == RevisionBytes || place is { Length: RevisionBytes + 1 } and [.., (byte)'t'])
        && place[8] == '_'
        && BinaryPrimitives.ReadInt64BigEndian(place[9..]) is >= 0 and < int.MaxValue and long sub
            ? new(BinaryPrimitives.ReadInt64BigEndian(place), (int)sub)
            : throw new InvalidDataException("it holds a revision that is none");

    private IEnumerable<(ImportedRecord Record, ReadOnlyMemory<byte> Place, ReadOnlyMemory<byte> Pair)> Stored()
    {
        foreach ((ReadOnlyMemory<byte> place, ReadOnlyMemory<byte> value) in file.Bucket("key"))
        {
            RecordKey at = PlaceOf(place.Span);
            EtcdKeyValue pair = EtcdKeyValue.Parser.ParseFrom(value.Span);

            // A restore with --bump-revision leaves a record without a key, at the compacted revision.
            if (pair.Key.IsEmpty && at.Main <= Compacted)
            {
                continue;
            }

            bool isTombstone = place.Length > RevisionBytes;
            if (!isTombstone && (pair.ModRevision != at.Main || pair.Version < 1))
            {
                throw new InvalidDataException($"the record of revision {at.Main} names another one");
            }

            yield return (EtcdRecord.Of(at, pair, isTombstone), place, value);
        }
    }

    private void Note(in ImportedRecord record, RecordKey next)
    {
        ref KeyHistory history = ref CollectionsMarshal.GetValueRefOrAddDefault(keys, IdOf(record.Key.Span), out _);
        bool isHistory = record.Main > Compacted;
        if (
            !ImportRule.IsWellFormed(record)
            || (isHistory && !ImportRule.Follows(record, next, Compacted, (history.Create, history.Version)))
        )
        {
            throw new InvalidDataException(
                record.Key.Length > OperationLimits.MaxKeyBytes
                    ? $"the key of revision {record.Main} is longer than {OperationLimits.MaxKeyBytes} bytes, which Loom does not take"
                    : $"the record of revision {record.Main} does not follow from those before it"
            );
        }

        LiveKeys += (record.IsTombstone ? 0 : 1) - (history.Version > 0 ? 1 : 0);
        LargestBytes = Math.Max(LargestBytes, record.Key.Length + record.Value.Length);
        StateBytes += RecordSpace.PerRecord + record.Key.Length + record.Value.Length;
        RecordKey survivor =
            isHistory ? history.Survivor
            : record.IsTombstone && record.Main < Compacted ? default
            : new(record.Main, record.Sub);
        history = new(survivor, isHistory, record.Create, record.Version);
    }

    /// <summary>What is remembered about the versions of one key while etcd's snapshot is read.</summary>
    /// <param name="Survivor">The one record that the compaction keeps, or zeros if there is none.</param>
    /// <param name="HasLater">Whether the key has records above the compacted revision.</param>
    /// <param name="Create">The create revision of its newest record.</param>
    /// <param name="Version">The version of its newest record.</param>
    [StructLayout(LayoutKind.Auto)]
    private readonly record struct KeyHistory(RecordKey Survivor, bool HasLater, long Create, long Version);
}
