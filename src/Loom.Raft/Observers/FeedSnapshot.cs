using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Sends an observer the source's state. The entries behind that state travel between its chunks, so a long transfer
/// does not outlast the tail.
/// </summary>
/// <param name="source">Has the captures and the pace.</param>
/// <param name="connection">To the observer.</param>
/// <param name="after">The last entry that the observer has.</param>
internal sealed class FeedSnapshot(FeedSource source, PolledConnection connection, long after) : IDisposable
{
    private static readonly SourceLimits Limits = new();

    private readonly long askedAt = source.Now();
    private SharedCapture? shared;
    private TransferPosition at = TransferPosition.Start;

    /// <summary>Of the state, once it is offered. The entries behind it may follow from then on.</summary>
    public long? Index => shared?.Index;

    /// <summary>When the next chunk may go, in ns.</summary>
    public long DueAt { get; private set; } = long.MaxValue;

    /// <summary>Queues the next message, if one is due. True: that was the last one.</summary>
    public bool Advance(long now)
    {
        if (shared is null)
        {
            Offer(now);
            return false;
        }

        if (now < DueAt)
        {
            return false;
        }

        if (shared.Read(at) is not var (chunk, next))
        {
            SnapshotEnd end = new(at.Chunks, at.Bytes, at.Hash);
            connection.Send(FrameKind.SnapshotEnd, source.Encode(end, TransferCodec.Encode));
            return true;
        }

        (at, DueAt) = (next, now + source.Pace.Spend(now, chunk.Bytes.Length));
        ReadOnlyMemory<byte> head = source.Encode((at.Chunks, chunk.Cursor), static (writer, one) =>
            TransferCodec.Encode(writer, one.Chunks, new StateChunk(one.Cursor, default))
        );
        connection.Send(FrameKind.SnapshotChunk, head, chunk.Bytes);
        return false;
    }

    /// <exception cref="IOException">The transfer has taken too long.</exception>
    public void CheckAge(long now)
    {
        if (shared is null ? now - askedAt > Limits.CaptureTime : now - shared.Since > Limits.Age)
        {
            throw new IOException(shared is null ? "this member gives no state now" : "its snapshot takes too long");
        }
    }

    public void Dispose()
    {
        if (shared is not null)
        {
            source.Captures.Leave(shared);
            shared = null;
        }
    }

    private void Offer(long now)
    {
        shared = source.Captures.Join(after);
        if (shared is not null)
        {
            connection.Send(FrameKind.SnapshotOffer, source.Encode(shared.Offer(), TransferCodec.Encode));
            DueAt = now;
        }
    }
}
