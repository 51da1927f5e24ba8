namespace Loom;

/// <summary>
/// A store whose data is in this process. Beyond <see cref="ILoomStore"/>, it has synchronous local reads, a status,
/// and the calls of an operator. Every replica accepts writes and serves reads, whether or not it is the leader.
/// </summary>
/// <remarks>Only Loom implements this interface. In tests, use the package Loom.Testing.</remarks>
public interface ILoomReplica : ILoomLocalStore
{
    /// <summary>
    /// The current state of this replica, such as its role, its leader and its size. Reading it needs no quorum and no
    /// permission, and also works after the store was disposed of.
    /// </summary>
    LoomStatus Status { get; }

    /// <summary>Lists and changes the members and the settings of the cluster.</summary>
    ILoomCluster Cluster { get; }

    /// <summary>Compacts history, compares copies of the data, manages alarms and takes backups.</summary>
    ILoomMaintenance Maintenance { get; }

    /// <summary>Shows what happened in the cluster, who changed what, and why writes were slow.</summary>
    ILoomDiagnostics Diagnostics { get; }

    /// <inheritdoc cref="ILoomStore.As"/>
    new ILoomReplica As(LoomIdentity identity);
}
