namespace Loom.Raft.Model;

/// <summary>
/// Identifies a proposal for all time, by the session that made it and its sequence number in that session. A retry has
/// the same id, and is therefore applied only once (rule P1).
/// </summary>
internal readonly record struct ProposalId(long Session, long Sequence);
