using System.Buffers;
using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft;

namespace Loom.Store.Snapshots;

/// <summary>
/// The kind of a frame, which is one checksummed section of a backup file. The numbers are stored in files: never
/// renumber.
/// </summary>
internal enum BackupFrameKind : byte
{
    /// <summary>
    /// The first section of a backup file, with the snapshot's description of itself (<c>SnapshotManifestCodec</c>).
    /// </summary>
    Manifest = 1,

    /// <summary>
    /// A section of a backup file with a chunk of records, and the position in the snapshot at which the chunk ends
    /// (<see cref="StateChunkCodec"/>).
    /// </summary>
    Chunk = 2,

    /// <summary>
    /// The last section of a backup file, with the number of its chunks of records and their total size.
    /// </summary>
    End = 3,

    /// <summary>The first section of a piece of the archive, with the name under which it was written.</summary>
    PieceName = 4,

    /// <summary>A section of a piece of the archive, with consecutive entries of the log.</summary>
    Entries = 5,
}

/// <summary>
/// Defines the file format of a backup, which holds one state of the store. It has the envelope of
/// etcd's snapshots: a multiple of 512 bytes, followed by their SHA-256. That is why
/// <c>etcdctl snapshot save</c> accepts it. The format is little-endian:
/// <code>
///    0 u32 magic "LMBK" | 4 u16 format = 3 | 6 u16 zero | 8 u32 zero | 12 u32 CRC-32C of bytes 0 to 11
/// 16 frames: u32 CRC-32C of the rest of the frame | u8 kind | u8[3] zero | u64 number, from 1 | u32 length of the
/// cursor | u32 length of the body | cursor | body
///        1 manifest (SnapshotManifestCodec), no cursor
///        2 chunks (StateChunkCodec), each with the cursor that it ends at
///        3 end: i64 chunks | i64 bytes of their bodies, no cursor
///      zeros up to a multiple of 512
///      SHA-256 of everything before, 32 bytes
/// </code>
/// </summary>
internal static class BackupFormat
{
    public const int PreambleBytes = 16;
    public const int FrameHeaderBytes = 24;
    public const int EndBytes = 16;
    public const int Alignment = 512;
    public const int DigestBytes = 32;

    public const int MaxCursorBytes = 256;

    /// <summary>
    /// The maximum size of a chunk of records in a backup file, in bytes. It has space for the largest record and the
    /// rest of a chunk.
    /// </summary>
    public const int MaxChunkBytes = 20 * 1024 * 1024;

    private const uint Magic = 0x4B42_4D4C;
    private const ushort Format = 3;

    /// <summary>The bytes with which every backup starts.</summary>
    public static ReadOnlySpan<byte> MagicBytes => "LMBK"u8;

    public static void WritePreamble(Span<byte> bytes)
    {
        bytes[..PreambleBytes].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[4..], Format);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[12..], Crc32C.Continue(0, bytes[..12]));
    }

    /// <summary>Verifies the first 16 bytes of a backup.</summary>
    /// <exception cref="RaftException">CannotOpen: the backup has another format version. Corruption: the bytes are
    /// not the start of a backup.</exception>
    public static void ReadPreamble(ReadOnlySpan<byte> bytes)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic)
        {
            throw Damaged(
                0,
                "it does not begin as a backup of Loom does. For a snapshot of etcd, run: loom import FILE"
            );
        }

        // The checksum comes first: a flipped bit in the format is damage, not a newer version.
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]) != Crc32C.Continue(0, bytes[..12]))
        {
            throw Damaged(12, "its checksum does not match");
        }

        ushort format = BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]);
        if (format != Format)
        {
            throw Raft.Model.OtherVersion.OfFormat("The backup", format, Format);
        }
    }

    public static void WriteFrame(
        IBufferWriter<byte> target,
        BackupFrameKind kind,
        long number,
        ReadOnlySpan<byte> cursor,
        ReadOnlySpan<byte> body
    )
    {
        int length = FrameHeaderBytes + cursor.Length + body.Length;
        Span<byte> frame = target.GetSpan(length)[..length];
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], (byte)kind);
        BinaryPrimitives.WriteInt64LittleEndian(frame[8..], number);
        BinaryPrimitives.WriteInt32LittleEndian(frame[16..], cursor.Length);
        BinaryPrimitives.WriteInt32LittleEndian(frame[20..], body.Length);
        cursor.CopyTo(frame[FrameHeaderBytes..]);
        body.CopyTo(frame[(FrameHeaderBytes + cursor.Length)..]);
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Continue(0, frame[4..]));
        target.Advance(length);
    }

    /// <summary>Verifies the frame without a cursor at an offset, moves past it, and returns its body.</summary>
    public static ReadOnlySpan<byte> ReadFrame(
        ReadOnlySpan<byte> file,
        ref int offset,
        long number,
        out BackupFrameKind kind
    )
    {
        ReadOnlySpan<byte> rest = file[offset..];
        int length = rest.Length < FrameHeaderBytes ? -1 : BinaryPrimitives.ReadInt32LittleEndian(rest[20..]);
        if (length < 0 || length > rest.Length - FrameHeaderBytes)
        {
            throw Damaged(offset, "it ends too early");
        }

        ReadOnlySpan<byte> frame = rest[..(FrameHeaderBytes + length)];
        if (
            BinaryPrimitives.ReadUInt32LittleEndian(frame) != Crc32C.Continue(0, frame[4..])
            || BinaryPrimitives.ReadInt64LittleEndian(frame[8..]) != number
        )
        {
            throw Damaged(offset, "a frame was changed or moved");
        }

        kind = (BackupFrameKind)frame[4];
        offset += frame.Length;
        return frame[FrameHeaderBytes..];
    }

    public static RaftException Damaged(long offset, string what) =>
        RaftException.Corruption($"The backup is damaged at offset {offset}: {what}. Use another backup.");
}
