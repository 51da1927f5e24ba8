namespace Loom.Raft;

/// <summary>Result of a proposal.</summary>
/// <param name="Index">Index of its entry.</param>
/// <param name="Outcome">The replicated outcome.</param>
/// <param name="Result">The machine's full response, or null when <paramref name="Deduplicated"/>.</param>
/// <param name="Deduplicated">A retry met its own first application: reads of the transaction are gone.</param>
public readonly record struct ProposalResult(long Index, Outcome Outcome, object? Result, bool Deduplicated)
{
    /// <summary>When it passed this member. All zero where nothing is measured, as in the stores for tests.</summary>
    internal ProposalTimes Times { get; init; }
}
