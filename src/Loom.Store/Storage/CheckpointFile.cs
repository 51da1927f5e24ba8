using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// The content of a checkpoint file. It says which bytes of which generation of record files hold the state at a given
/// entry of the Raft log. It also has all metadata that FASTER needs to recover, so that our checksum covers it,
/// because FASTER has no checksum of its own.
/// </summary>
/// <remarks>
/// The format of the file is little-endian:
/// <code>
/// offset 0    "LMCK"
///        4    u32 version = 3
///        8    u32 crc32c of everything but itself
///        12   u32 length of the file
///        16   u64 cluster id
///        24   u64 member id
///        32   i64 generation: the records are in records/g-GENERATION
///        40   i64 index, 48 i64 term: the last entry of the log that is in it
///        56   u32 page bytes, 60 u32 segment bytes of the record files
///        64   u32 length, FASTER's description of its log at that moment
///             u32 length, Raft's section
///             u32 length, the machine's state
/// </code>
/// </remarks>
internal sealed record CheckpointFile
{
    /// <summary>The maximum size of a checkpoint file. It holds what the manifest of a snapshot holds.</summary>
    public const int MaxBytes = SnapshotManifestCodec.MaxBytes;

    private const int Version = 3;
    private const int HeaderBytes = 64;

    public required ulong ClusterId { get; init; }

    public required MemberId Member { get; init; }

    public required long Generation { get; init; }

    public required StoredState Stored { get; init; }

    public required int PageBytes { get; init; }

    public required int SegmentBytes { get; init; }

    /// <summary>FASTER's metadata about its record log, without FASTER's sessions.</summary>
    public required byte[] Log { get; init; }

    public long Index => Stored.At.Index;

    public byte[] Encode()
    {
        ReadOnlySpan<byte> section = Stored.At.Section.Span,
            state = Stored.State.Span;
        int length = HeaderBytes + 12 + Log.Length + section.Length + state.Length;
        WireWriter writer = new(length);
        writer.Bytes("LMCK"u8);
        writer.Int32(Version);
        writer.UInt32(0);
        writer.Int32(length);
        writer.UInt64(ClusterId);
        writer.UInt64(Member.Value);
        writer.Int64(Generation);
        writer.Int64(Stored.At.Index);
        writer.Int64(Stored.At.Term);
        writer.Int32(PageBytes);
        writer.Int32(SegmentBytes);
        writer.Blob(Log);
        writer.Blob(section);
        writer.Blob(state);
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(8), Crc32C.OfHeader(writer.Written));
        return writer.Finish();
    }

    /// <summary>
    /// Verifies and parses the bytes of a checkpoint file. <paramref name="path"/> is for error messages.
    /// </summary>
    /// <exception cref="CheckpointDamagedException">The bytes are not an intact checkpoint file.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format version (decision 0030).</exception>
    public static CheckpointFile Decode(string path, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || !bytes.StartsWith("LMCK"u8))
        {
            throw new CheckpointDamagedException(path, 0, $"it is no checkpoint ({bytes.Length} bytes)");
        }

        // The checksum is verified before the version, because no field of a damaged file can be trusted.
        if (
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]) != bytes.Length
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Crc32C.OfHeader(bytes)
        )
        {
            throw new CheckpointDamagedException(path, 8, "its checksum does not match");
        }

        int version = BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]);
        if (version != Version)
        {
            throw OtherVersion.OfFormat(path, version, Version);
        }

        try
        {
            return Read(new WireReader(bytes[16..]));
        }
        catch (WireException exception)
        {
            throw new CheckpointDamagedException(path, HeaderBytes, exception.Message);
        }
    }

    private static CheckpointFile Read(WireReader reader)
    {
        ulong cluster = reader.UInt64();
        ulong member = reader.UInt64();
        long generation = reader.Int64();
        long index = reader.Int64();
        long term = reader.Int64();
        return new CheckpointFile
        {
            ClusterId = cluster,
            Member = new MemberId(member),
            Generation = generation,
            PageBytes = reader.Int32(),
            SegmentBytes = reader.Int32(),
            Log = reader.Blob().ToArray(),
            Stored = new StoredState(new StatePosition(index, term, reader.Blob().ToArray()), reader.Blob().ToArray()),
        };
    }
}

/// <summary>
/// Reports that a file of a checkpoint is damaged, and at which offset. A member that starts then tries the previous
/// checkpoint.
/// </summary>
internal sealed class CheckpointDamagedException(string path, long offset, string what, Exception? inner = null)
    : LoomException(
        LoomErrorCode.Corruption,
        $"{path} is damaged at offset {offset}: {what}.",
        WriteOutcome.NotApplied,
        inner
    );
