using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>
/// Completes proposals by what this replica's own state says about them, after an apply or after a snapshot. There is
/// no other way in which a caller learns of success (decision 0004).
/// </summary>
internal sealed class ProposalOutcomes(UnsettledProposals unsettled)
{
    /// <summary>
    /// Gives the callers their result and forgets their proposal, after this replica has applied an entry that this
    /// process had proposed.
    /// </summary>
    public void Applied(in LocalOutcome outcome)
    {
        switch (outcome.Kind)
        {
            case EntryKind.OpenSession or EntryKind.Command when unsettled.Find(outcome.Id) is { } pending:
                Finish(pending, outcome);
                break;
            case EntryKind.OpenSession:
                unsettled.Opened(outcome);
                break;
        }
    }

    /// <summary>
    /// Completes the proposals that the session table of an installed snapshot knows, because their entries will never
    /// be applied here. A proposal that the table lacks was not applied up to the snapshot, so it keeps waiting (rule
    /// P3).
    /// </summary>
    public void Installed(long index, SessionInquiry inquiry, SessionResponses responses)
    {
        if (responses.Opened != 0)
        {
            unsettled.Found(inquiry, responses.Opened);
        }

        bool ended = false;
        for (int i = 0; i < inquiry.Ids.Count; i++)
        {
            if (unsettled.Find(inquiry.Ids[i]) is not { } pending)
            {
                continue;
            }
            if (responses.Decisions[i] is { } decision)
            {
                ended |= decision.Verdict == SessionVerdict.SessionExpired && !pending.IsOfClient;
                Finish(pending, index, [.. responses.Decisions.Skip(i).Take(pending.Count)]);
            }
        }

        if (ended)
        {
            unsettled.RestartSession();
        }
    }

    private void Finish(Pending pending, in LocalOutcome outcome)
    {
        switch (outcome.Verdict)
        {
            case SessionVerdict.Apply or SessionVerdict.Repeat:
                bool deduplicated = outcome.Verdict == SessionVerdict.Repeat;
                ProposalResult result = new(
                    outcome.Index,
                    outcome.Outcome,
                    deduplicated ? null : outcome.Result,
                    deduplicated
                );
                unsettled.Complete(pending, 0, default, result, outcome.Parts);
                unsettled.Settle(pending);
                break;
            case SessionVerdict.SessionExpired when pending.IsOfClient:
                // No attempt of this replica can be applied any more. Only the client knows whether it has made
                // attempts through other replicas (rule P6).
                unsettled.Complete(pending, RaftErrorCode.OutcomeLost, WriteOutcome.NotApplied, default);
                unsettled.Settle(pending);
                break;
            case SessionVerdict.SessionExpired:
                unsettled.RestartSession();
                break;
            default:
                FailAsUnknown(pending);
                break;
        }
    }

    /// <summary>
    /// Completes a proposal by what a snapshot's session table says about each of its writes. The writes of an entry
    /// are applied together, so they have the same verdict.
    /// </summary>
    private void Finish(Pending pending, long index, SessionDecision?[] decisions)
    {
        SessionDecision decision = decisions[0]!.Value;
        switch (decision.Verdict)
        {
            case SessionVerdict.Repeat when Array.TrueForAll(decisions, one => one?.Verdict == SessionVerdict.Repeat):
                ProposalResult result = new(index, decision.Outcome, null, Deduplicated: true);
                unsettled.Complete(
                    pending,
                    0,
                    default,
                    result,
                    Array.ConvertAll(decisions, one => new PartOutcome(one!.Value.Outcome, null))
                );
                unsettled.Settle(pending);
                break;
            case SessionVerdict.SessionExpired when pending.IsOfClient:
                unsettled.Conclude(pending, RaftErrorCode.OutcomeLost);
                break;
            case SessionVerdict.SessionExpired:
                // The session has ended among the skipped entries, and an open attempt may have been applied before
                // that. A proposal without an open attempt starts again in a new session.
                if (!pending.NoOpenAttempt)
                {
                    unsettled.Complete(pending, RaftErrorCode.OutcomeLost, WriteOutcome.Unknown, default);
                }

                break;
            default:
                FailAsUnknown(pending);
                break;
        }
    }

    /// <summary>
    /// Fails a proposal as <c>Unknown</c>, because the session table says that its sequence number is outside the range
    /// that the session may have in flight. This process sets that range itself, so the sequence must have been settled
    /// without its knowledge. That is never reported as a success (rule P1).
    /// </summary>
    private void FailAsUnknown(Pending pending)
    {
        unsettled.Complete(pending, RaftErrorCode.Failed, WriteOutcome.Unknown, default);
        unsettled.Settle(pending);
    }
}
