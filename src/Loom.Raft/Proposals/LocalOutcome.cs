using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>What an entry proposed by this process did here.</summary>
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
    /// <summary>Of a shared entry: what each write did. All have the same verdict.</summary>
    public PartOutcome[]? Parts { get; init; }
}

/// <summary>What one write of a shared entry did.</summary>
internal readonly record struct PartOutcome(Outcome Outcome, object? Result);
