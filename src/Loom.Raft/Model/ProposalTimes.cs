namespace Loom.Raft;

/// <summary>
/// The times at which a proposal reached each stage on the member that proposed it. They are nanoseconds of that
/// member's monotonic clock, as in its <see cref="EntryTimes"/>, so never compare them with the times of another
/// member.
/// </summary>
/// <param name="Term">The term of the proposal's entry. It is 0 if the outcome came with a snapshot, so that the term
/// is unknown.</param>
/// <param name="Began">When the caller made the proposal.</param>
/// <param name="Sent">When the proposal was first sent to a leader on another member, or 0 if it never was.</param>
/// <param name="Ended">When this member had applied the proposal.</param>
internal readonly record struct ProposalTimes(long Term, long Began, long Sent, long Ended);
