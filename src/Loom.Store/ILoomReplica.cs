namespace Loom;

/// <summary>
/// A replica in this process, with the calls of an operator. Every member of the cluster, standbys too,
/// takes writes and serves reads in every mode.
/// </summary>
/// <remarks><see cref="Status"/> can still be read after the store was disposed of. Later versions may add members to this interface.</remarks>
public interface ILoomReplica : ILoomLocalStore
{
    /// <summary>The state of this replica at one moment. It needs no permission.</summary>
    LoomStatus Status { get; }

    /// <summary>The members of the cluster, and how they change.</summary>
    ILoomCluster Cluster { get; }

    /// <inheritdoc cref="ILoomStore.Auth"/>
    new ILoomReplicaAuth Auth { get; }

    /// <summary>Compaction, hashes, alarms and backups.</summary>
    ILoomMaintenance Maintenance { get; }

    /// <summary>Events, the audit feed, and where the time of writes went.</summary>
    ILoomDiagnostics Diagnostics { get; }

    /// <inheritdoc cref="ILoomStore.As"/>
    new ILoomReplica As(LoomIdentity identity);
}
