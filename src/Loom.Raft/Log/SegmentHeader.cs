using System.Buffers.Binary;
using System.Globalization;
using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The first block of a segment file. Its checksum covers a random salt, and seeds the checksums of the records that
/// follow. So old records in a recycled file are not valid under a new header (rule L2).
/// <code>
/// 0 u32 magic "LMSG" | 4 u16 format = 2 | 6 u16 zero | 8 u64 cluster id | 16 u64 member id
/// 24 u64 sequence | 32 u64 salt | 40 u64 end of the records in the previous segment
/// 48 u32 checksum of the last record there | 52 u32 CRC-32C of bytes 0 to 51 | zeros to 4096
/// </code>
/// </summary>
/// <remarks>
/// Bytes 40 to 51 link to the previous segment. They tell a later start where that segment's records end, even if its
/// last batch was torn and cut off.
/// </remarks>
internal readonly record struct SegmentHeader(
    LogIdentity Identity,
    long Sequence,
    ulong Salt,
    long PreviousEnd,
    uint PreviousChecksum
)
{
    public const int BlockBytes = 4096;
    private const uint Magic = 0x47534D4C; // "LMSG"
    private const ushort Format = 2;
    private const int CheckedBytes = 52;

    public static string FileName(long sequence) => $"{sequence:x16}.log";

    public static string PathOf(string directory, long sequence) => $"{directory}/{FileName(sequence)}";

    /// <summary>Returns the sequence in a segment's file name, or null if the name is not that of a segment.</summary>
    public static long? SequenceOf(string fileName) =>
        fileName.Length == 20
        && fileName.EndsWith(".log", StringComparison.Ordinal)
        && long.TryParse(
            fileName.AsSpan(0, 16),
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture,
            out long sequence
        )
            ? sequence
            : null;

    /// <summary>Returns the sequences of the segments in a directory, in ascending order.</summary>
    public static long[] SequencesIn(IFileSystem files, string directory) =>
        [.. files.ListFiles(directory).Select(SequenceOf).OfType<long>().Order()];

    /// <summary>
    /// Returns the possible initial values for the checksum chain of the records in a segment whose header may be
    /// damaged: the stored checksum, and the one computed from the fields. The result is empty if the header is intact,
    /// but belongs to another cluster or segment.
    /// </summary>
    public static uint[] SeedsOf(ReadOnlySpan<byte> block, ulong clusterId, long sequence)
    {
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(block[CheckedBytes..]);
        uint computed = Crc32C.Continue(0, block[..CheckedBytes]);
        bool isOurs =
            BinaryPrimitives.ReadUInt64LittleEndian(block[8..]) == clusterId
            && BinaryPrimitives.ReadInt64LittleEndian(block[24..]) == sequence;
        return stored != computed ? [stored, computed]
            : isOurs ? [stored]
            : [];
    }

    /// <summary>
    /// Writes this header into a segment's first block. Returns its checksum, from which the first record's checksum
    /// continues.
    /// </summary>
    public uint Encode(Span<byte> block)
    {
        block[..BlockBytes].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(block, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(block[4..], Format);
        BinaryPrimitives.WriteUInt64LittleEndian(block[8..], Identity.ClusterId);
        BinaryPrimitives.WriteUInt64LittleEndian(block[16..], Identity.MemberId.Value);
        BinaryPrimitives.WriteInt64LittleEndian(block[24..], Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(block[32..], Salt);
        BinaryPrimitives.WriteInt64LittleEndian(block[40..], PreviousEnd);
        BinaryPrimitives.WriteUInt32LittleEndian(block[48..], PreviousChecksum);
        uint checksum = Crc32C.Continue(0, block[..CheckedBytes]);
        BinaryPrimitives.WriteUInt32LittleEndian(block[CheckedBytes..], checksum);
        return checksum;
    }

    /// <summary>
    /// Decodes a block, or returns false if it is not an intact header. It throws for an intact header of another
    /// format, with an error that names the format (decision 0030). The checksum is verified first, so that damage is
    /// not mistaken for another format.
    /// </summary>
    public static bool TryDecode(string path, ReadOnlySpan<byte> block, out SegmentHeader header, out uint checksum)
    {
        header = default;
        checksum = 0;
        if (block.Length < BlockBytes || BinaryPrimitives.ReadUInt32LittleEndian(block) != Magic)
        {
            return false;
        }
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(block[CheckedBytes..]);
        if (
            checksum != Crc32C.Continue(0, block[..CheckedBytes])
            || block[(CheckedBytes + 4)..BlockBytes].ContainsAnyExcept((byte)0)
        )
        {
            return false;
        }
        ushort format = BinaryPrimitives.ReadUInt16LittleEndian(block[4..]);
        if (format != Format)
        {
            throw OtherVersion.OfFormat(path, format, Format);
        }

        WireReader reader = new(block[8..]);
        LogIdentity identity = new(reader.UInt64(), new MemberId(reader.UInt64()));
        header = new SegmentHeader(identity, reader.Int64(), reader.UInt64(), reader.Int64(), reader.UInt32());
        return true;
    }
}
