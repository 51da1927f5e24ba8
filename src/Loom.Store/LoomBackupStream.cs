using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Administration;

/// <summary>
/// A backup of a replica, to be read once from begin to end: an archive (docs/contribute/data-files.md) of the state at
/// <see cref="Revision"/>. It is made while it is read, one chunk in memory at a time, and the replica goes on
/// meanwhile. It keeps history that compaction would free, for ten minutes at most, and one of two places: dispose of
/// it soon. What was read of one that was not read to its end is no backup.
/// </summary>
internal sealed class LoomBackupStream(RaftSnapshot snapshot) : ForwardOnlyStream
{
    private readonly BackupWriter writer = new(snapshot);
    private ReadOnlyMemory<byte> piece;
    private long position;

    /// <summary>The revision of the state.</summary>
    public Revision Revision { get; } = new Revision(StateHeader.Decode(snapshot.State.Header.Span).State.Revision);

    /// <summary>Roughly how long the archive will be, in bytes.</summary>
    public long EstimatedBytes => writer.EstimatedBytes;

    public override bool CanRead => true;

    public override long Position => position;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <exception cref="LoomException">The state cannot be read on: it was captured too long ago, the member closes, or
    /// a record is damaged.</exception>
    public override int Read(Span<byte> buffer)
    {
        Advance();
        return Take(buffer);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <remarks>
    /// Reading the records may wait for a disk: that happens on the thread pool, not on the caller's thread.
    /// </remarks>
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
