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
);
