using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Sends an observer the source's state. The entries behind that state travel between its chunks, so a long transfer
/// does not outlast the tail.
/// </summary>
internal static class FeedSnapshot
{
    /// <summary>Tells <paramref name="offered"/> the index of the state, when the entries behind it may follow.</summary>
    public static async Task SendAsync(
        ObserverFeed feed,
        AsyncFrames frames,
        long after,
        Action<long> offered,
        CancellationToken token
    )
    {
        SharedCapture shared = await feed.Captures.JoinAsync(after, token).ConfigureAwait(false);
        try
        {
            SnapshotOffer offer = await shared.OfferAsync(token).ConfigureAwait(false);
            await frames.SendAsync(FrameKind.SnapshotOffer, offer, TransferCodec.Encode, token).ConfigureAwait(false);
            offered(shared.Index);
            TransferPosition at = TransferPosition.Start;
            while (await shared.ReadAsync(at, token).ConfigureAwait(false) is { } chunk)
            {
                at = at.After(chunk);
                await frames
                    .SendAsync(FrameKind.SnapshotChunk, (at.Chunks, chunk), Encode, token)
                    .ConfigureAwait(false);
                await Task.Delay(TimeSpan.FromTicks(feed.Pace.Spend(feed.Now(), chunk.Bytes.Length) / 100), token)
                    .ConfigureAwait(false);
                if (feed.Now() - shared.Since > new SourceLimits().Age)
                {
                    throw new IOException("its snapshot has been held for as long as one may be");
                }
            }

            SnapshotEnd end = new(at.Chunks, at.Bytes, at.Hash);
            await frames.SendAsync(FrameKind.SnapshotEnd, end, TransferCodec.Encode, token).ConfigureAwait(false);
        }
        finally
        {
            feed.Captures.Leave(shared);
        }

        static void Encode(WireWriter writer, (long Number, StateChunk Chunk) one) =>
            TransferCodec.Encode(writer, one.Number, one.Chunk);
    }
}
