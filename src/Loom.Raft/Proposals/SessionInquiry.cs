using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>
/// The proposals of this process that must be looked up in the session table of an installed snapshot. The entries that
/// would have given their results are never applied here (rule P3).
/// </summary>
/// <param name="Ids">The ids of the unsettled writes.</param>
/// <param name="Opening">The owner of the session that this process is opening, or null if it opens none.</param>
internal sealed record SessionInquiry(IReadOnlyList<ProposalId> Ids, SessionOwner? Opening);

/// <summary>
/// Says which of this process's unsettled writes an installed snapshot already contains, according to its session
/// table. It answers a <see cref="SessionInquiry"/>.
/// </summary>
/// <param name="Decisions">One decision for each id, in the same order. It is null if that write was not applied, and
/// must keep waiting.</param>
/// <param name="Opened">The id of the session that this process was opening, or 0 if the snapshot does not have
/// it.</param>
internal sealed record SessionResponses(IReadOnlyList<SessionDecision?> Decisions, long Opened)
{
    public static SessionResponses Of(SessionInquiry inquiry, SessionTable sessions)
    {
        SessionDecision?[] decisions = new SessionDecision?[inquiry.Ids.Count];
        for (int i = 0; i < decisions.Length; i++)
        {
            decisions[i] = sessions.Find(inquiry.Ids[i]);
        }

        return new SessionResponses(decisions, inquiry.Opening is { } owner ? sessions.FindSession(owner) : 0);
    }
}
