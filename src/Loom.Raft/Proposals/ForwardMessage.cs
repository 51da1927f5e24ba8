using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// What travels on the forward channel (N2): proposals to the leader, receipts back. No result travels (decision 0004).
/// The channel delivers each message at most once: it uses a TCP connection and never sends a message again. So a refusal
/// proves that its attempt was not appended (P3). A second copy could reach a leader elected meanwhile, and the refusal
/// would prove nothing.
/// </summary>
internal abstract record ForwardMessage(MemberId From, MemberId To);

/// <summary>Please append these; tags are the sender's and come back in the receipts.</summary>
internal sealed record ForwardProposals(MemberId From, MemberId To, IReadOnlyList<ProposalItem> Items)
    : ForwardMessage(From, To);

/// <summary>Where each went, or why it was refused before append (P3).</summary>
internal sealed record ForwardReceipts(MemberId From, MemberId To, IReadOnlyList<ProposalResponse> Responses)
    : ForwardMessage(From, To);
