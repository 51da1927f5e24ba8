using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>What happened when this replica applied an entry that this process had proposed.</summary>
internal readonly record struct LocalOutcome(
    long Index,
    long Term,
    EntryKind Kind,
    ProposalId Id,
    SessionVerdict Verdict,
    Outcome Outcome,
    object? Result
)
{
    /// <summary>
    /// The outcome of each write if several share the entry, or else null. They all have the same verdict.
    /// </summary>
    public PartOutcome[]? Parts { get; init; }
}

/// <summary>The outcome of one write of a shared entry, and the state machine's response for its caller.</summary>
internal readonly record struct PartOutcome(Outcome Outcome, object? Result);
