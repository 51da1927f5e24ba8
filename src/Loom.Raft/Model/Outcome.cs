namespace Loom.Raft;

/// <summary>
/// The short result of applying an entry. It is the same on every replica, and has at most 32 bytes, because sessions
/// keep it to answer a retry of the proposal.
/// </summary>
/// <param name="Code">0 if the command succeeded. Other values are refusals that the application defines.</param>
/// <param name="Branch">A detail that the application defines, such as the branch of a transaction that ran.</param>
/// <param name="Revision">The revision of the state after the entry.</param>
/// <param name="Extra">A further detail that the application defines, such as the number of deleted keys.</param>
public readonly record struct Outcome(int Code, int Branch, long Revision, long Extra);
