using System.Buffers.Binary;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The location of an intact record in a segment file, with what is needed to verify the record again.
/// </summary>
/// <param name="Sequence">The number of its segment.</param>
/// <param name="Offset">The offset of its first byte.</param>
/// <param name="Bytes">The size of the whole record.</param>
/// <param name="Seed">The checksum of the record before it.</param>
internal readonly record struct RecordPlace(long Sequence, long Offset, int Bytes, uint Seed);

/// <summary>An intact record of a segment that may be damaged.</summary>
internal readonly record struct SalvagedRecord(RecordKind Kind, RecordPlace Place, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The record's entry without its body, or null if the record is not an entry.</summary>
    public Entry? EntryHeader =>
        Kind == RecordKind.Entry ? LogRecordCodec.ReadEntry(Payload.Span, withBody: false) : null;

    /// <summary>The bytes of the configuration in this record. They are empty if it holds none.</summary>
    public ReadOnlySpan<byte> Configuration =>
        Kind switch
        {
            RecordKind.Configuration => Payload.Span[sizeof(long)..],
            RecordKind.Snapshot => Payload.Span[LogRecordCodec.SnapshotHeaderBytes..],
            _ when EntryHeader?.Kind == EntryKind.Configuration => Payload.Span[LogRecordCodec.EntryHeaderBytes..],
            _ => [],
        };
}

/// <summary>Finds the intact records of a damaged segment, including those after the damage (rule L11).</summary>
/// <remarks>
/// The head of a batch can be verified on its own. Each other record is verified with the checksum that is stored in
/// the previous record. So even a damaged length loses only the rest of its batch. This class does not say whether a
/// record still counts, because later records may have superseded it.
/// </remarks>
internal static class SegmentSalvage
{
    private const int Block = SegmentHeader.BlockBytes;

    /// <summary>
    /// Returns the intact records of a segment in the order of the file, or none if the file is missing.
    /// </summary>
    public static IEnumerable<SalvagedRecord> Read(IFileSystem files, string directory, ulong clusterId, long sequence)
    {
        byte[] bytes = ReadAll(files, SegmentHeader.PathOf(directory, sequence));
        uint[] seeds = bytes.Length < Block ? [] : SegmentHeader.SeedsOf(bytes, clusterId, sequence);
        for (int at = Block; at < bytes.Length; at += Block)
        {
            foreach (uint seed in seeds)
            {
                if (BatchHead.TryDecodeAlone(bytes.AsSpan(at), seed, at, out BatchHead head))
                {
                    foreach (SalvagedRecord record in ReadBatch(bytes, sequence, at, head))
                    {
                        yield return record;
                    }
                }
            }
        }
    }

    /// <summary>Reads an entry that was found intact before, and verifies it again.</summary>
    /// <exception cref="CorruptionException">The record is no longer intact.</exception>
    public static Entry ReadEntry(IFile segment, string directory, RecordPlace place)
    {
        byte[] record = new byte[place.Bytes];
        return segment.Read(place.Offset, record) == record.Length && IsIntact(record, place.Seed)
            ? LogRecordCodec.ReadEntry(record.AsSpan(LogRecordCodec.HeadBytes))
            : throw LogDamage.At(directory, place.Sequence, place.Offset, "a record was intact a moment ago");
    }

    private static IEnumerable<SalvagedRecord> ReadBatch(byte[] bytes, long sequence, int start, BatchHead head)
    {
        long end = Math.Min(bytes.Length, (long)start + head.Bytes);
        yield return new(
            RecordKind.Batch,
            new(sequence, start, LogRecordCodec.BatchRecordBytes, 0),
            bytes.AsMemory(start + LogRecordCodec.HeadBytes, LogRecordCodec.BatchPayloadBytes)
        );
        int previousAt = start;
        int at = start + LogRecordCodec.BatchRecordBytes;
        for (int left = head.Records; left > 0 && at + LogRecordCodec.HeadBytes <= end; left--)
        {
            long length =
                LogRecordCodec.HeadBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(at + 4));
            if (at + length > end)
            {
                yield break;
            }

            ReadOnlyMemory<byte> record = bytes.AsMemory(at, (int)length);
            uint seed = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(previousAt));
            if (IsIntact(record.Span, seed))
            {
                yield return new(
                    (RecordKind)bytes[at + 8],
                    new(sequence, at, record.Length, seed),
                    record[LogRecordCodec.HeadBytes..]
                );
            }
            previousAt = at;
            at += record.Length;
        }
    }

    private static bool IsIntact(ReadOnlySpan<byte> record, uint seed) =>
        // A run of zeros can have a valid checksum of zero, so the test of the kind must rule it out.
        (RecordKind)record[8]
            is > RecordKind.Batch
                and <= RecordKind.Snapshot
        && record.Length >= LogRecordCodec.HeadBytes + SegmentScan.LeastPayloadBytes((RecordKind)record[8])
        && LogRecordCodec.Checksum(record, seed) == BinaryPrimitives.ReadUInt32LittleEndian(record);

    /// <summary>Reads a whole file. Blocks that the disk cannot read are returned as zeros.</summary>
    private static byte[] ReadAll(IFileSystem files, string path)
    {
        try
        {
            using IFile file = files.Open(path, create: false);
            byte[] bytes = new byte[Math.Min(file.Length, 2L * LogRecordCodec.MaxPayloadBytes)];
            if (!TryRead(file, 0, bytes))
            {
                for (int at = 0; at < bytes.Length; at += Block)
                {
                    _ = TryRead(file, at, bytes.AsSpan(at, Math.Min(Block, bytes.Length - at)));
                }
            }
            return bytes;
        }
        catch (IOException) when (!files.FileExists(path))
        {
            return [];
        }
    }

    private static bool TryRead(IFile file, long offset, Span<byte> target)
    {
        try
        {
            _ = file.Read(offset, target);
            return true;
        }
        catch (UnreadableException)
        {
            return false;
        }
    }
}
