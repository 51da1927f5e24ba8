using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>
/// Ends proposals by what this replica's own state says of them: the only way in which a caller learns success
/// (decision 0004).
/// </summary>
internal sealed class ProposalOutcomes(UnsettledProposals unsettled)
{
    /// <summary>An entry of this process was applied here.</summary>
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
    /// A state took the place of entries that were not applied here (P3). What its sessions know is settled. What they
    /// do not know was not applied there, so it waits on.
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
                // No attempt of this replica applies any more. Only the client knows of its attempts elsewhere (P6).
                unsettled.Complete(pending, RaftErrorCode.OutcomeLost, WriteOutcome.NotApplied, default);
                unsettled.Settle(pending);
                break;
            case SessionVerdict.SessionExpired:
                unsettled.RestartSession();
                break;
            default:
                Lose(pending);
                break;
        }
    }

    /// <summary>One decision for each write. Those of an entry are applied together, so they have one verdict.</summary>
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
                // It ended among the entries that were not applied here: what may have been in them before that is not
                // known, and the rest starts again.
                if (!pending.NoOpenAttempt)
                {
                    unsettled.Complete(pending, RaftErrorCode.OutcomeLost, WriteOutcome.Unknown, default);
                }

                break;
            default:
                Lose(pending);
                break;
        }
    }

    /// <summary>
    /// The window and the floor are ours: a refusal by them means that this sequence was settled without us. Success is
    /// never said of it (P1).
    /// </summary>
    private void Lose(Pending pending)
    {
        unsettled.Complete(pending, RaftErrorCode.Failed, WriteOutcome.Unknown, default);
        unsettled.Settle(pending);
    }
}
