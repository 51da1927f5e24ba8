using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>
/// Reads a backup frame by frame, and verifies its structure: the checksum and number of each frame, the totals
/// in the last frame, the padding, the digest of the whole, and that nothing follows. It holds one frame at a time. The
/// caller must verify the content of the chunks (<see cref="StateIntake"/>).
/// </summary>
internal sealed class BackupReader : IDisposable
{
    private readonly Stream source;
    private readonly CancellationToken cancellationToken;
    private readonly IncrementalHash digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] head = new byte[BackupFormat.FrameHeaderBytes];
    private byte[] body = new byte[128 * 1024];
    private long number;
    private long chunks;
    private long stateBytes;

    private BackupReader(Stream source, CancellationToken cancellationToken)
    {
        this.source = source;
        this.cancellationToken = cancellationToken;
    }

    public SnapshotManifest Description { get; private set; } = default!;

    public StateHeader Header { get; private set; } = default!;

    /// <summary>The number of bytes of the backup that were read so far.</summary>
    public long Position { get; private set; }

    /// <summary>The SHA-256 of the backup. It is empty until <see cref="NextAsync"/> has returned null.</summary>
    public byte[] Digest { get; private set; } = [];

    /// <summary>
    /// Reads the manifest at the start of a backup, and returns a reader for its chunks. The caller still owns
    /// <paramref name="source"/>, and the token cancels all later reads too.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: a newer version made the backup. Corruption: it is damaged, or is
    /// no backup.</exception>
    public static async Task<BackupReader> OpenAsync(Stream source, CancellationToken cancellationToken)
    {
        BackupReader reader = new(source, cancellationToken);
        try
        {
            await reader.ReadStartAsync().ConfigureAwait(false);
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the backup's next chunk of records, or null once the end is reached and the whole backup is verified.
    /// The next call reuses the chunk's memory.
    /// </summary>
    /// <exception cref="RaftException">Corruption: the backup is damaged.</exception>
    public async ValueTask<StateChunk?> NextAsync()
    {
        cancellationToken.ThrowIfCancellationRequested();
        (BackupFrameKind kind, int cursor, int length) = await ReadFrameAsync(BackupFormat.MaxChunkBytes)
            .ConfigureAwait(false);
        switch (kind)
        {
            case BackupFrameKind.Chunk:
                chunks++;
                stateBytes += length;
                return new StateChunk(body.AsMemory(0, cursor), body.AsMemory(cursor, length));
            case BackupFrameKind.End:
                await ReadEndAsync(length).ConfigureAwait(false);
                return null;
            default:
                throw BackupFormat.Damaged(Position, $"a frame of kind {(byte)kind} stands where a chunk belongs");
        }
    }

    public void Dispose() => digest.Dispose();

    private async Task ReadStartAsync()
    {
        await FillAsync(head.AsMemory(0, BackupFormat.PreambleBytes)).ConfigureAwait(false);
        BackupFormat.ReadPreamble(head);
        (BackupFrameKind kind, _, int length) = await ReadFrameAsync(SnapshotManifestCodec.MaxBytes)
            .ConfigureAwait(false);
        if (kind != BackupFrameKind.Manifest)
        {
            throw BackupFormat.Damaged(BackupFormat.PreambleBytes, "it does not say what it holds");
        }

        Description = SnapshotManifestCodec.DecodeStored(body.AsSpan(0, length));
        Header = StateHeader.Decode(Description.Header.Span);
    }

    /// <summary>
    /// Reads and verifies the next checksummed section of the backup, whose body may have <paramref name="limit"/>
    /// bytes. It leaves the section's cursor (its position in the snapshot) and its body in the buffer, and returns
    /// their lengths.
    /// </summary>
    private async ValueTask<(BackupFrameKind Kind, int Cursor, int Length)> ReadFrameAsync(int limit)
    {
        long offset = Position;
        await FillAsync(head).ConfigureAwait(false);
        int cursor = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(16)),
            length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(20));

        // The checksum is not verified yet, so do not allocate for a length that no backup can have.
        if ((uint)cursor > BackupFormat.MaxCursorBytes || (uint)length > (uint)limit)
        {
            throw BackupFormat.Damaged(offset, "there is no frame");
        }

        if (body.Length < cursor + length)
        {
            body = new byte[cursor + length];
        }

        await FillAsync(body.AsMemory(0, cursor + length)).ConfigureAwait(false);
        uint checksum = Crc32C.Continue(Crc32C.Continue(0, head.AsSpan(4)), body.AsSpan(0, cursor + length));
        if (checksum != BinaryPrimitives.ReadUInt32LittleEndian(head))
        {
            throw BackupFormat.Damaged(offset, "the checksum of a frame does not match");
        }

        if (BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(8)) != ++number)
        {
            throw BackupFormat.Damaged(
                offset,
                $"a frame is missing or was moved: there is frame {BinaryPrimitives.ReadInt64LittleEndian(head.AsSpan(8))} in the place of frame {number}"
            );
        }

        return ((BackupFrameKind)head[4], cursor, length);
    }

    private async Task ReadEndAsync(int length)
    {
        if (
            length != BackupFormat.EndBytes
            || BinaryPrimitives.ReadInt64LittleEndian(body) != chunks
            || BinaryPrimitives.ReadInt64LittleEndian(body.AsSpan(8)) != stateBytes
        )
        {
            throw BackupFormat.Damaged(
                Position,
                $"it ends after {chunks} chunks of {stateBytes} bytes, which is not what it says"
            );
        }

        int padding = (int)(-Position & (BackupFormat.Alignment - 1));
        await FillAsync(body.AsMemory(0, padding)).ConfigureAwait(false);
        if (body.AsSpan(0, padding).ContainsAnyExcept((byte)0))
        {
            throw BackupFormat.Damaged(Position - padding, "what fills it up is not empty");
        }

        byte[] computed = digest.GetHashAndReset();
        await FillAsync(body.AsMemory(0, BackupFormat.DigestBytes)).ConfigureAwait(false);
        if (!computed.AsSpan().SequenceEqual(body.AsSpan(0, BackupFormat.DigestBytes)))
        {
            throw BackupFormat.Damaged(Position - BackupFormat.DigestBytes, "the hash of the whole does not match");
        }

        if (await source.ReadAsync(body.AsMemory(0, 1), cancellationToken).ConfigureAwait(false) != 0)
        {
            throw BackupFormat.Damaged(Position, "something follows its end");
        }

        Digest = computed;
    }

    private async ValueTask FillAsync(Memory<byte> bytes)
    {
        int got = await source
            .ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellationToken)
            .ConfigureAwait(false);
        Position += got;
        if (got < bytes.Length)
        {
            throw BackupFormat.Damaged(Position, "it ends too early");
        }

        digest.AppendData(bytes.Span);
    }
}
