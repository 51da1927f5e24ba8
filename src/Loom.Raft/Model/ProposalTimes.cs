namespace Loom.Raft;

/// <summary>
/// When a proposal passed the member that proposed it. Times are nanoseconds of that member's monotonic clock, as in its
/// <see cref="EntryTimes"/>. Never compare them with the times of another member.
/// </summary>
/// <param name="Term">The term of the proposal's entry. 0: not known, because a snapshot brought the outcome.</param>
/// <param name="Began">The caller proposed it.</param>
/// <param name="Sent">It first left for a leader on another member. 0: it never did.</param>
/// <param name="Ended">This member had applied it.</param>
internal readonly record struct ProposalTimes(long Term, long Began, long Sent, long Ended);
