using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Sends a snapshot of the source's state to one observer. The entries after that state are sent between its chunks, so
/// that they do not drop out of the <see cref="FeedTail"/> during a long transfer.
/// </summary>
/// <param name="source">The source, which has the captured states and the rate limit.</param>
/// <param name="connection">The connection to the observer.</param>
/// <param name="after">The index of the last entry that the observer has.</param>
internal sealed class FeedSnapshot(FeedSource source, PolledConnection connection, long after) : IDisposable
{
    private static readonly SourceLimits Limits = new();

    private readonly long askedAt = source.Now();
    private SharedCapture? shared;
    private TransferPosition at = TransferPosition.Start;

    /// <summary>
    /// The log index at which the snapshot was taken, or null until the snapshot has been offered to the observer. From
    /// then on, the entries after it may be sent.
    /// </summary>
    public long? Index => shared?.Index;

    /// <summary>When the next chunk may be sent, in nanoseconds.</summary>
    public long DueAt { get; private set; } = long.MaxValue;

    /// <summary>
    /// Queues the next message of the snapshot for the observer, if one is due. Returns true if that was the last one.
    /// </summary>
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

        at = next;
        DueAt = now + source.Pace.Spend(now, chunk.Bytes.Length);
        ReadOnlyMemory<byte> head = source.Encode((at.Chunks, chunk.Cursor), static (writer, one) =>
            TransferCodec.Encode(writer, one.Chunks, new StateChunk(one.Cursor, default))
        );
        connection.Send(FrameKind.SnapshotChunk, head, chunk.Bytes);
        return false;
    }

    /// <summary>
    /// Throws if capturing the member's state, or sending that snapshot to the observer, has exceeded its time limit.
    /// </summary>
    /// <exception cref="IOException">The capture or the transfer has taken too long.</exception>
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
            // A manifest can have 60 MiB, so all observers get the same bytes, and not a copy each.
            SnapshotOffer offer = shared.Offer();
            connection.Send(FrameKind.SnapshotOffer, source.Encode(offer, TransferCodec.EncodeHead), offer.Manifest);
            DueAt = now;
        }
    }
}
