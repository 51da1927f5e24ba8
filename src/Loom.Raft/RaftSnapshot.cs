namespace Loom.Raft;

/// <summary>
/// A consistent state of this member, captured between two applied entries, to be read while the member goes on: what a
/// backup is made of. One thread at a time.
/// It keeps history that compaction would free, for ten minutes at most: dispose of it soon.
/// </summary>
/// <param name="manifest">Encoded manifest.</param>
/// <param name="state">The state; disposed of with this object.</param>
/// <param name="release">Called once, when it is disposed of.</param>
internal sealed class RaftSnapshot(ReadOnlyMemory<byte> manifest, IStateSnapshot state, Action? release = null)
    : IDisposable
{
    private int disposed;

    /// <summary>
    /// What the snapshot says of itself: ids, position, configuration, sessions, the application's header; with magic,
    /// version and checksum (docs/contribute/data-files.md).
    /// </summary>
    public ReadOnlyMemory<byte> Manifest { get; } = manifest;

    /// <summary>The state, chunk by chunk.</summary>
    public IStateSnapshot State { get; } = state;

    public void Dispose()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0)
        {
            return;
        }
        State.Dispose();
        release?.Invoke();
    }
}
