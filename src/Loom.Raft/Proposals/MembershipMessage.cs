namespace Loom.Raft.Proposals;

/// <summary>
/// The leader's decision on a change of the members. The change is committed if there is neither an error nor a
/// refusal.
/// </summary>
/// <param name="Error">An error other than a refusal, or 0. After <c>NotLeader</c>, the sender asks the next
/// leader.</param>
/// <param name="Refusal">The reason why the change can never be made as it is, or 0 if it was not refused.</param>
/// <param name="Reason">A sentence that explains the refusal.</param>
/// <param name="Index">The index of the configuration entry that contains the change.</param>
internal readonly record struct MembershipOutcome(
    RaftErrorCode Error,
    MembershipRefusal Refusal = default,
    string Reason = "",
    long Index = 0
)
{
    public bool Succeeded => Error == 0 && Refusal == 0;
}

/// <summary>Asks the leader to change the members. It is sent again with the same tag until a response comes.</summary>
/// <param name="From">The caller's member.</param>
/// <param name="To">The leader.</param>
/// <param name="Term">The term in which the receiver leads. The leader of another term must not act on the
/// request.</param>
/// <param name="Tag">The sender's number for the request, which the response repeats.</param>
/// <param name="Since">The index of the configuration that was committed when the caller asked. The change counts as
/// done if any configuration since then has contained it.</param>
/// <param name="Change">The change to make.</param>
internal sealed record ForwardChange(
    MemberId From,
    MemberId To,
    long Term,
    ulong Tag,
    long Since,
    MembershipChange Change
) : ForwardMessage(From, To);

/// <summary>The leader's response to a <see cref="ForwardChange"/>, with the same term and tag.</summary>
internal sealed record ForwardChangeOutcome(MemberId From, MemberId To, long Term, ulong Tag, MembershipOutcome Outcome)
    : ForwardMessage(From, To);
