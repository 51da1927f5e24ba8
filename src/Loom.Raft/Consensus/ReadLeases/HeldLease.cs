namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// A read lease as its holder knows it: until when it may serve reads, and which entry they must wait for (rule G4).
/// </summary>
/// <param name="Until">The time at which the lease ends, by the holder's own clock.</param>
/// <param name="Index">The index that a read may have to wait for. While the lease lasts, no later entry that could
/// change the read is committed.</param>
/// <param name="IsInLog">True if this member's log has the leader's entries up to that index.</param>
internal readonly record struct HeldLease(long Until, long Index, bool IsInLog);
