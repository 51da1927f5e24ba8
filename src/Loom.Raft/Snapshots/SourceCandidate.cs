namespace Loom.Raft.Snapshots;

/// <summary>A member that could be asked for a snapshot.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="SameDatacenter">True if it is in the same datacenter as this member.</param>
/// <param name="IsLeader">True if it is the leader, which is asked last because it has enough to do.</param>
/// <param name="Connected">True if the control connection to it is open.</param>
/// <param name="RttMilliseconds">The round-trip time to it, or NaN if that is not known.</param>
internal readonly record struct SourceCandidate(
    MemberId Id,
    bool SameDatacenter,
    bool IsLeader,
    bool Connected,
    double RttMilliseconds
);
