namespace Loom.Raft.DataDirectory;

/// <summary>The values with which a directory joins a cluster that has formed without it.</summary>
/// <param name="Id">The member id that the directory takes (rule E1).</param>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="ListHash">The hash of the cluster's initial list of members, which all its members report.</param>
/// <param name="Origin">Identifies the backup from which the cluster started
/// (<see cref="MemberIdentity.Origin"/>).</param>
/// <param name="Base">The configuration with which the new log starts, until the leader sends what came later.</param>
internal sealed record JoinDecision(MemberId Id, ulong ClusterId, ulong ListHash, ulong Origin, Configuration Base);
