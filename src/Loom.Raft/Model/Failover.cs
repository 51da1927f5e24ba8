namespace Loom.Raft.Model;

/// <summary>
/// The timing of one failover, in which a leader fell silent and this member took its place. The three durations follow
/// each other, and are in nanoseconds.
/// </summary>
/// <param name="Term">The term that this member won.</param>
/// <param name="Former">The previous leader.</param>
/// <param name="Notice">The time from that leader's last message, or its last contact with a quorum, to this member's
/// first request for pre-votes.</param>
/// <param name="Election">The time from that request until this member became the leader.</param>
/// <param name="Commit">The time from becoming the leader until the first commit.</param>
internal sealed record Failover(long Term, MemberId Former, long Notice, long Election, long Commit);

/// <summary>
/// A forecast of the next failover: if the leader died now, <c>Successor</c> would replace it, and writes would pause
/// for <c>Pause</c> nanoseconds.
/// </summary>
internal sealed record FailoverEstimate(MemberId Successor, long Pause);
