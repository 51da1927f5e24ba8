using System.Buffers;
using System.Text;
using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Writes and reads the pieces of the archive. A piece has the preamble, the frames and the cipher of a backup. Its
/// frames are its own name, one for each <see cref="ArchiveBatch"/>, and an empty one that marks the end.
/// </summary>
/// <remarks>An instance reuses its buffers, so it writes one piece at a time.</remarks>
internal sealed class PieceFile(GuardedStorage storage)
{
    /// <summary>The size from which a piece takes no further batch.</summary>
    public const int FullBytes = 8 << 20;

    // Far above a full piece with the largest batch. It bounds the memory that a wrong file can take.
    private const int MaxBytes = 128 << 20;

    private readonly WireWriter body = new();
    private readonly ArrayBufferWriter<byte> frame = new();
    private MemoryStream? spare;

    /// <summary>Stores a piece durably, and returns its length.</summary>
    public async Task<long> WriteAsync(
        ArchiveFile file,
        IEnumerable<ArchiveBatch> batches,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        // After a failure the storage may still read the buffer, so only a success gives it back.
        MemoryStream content = spare ?? new MemoryStream();
        spare = null;
        content.SetLength(0);
        using (EncryptingStream? encrypting = EncryptingStream.Create(content, keys))
        {
            await WriteFramesAsync(encrypting ?? (Stream)content, file, batches, token).ConfigureAwait(false);
            if (encrypting is not null)
            {
                await encrypting.CompleteAsync(token).ConfigureAwait(false);
            }
        }

        await storage
            .PutAsync(file.Name, content.GetBuffer().AsMemory(0, (int)content.Length), token)
            .ConfigureAwait(false);
        spare = content.Length * 8 > content.Capacity ? content : null;
        return content.Length;
    }

    /// <summary>Reads and verifies a whole piece.</summary>
    /// <exception cref="RaftException">Corruption: it is damaged. CannotOpen: the keys do not fit.</exception>
    public static Task<List<ArchiveBatch>> ReadAsync(
        GuardedStorage storage,
        ArchiveFile file,
        LoomBackupKeys? keys,
        CancellationToken token
    ) =>
        BackupFile.ReadAsync(
            storage.SourceOf(file.Name),
            keys,
            async opened =>
            {
                int limit = (int)Math.Min(file.Bytes, MaxBytes) + 1;
                byte[] bytes = new byte[limit];
                int length = await opened
                    .Content.ReadAtLeastAsync(bytes, limit, throwOnEndOfStream: false, token)
                    .ConfigureAwait(false);
                return Decode(file, bytes.AsSpan(0, length));
            },
            token
        );

    private async Task WriteFramesAsync(
        Stream target,
        ArchiveFile file,
        IEnumerable<ArchiveBatch> batches,
        CancellationToken token
    )
    {
        long number = 0;
        frame.ResetWrittenCount();
        BackupFormat.WritePreamble(frame.GetSpan(BackupFormat.PreambleBytes));
        frame.Advance(BackupFormat.PreambleBytes);
        BackupFormat.WriteFrame(
            frame,
            BackupFrameKind.PieceName,
            ++number,
            default,
            Encoding.ASCII.GetBytes(file.Name)
        );
        foreach (ArchiveBatch batch in batches)
        {
            body.Clear();
            batch.Encode(body);
            BackupFormat.WriteFrame(frame, BackupFrameKind.Entries, ++number, default, body.Written);
            await target.WriteAsync(frame.WrittenMemory, token).ConfigureAwait(false);
            frame.ResetWrittenCount();
        }

        BackupFormat.WriteFrame(frame, BackupFrameKind.End, ++number, default, default);
        await target.WriteAsync(frame.WrittenMemory, token).ConfigureAwait(false);
    }

    private static List<ArchiveBatch> Decode(ArchiveFile file, ReadOnlySpan<byte> bytes)
    {
        int offset = BackupFormat.PreambleBytes;
        BackupFormat.ReadPreamble(
            bytes.Length >= offset ? bytes : throw BackupFormat.Damaged(bytes.Length, "it ends too early")
        );
        if (!Ascii.Equals(BackupFormat.ReadFrame(bytes, ref offset, 1, out _), file.Name))
        {
            throw BackupFormat.Damaged(BackupFormat.PreambleBytes, "it was written under another name");
        }

        List<ArchiveBatch> batches = [];
        while (true)
        {
            ReadOnlySpan<byte> next = BackupFormat.ReadFrame(
                bytes,
                ref offset,
                batches.Count + 2,
                out BackupFrameKind kind
            );
            if (kind != BackupFrameKind.Entries)
            {
                bool isWhole = kind == BackupFrameKind.End && offset == bytes.Length && batches.Count > 0;
                return isWhole ? batches : throw BackupFormat.Damaged(offset, "it does not end as a piece does");
            }

            try
            {
                batches.Add(ArchiveBatch.Decode(next));
            }
            catch (WireException exception)
            {
                throw BackupFormat.Damaged(offset, exception.Message);
            }
        }
    }
}
