using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// A message on the forward channel, which carries proposals to the leader and receipts back (rule N2). It never
/// carries the result of a write, because each member learns that from its own apply (decision 0004).
/// </summary>
/// <remarks>
/// The channel delivers each message at most once: it uses a TCP connection, and never sends a message again. So a
/// refusal proves that its attempt was not appended (rule P3). If there could be a second copy, that copy could reach a
/// leader that was elected meanwhile, and the refusal would prove nothing.
/// </remarks>
internal abstract record ForwardMessage(MemberId From, MemberId To);

/// <summary>Asks the leader to append proposals. The sender tags each one, and finds that tag in the receipt.</summary>
internal sealed record ForwardProposals(MemberId From, MemberId To, IReadOnlyList<ProposalItem> Items)
    : ForwardMessage(From, To);

/// <summary>
/// Says for each forwarded proposal at which index and term it was appended, or why it was refused before the append
/// (rule P3).
/// </summary>
internal sealed record ForwardReceipts(MemberId From, MemberId To, IReadOnlyList<ProposalResponse> Responses)
    : ForwardMessage(From, To);
