namespace Loom.Raft.Consensus;

/// <summary>
/// What a member must remember across a crash so that it never votes twice in a term: its current term, and its vote in
/// that term. It is flushed before any message that depends on it leaves (rule L8).
/// </summary>
/// <param name="Term">The current term, or 0 before the first election.</param>
/// <param name="Vote">The candidate that has this member's vote in <paramref name="Term"/>, or
/// <see cref="MemberId.None"/>.</param>
internal readonly record struct HardState(long Term, MemberId Vote);
