using Loom.Raft.Snapshots;

namespace Loom.Raft.Observers;

/// <summary>
/// One captured state that several observers download. It caches its first chunks, so that those are read from the
/// state only once.
/// </summary>
internal sealed class SharedCapture(CapturedSnapshot captured, long since) : IDisposable
{
    private const long KeptBytes = 64 << 20;

    private readonly int chunkBytes = new SourceLimits().ChunkBytes;
    private readonly List<(StateChunk Chunk, TransferPosition Next)> kept = [];
    private long keptBytes;
    private SnapshotOffer? offer;

    public long Index { get; } = captured.State.At.Index;

    public long Since { get; } = since;

    public int Readers { get; set; }

    public long UsedAt { get; set; } = since;

    public SnapshotOffer Offer() =>
        offer ??= SnapshotOffer.Of(captured.State, SnapshotManifestCodec.Encode(captured.Manifest));

    /// <summary>
    /// Returns the chunk after a position together with the position after that chunk, or null at the end of the state.
    /// </summary>
    public (StateChunk Chunk, TransferPosition Next)? Read(TransferPosition after)
    {
        if (after.Chunks < kept.Count)
        {
            return kept[(int)after.Chunks];
        }

        if (captured.State.Read(after.Cursor, chunkBytes) is not { } read)
        {
            return null;
        }

        // Copy the chunk, because the state may reuse its buffers for the next reader.
        StateChunk chunk = new(read.Cursor.ToArray(), read.Bytes.ToArray());
        TransferPosition next = after.After(chunk);
        if (after.Chunks == kept.Count && keptBytes < KeptBytes)
        {
            kept.Add((chunk, next));
            keptBytes += chunk.Bytes.Length + chunk.Cursor.Length;
        }

        return (chunk, next);
    }

    public void Dispose() => captured.State.Dispose();
}
