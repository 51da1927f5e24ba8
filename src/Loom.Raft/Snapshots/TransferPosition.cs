using System.Buffers.Binary;
using System.IO.Hashing;

namespace Loom.Raft.Snapshots;

/// <summary>
/// How far a snapshot transfer has come. The source and the receiver both fold every chunk into a running hash, so
/// equal positions mean equal bytes up to there. When a transfer resumes or ends, it is thus verified as a whole, and
/// not only chunk by chunk (rule S4).
/// </summary>
/// <param name="Chunks">The number of chunks so far.</param>
/// <param name="Bytes">The number of bytes of state in those chunks.</param>
/// <param name="Hash">The hash of the previous hash, the last chunk's cursor, and its bytes.</param>
/// <param name="Cursor">The state machine's mark of where the last chunk ends. It is empty before the first
/// chunk.</param>
internal sealed record TransferPosition(long Chunks, long Bytes, UInt128 Hash, ReadOnlyMemory<byte> Cursor)
{
    /// <summary>The position before the first chunk.</summary>
    public static readonly TransferPosition Start = new(0, 0, 0, ReadOnlyMemory<byte>.Empty);

    /// <summary>
    /// Returns how far a snapshot transfer has come after one more chunk. It holds a copy of the chunk's cursor.
    /// </summary>
    public TransferPosition After(StateChunk chunk)
    {
        Span<byte> prefix = stackalloc byte[20];
        BinaryPrimitives.WriteUInt128LittleEndian(prefix, Hash);
        BinaryPrimitives.WriteInt32LittleEndian(prefix[16..], chunk.Cursor.Length);
        XxHash128 hash = new();
        hash.Append(prefix);
        hash.Append(chunk.Cursor.Span);
        hash.Append(chunk.Bytes.Span);
        return new TransferPosition(
            Chunks + 1,
            Bytes + chunk.Bytes.Length,
            hash.GetCurrentHashAsUInt128(),
            chunk.Cursor.ToArray()
        );
    }

    /// <summary>Returns whether both positions are at the same place, and were reached by the same bytes.</summary>
    public bool IsSame(TransferPosition other) =>
        Chunks == other.Chunks
        && Bytes == other.Bytes
        && Hash == other.Hash
        && Cursor.Span.SequenceEqual(other.Cursor.Span);
}
