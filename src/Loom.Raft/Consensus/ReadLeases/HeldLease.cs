namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>What a member may read by its lease (G4).</summary>
/// <param name="Until">The time of its own clock at which the lease ends.</param>
/// <param name="Index">While the lease lasts, no later entry is committed.</param>
/// <param name="IsInLog">This member's log has the leader's entries up to that index.</param>
internal readonly record struct HeldLease(long Until, long Index, bool IsInLog);
