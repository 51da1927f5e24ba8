using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Administration;

/// <summary>
/// A forward-only stream of a backup: the replica's state at <see cref="Revision"/> (see
/// docs/contribute/data-files.md).
/// </summary>
/// <remarks>
/// The backup is produced while it is read, with one chunk in memory at a time, and the replica keeps serving. It is a
/// valid backup only if it is read to its end. Dispose of the stream soon: it keeps compaction from freeing history for
/// up to ten minutes, and only two can be open at a time.
/// </remarks>
internal sealed class LoomBackupStream(RaftSnapshot snapshot) : ForwardOnlyStream
{
    private readonly BackupWriter writer = new(snapshot);
    private ReadOnlyMemory<byte> piece;
    private long position;

    /// <summary>The revision of the state that is backed up.</summary>
    public Revision Revision { get; } = new Revision(StateHeader.Decode(snapshot.State.Header.Span).State.Revision);

    /// <summary>Roughly how long the backup will be, in bytes.</summary>
    public long EstimatedBytes => writer.EstimatedBytes;

    public override bool CanRead => true;

    public override long Position => position;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <summary>Reads the next bytes of the backup into <paramref name="buffer"/>, and returns how many.</summary>
    /// <exception cref="LoomException">The state was captured too long ago, the member is closing, or a record is
    /// damaged.</exception>
    public override int Read(Span<byte> buffer)
    {
        Advance();
        return Take(buffer);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>
    /// Reads the next bytes of the backup. The records are read on the thread pool, because that may wait for a disk.
    /// </summary>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (piece.IsEmpty)
        {
            await Task.Run(Advance, cancellationToken).ConfigureAwait(false);
        }

        return Take(buffer.Span);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            piece = default;
            writer.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Advance()
    {
        if (!piece.IsEmpty)
        {
            return;
        }

        try
        {
            piece = writer.Next();
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, CancellationToken.None);
        }
    }

    private int Take(Span<byte> buffer)
    {
        int count = Math.Min(piece.Length, buffer.Length);
        piece.Span[..count].CopyTo(buffer);
        piece = piece[count..];
        position += count;
        return count;
    }
}
