namespace Loom.Raft;

/// <summary>The result of a proposal that was applied.</summary>
/// <param name="Index">The index of the proposal's log entry.</param>
/// <param name="Outcome">The short result, which is the same on every replica.</param>
/// <param name="Result">The full response of the state machine, or null if <paramref name="Deduplicated"/> is
/// true.</param>
/// <param name="Deduplicated">True if a retry found that an earlier attempt was already applied. The values that a
/// transaction has read are then no longer available.</param>
public readonly record struct ProposalResult(long Index, Outcome Outcome, object? Result, bool Deduplicated)
{
    /// <summary>
    /// When the proposal reached each stage on this member. All times are zero where nothing is measured, as in the
    /// stores for tests.
    /// </summary>
    internal ProposalTimes Times { get; init; }
}
