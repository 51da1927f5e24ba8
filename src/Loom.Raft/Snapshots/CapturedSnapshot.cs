namespace Loom.Raft.Snapshots;

/// <summary>
/// A view of the state that was captured between two applied batches, together with its manifest. The owner of this
/// object must dispose of the state.
/// </summary>
/// <param name="described">The manifest, whose header may still be missing.</param>
/// <param name="state">The captured state.</param>
internal sealed class CapturedSnapshot(SnapshotManifest described, IStateSnapshot state)
{
    private SnapshotManifest? whole;

    /// <summary>
    /// The snapshot's description (its manifest), including the state machine's header. The first read makes the state
    /// serialize its header, which may take long. So the owner's thread reads it, and never the consensus loop.
    /// </summary>
    public SnapshotManifest Manifest => whole ??= described with { Header = state.Header };

    public IStateSnapshot State => state;
}
