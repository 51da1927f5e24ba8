using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Raft;

namespace Loom.Store.Snapshots;

/// <summary>
/// Produces the bytes of a backup from a captured state, piece by piece, with only one piece in memory. It
/// blocks on the disk, and only one thread may use it at a time.
/// </summary>
internal sealed class BackupWriter(RaftSnapshot snapshot) : IDisposable
{
    // Pieces are large, because each costs its reader a thread switch or a system call.
    private const int ChunkBytes = 256 * 1024;

    private readonly IncrementalHash digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly ArrayBufferWriter<byte> piece = new();
    private ReadOnlyMemory<byte> cursor;
    private long number;
    private long chunks;
    private long stateBytes;
    private long written;
    private Stage stage;

    private enum Stage
    {
        Manifest,
        Chunks,
        Digest,
        Done,
    }

    /// <summary>The approximate size of the whole backup.</summary>
    public long EstimatedBytes { get; } =
        snapshot.Manifest.Length
        + snapshot.State.EstimatedBytes
        + ((1 + (snapshot.State.EstimatedBytes / ChunkBytes)) * 256)
        + BackupFormat.Alignment
        + BackupFormat.DigestBytes;

    /// <summary>
    /// Returns the next bytes of the backup, or empty after the last. It reuses the memory of the previous result.
    /// </summary>
    /// <exception cref="RaftException">The state can no longer be read (<see cref="IStateSnapshot.Read"/>).</exception>
    public ReadOnlyMemory<byte> Next()
    {
        piece.ResetWrittenCount();
        switch (stage)
        {
            case Stage.Manifest:
                stage = Stage.Chunks;
                BackupFormat.WritePreamble(piece.GetSpan(BackupFormat.PreambleBytes));
                piece.Advance(BackupFormat.PreambleBytes);
                BackupFormat.WriteFrame(piece, BackupFrameKind.Manifest, ++number, default, snapshot.Manifest.Span);
                return Count();
            case Stage.Chunks when snapshot.State.Read(cursor, ChunkBytes) is { } chunk:
                cursor = chunk.Cursor;
                chunks++;
                stateBytes += chunk.Bytes.Length;
                BackupFormat.WriteFrame(piece, BackupFrameKind.Chunk, ++number, cursor.Span, chunk.Bytes.Span);
                return Count();
            case Stage.Chunks:
                stage = Stage.Digest;
                WriteEnd();
                return Count();
            case Stage.Digest:
                stage = Stage.Done;
                return digest.GetHashAndReset();
            default:
                return default;
        }
    }

    /// <summary>Writes a captured state to a stream, and releases the capture so that compaction can go on.</summary>
    public static async Task CopyAsync(RaftSnapshot snapshot, Stream target, CancellationToken token)
    {
        using BackupWriter writer = new(snapshot);
        while (writer.Next() is { IsEmpty: false } bytes)
        {
            await target.WriteAsync(bytes, token).ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        stage = Stage.Done;
        digest.Dispose();
        snapshot.Dispose();
    }

    private void WriteEnd()
    {
        Span<byte> counts = stackalloc byte[BackupFormat.EndBytes];
        BinaryPrimitives.WriteInt64LittleEndian(counts, chunks);
        BinaryPrimitives.WriteInt64LittleEndian(counts[8..], stateBytes);
        BackupFormat.WriteFrame(piece, BackupFrameKind.End, ++number, default, counts);
        piece.Write(new byte[-(written + piece.WrittenCount) & (BackupFormat.Alignment - 1)]);
    }

    private ReadOnlyMemory<byte> Count()
    {
        digest.AppendData(piece.WrittenSpan);
        written += piece.WrittenCount;
        return piece.WrittenMemory;
    }
}
