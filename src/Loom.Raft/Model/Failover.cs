namespace Loom.Raft.Model;

/// <summary>A leader fell silent, and this member took its place. The times follow each other, in ns.</summary>
/// <param name="Term">The term that this member won.</param>
/// <param name="Former">The leader before.</param>
/// <param name="Notice">From that leader's last message, or its last contact with a quorum, to this member's first request for pre-votes.</param>
/// <param name="Election">From then until this member led.</param>
/// <param name="Commit">From then until its first commit.</param>
internal sealed record Failover(long Term, MemberId Former, long Notice, long Election, long Commit);

/// <summary>If the leader died now, this member would follow it, and writes would pause for so many ns.</summary>
internal sealed record FailoverEstimate(MemberId Successor, long Pause);
