using Loom.Raft.DataDirectory;
using Loom.Raft.Log;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// All parts of a running replica. <see cref="MemberStart"/> returns it once they all exist, <see cref="ReplicaLoop"/>
/// drives them, and <see cref="ReplicaClosing"/> closes them.
/// </summary>
internal sealed record RunningReplica
{
    public required ReplicaCore Replica { get; init; }

    public required EntryHistory History { get; init; }

    public required DurableLog Log { get; init; }

    public required AppliedFile Marks { get; init; }

    public required IReplicatedStateMachine Machine { get; init; }

    public required LogWriterThread Writer { get; init; }

    public required LogRenewal Renewal { get; init; }

    public required ApplierThread Applier { get; init; }

    public required SnapshotExchange Snapshots { get; init; }

    public required ReplicationLoad Load { get; init; }

    public required MemberDirectory Directory { get; init; }

    public required MemberPeers Peers { get; init; }

    /// <summary>The status, which the loop writes and callers read.</summary>
    public required StatusBoard Board { get; init; }
}
