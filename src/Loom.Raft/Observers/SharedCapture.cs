using Loom.Raft.Snapshots;

namespace Loom.Raft.Observers;

/// <summary>One capture with several readers. It keeps its first chunks, so that it reads them only once.</summary>
internal sealed class SharedCapture(CapturedSnapshot captured, long since)
{
    private const long KeptBytes = 64 << 20;

    private readonly int chunkBytes = new SourceLimits().ChunkBytes;
    private readonly List<StateChunk> kept = [];
    private long keptBytes;
    private byte[]? manifest;

    // Never disposed of: it holds no handle. Readers wait for it without a thread.
    private SemaphoreSlim Turn { get; } = new(1);

    public CapturedSnapshot Captured => captured;

    public long Index { get; } = captured.State.At.Index;

    public long Since { get; } = since;

    /// <summary>Guarded by its owner. -1: it is being freed.</summary>
    public int Readers { get; set; }

    public long UsedAt { get; set; } = since;

    public Task<SnapshotOffer> OfferAsync(CancellationToken token) =>
        InTurnAsync(
            () =>
                new SnapshotOffer(
                    captured.State.EstimatedBytes,
                    manifest ??= SnapshotManifestCodec.Encode(captured.Manifest)
                ),
            token
        );

    /// <summary>Null: the end.</summary>
    public Task<StateChunk?> ReadAsync(TransferPosition after, CancellationToken token) =>
        InTurnAsync(() => after.Chunks < kept.Count ? kept[(int)after.Chunks] : Read(after), token);

    private StateChunk? Read(TransferPosition after)
    {
        if (captured.State.Read(after.Cursor, chunkBytes) is not { } read)
        {
            return null;
        }

        // The state may use its buffers again for the next reader.
        StateChunk chunk = new(read.Cursor.ToArray(), read.Bytes.ToArray());
        if (after.Chunks == kept.Count && keptBytes < KeptBytes)
        {
            kept.Add(chunk);
            keptBytes += chunk.Bytes.Length + chunk.Cursor.Length;
        }

        return chunk;
    }

    private async Task<T> InTurnAsync<T>(Func<T> read, CancellationToken token)
    {
        await Turn.WaitAsync(token).ConfigureAwait(false);
        try
        {
            return read();
        }
        finally
        {
            _ = Turn.Release();
        }
    }
}
