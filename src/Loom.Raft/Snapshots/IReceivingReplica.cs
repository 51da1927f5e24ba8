using Loom.Raft.Transport;

namespace Loom.Raft.Snapshots;

/// <summary>
/// What a <see cref="SnapshotReceiver"/> needs from the replica for which it downloads. All members except
/// <see cref="HangUp"/> are called on the receiver's thread.
/// </summary>
internal interface IReceivingReplica
{
    /// <summary>The id of the cluster from which the snapshot must come.</summary>
    ulong ClusterId { get; }

    /// <summary>Returns the other members, with their current state of connection.</summary>
    IReadOnlyList<SourceCandidate> Candidates();

    /// <summary>Opens a bulk connection to a member.</summary>
    /// <exception cref="IOException">The member has refused the connection.</exception>
    /// <exception cref="System.Net.Sockets.SocketException">The member cannot be reached.</exception>
    BulkConnection Dial(MemberId source);

    /// <summary>Closes the connection that is being opened or used. Any thread may call it.</summary>
    void HangUp();

    /// <summary>Starts to build a new state from the snapshot, beside the present state.</summary>
    IStateInstallation BeginInstall(SnapshotManifest manifest, LoadMemory memory);

    /// <summary>
    /// Hands over a snapshot that is complete, verified and durable. The replica owns the installation from now on, and
    /// calls <see cref="SnapshotReceiver.Settled"/> when it has finished with it.
    /// </summary>
    void Collected(SnapshotManifest manifest, IStateInstallation installation);
}
