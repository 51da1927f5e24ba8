using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>Delivers the results of a step of the replica to the callers that wait for them.</summary>
internal static class CallCompletion
{
    /// <summary>Completes all writes, reads, transfers and membership changes that one step has finished.</summary>
    /// <param name="effects">The output of the step.</param>
    /// <param name="history">The timings of entries, or null if the results of writes need no timings.</param>
    /// <param name="now">The time of the step.</param>
    public static void GiveAll(ReplicaEffects effects, EntryHistory? history = null, long now = 0)
    {
        foreach (ProposalCompletion completion in effects.Proposals)
        {
            Complete(completion, history, now);
        }
        foreach (ReadCompletion completion in effects.Reads)
        {
            Complete(completion);
        }
        foreach (TransferCompletion completion in effects.Transfers)
        {
            Complete(completion);
        }
        foreach (MembershipCompletion completion in effects.Changes)
        {
            Complete(completion);
        }
    }

    private static void Complete(in ProposalCompletion completion, EntryHistory? history, long now)
    {
        ProposalRequest request = completion.Request;
        Call<ProposalResult> call = (Call<ProposalResult>)completion.Caller!;
        if (completion.Succeeded)
        {
            ProposalResult result = completion.Result;
            if (history is not null)
            {
                // A deduplicated write has the index of its retry, and not that of the entry which applied it.
                long term = result.Deduplicated ? 0 : history.TermOfApplied(result.Index);
                result = result with { Times = new ProposalTimes(term, completion.Began, request.FirstSent, now) };
            }
            call.Succeed(result);
        }
        else
        {
            RaftException error = CallErrors.Of(
                completion.Error,
                completion.Known,
                completion.Id.Session == 0
                    ? null
                    : $"write {completion.Id.Sequence} of {(request.Client is null ? "this member's" : "the client's")} session {completion.Id.Session}"
            );
            error.Waited = history is null ? TimeSpan.Zero : TimeSpan.FromTicks((now - completion.Began) / 100);
            call.Fail(error);
        }
    }

    private static void Complete(ReadCompletion completion)
    {
        if (completion.Request.Caller is Action<long> observer)
        {
            observer(completion.Succeeded ? completion.Index : -1);
            return;
        }
        Call<long> call = (Call<long>)completion.Request.Caller!;
        if (completion.Succeeded)
        {
            call.Succeed(completion.Index);
        }
        else
        {
            call.Fail(CallErrors.Of(completion.Error, WriteOutcome.NotApplied));
        }
    }

    private static void Complete(TransferCompletion completion)
    {
        Call<bool> call = (Call<bool>)completion.Request.Caller!;
        if (completion.Error == 0)
        {
            call.Succeed(true);
        }
        else
        {
            call.Fail(CallErrors.Of(completion.Error, WriteOutcome.NotApplied));
        }
    }

    private static void Complete(MembershipCompletion completion)
    {
        Call<bool> call = (Call<bool>)completion.Request.Caller!;
        MembershipOutcome outcome = completion.Outcome;
        if (outcome.Succeeded)
        {
            call.Succeed(true);
        }
        else if (outcome.Refusal != 0)
        {
            call.Fail(new MembershipRefusedException(outcome.Refusal, outcome.Reason));
        }
        else
        {
            call.Fail(CallErrors.Of(outcome.Error, KnownAfter(outcome.Error)));
        }
    }

    /// <summary>
    /// Returns what is known about a failed membership change. One that was refused before it was proposed is not
    /// applied. Any other may still be.
    /// </summary>
    private static WriteOutcome KnownAfter(RaftErrorCode error) =>
        error is RaftErrorCode.NoQuorum or RaftErrorCode.Overloaded or RaftErrorCode.Corruption
            ? WriteOutcome.NotApplied
            : WriteOutcome.Unknown;
}
