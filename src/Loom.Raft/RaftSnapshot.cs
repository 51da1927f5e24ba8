namespace Loom.Raft;

/// <summary>
/// A consistent state of this member, captured between two applied entries. It can be read while the member keeps
/// running, and a backup is made from it.
/// </summary>
/// <remarks>
/// One thread at a time may use it. Dispose it soon, because it keeps history that compaction would free, for ten
/// minutes at most.
/// </remarks>
/// <param name="manifest">The encoded manifest.</param>
/// <param name="state">The state, which is disposed with this object.</param>
/// <param name="release">Is called once, when this object is disposed.</param>
internal sealed class RaftSnapshot(ReadOnlyMemory<byte> manifest, IStateSnapshot state, Action? release = null)
    : IDisposable
{
    private int disposed;

    /// <summary>
    /// The encoded description of the snapshot: its ids, position, configuration and sessions, and the application's
    /// header. It has a magic number, a version and a checksum (docs/contribute/data-files.md).
    /// </summary>
    public ReadOnlyMemory<byte> Manifest { get; } = manifest;

    /// <summary>The state, which is read in chunks.</summary>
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
