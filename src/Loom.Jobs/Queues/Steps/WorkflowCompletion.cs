namespace Loom.Jobs;

/// <summary>
/// Decides what happens to a job whose workflow has returned. Usually the job is done. It starts again if the workflow
/// continues as new, or has not read a signal from <c>SignalOrEnqueueAsync</c>. It waits while a child is open, and
/// fails if a failed child is not undone.
/// </summary>
internal sealed class WorkflowCompletion(HeldJob held, Replay replay, Mailbox mailbox)
{
    private readonly List<StepRecord> all = replay.Entries.All;

    public async Task<RunEnd> EndAsync()
    {
        if (all.Exists(entry => entry.IsOpenChild))
        {
            // The workflow has dropped the call. The job must still wait, because the child's data lies within its own,
            // and would be deleted with it.
            DateTimeOffset? deadline = all.Where(entry => entry.IsOpenChild)
                .Min(entry => entry.ChildRecord().DeadlineAt);
            return RunEnd.Waiting("its children", null, replay.Entries.Revision, deadline);
        }

        if (all.Find(entry => entry is { Kind: JobStepKind.Child, State: JobState.Dead, AwaitsUndo: true }) is { } half)
        {
            return RunEnd.Failed($"The {half.Subject} has failed, and is not undone: {half.Error}", retryAt: null);
        }

        await mailbox.RefreshAsync().ConfigureAwait(false);
        ReadOnlyMemory<byte>? successor = replay.Context.Successor ?? PayloadForUnreadSignal();
        RunEnd end = successor is { } payload ? Continued(payload) : Completed();
        end = end.Reporting(UnfinishedSteps.Describe(all, replay));
        if (successor is not null)
        {
            // The journal is deleted now, so the report becomes that of an earlier run.
            end = end.Then(static (record, _) => record.WithReportOf(record));
        }

        return end with
        {
            Commit = replay.Context.Completion,
        };
    }

    /// <summary>
    /// Returns the payload of an unread signal that would have started the job, or null if there is none. The job
    /// starts again with it, so that the signal is not lost.
    /// </summary>
    private ReadOnlyMemory<byte>? PayloadForUnreadSignal()
    {
        if (mailbox.FirstStarting is not { } starting)
        {
            return null;
        }

        // If this run already had that signal and that payload at its start, and has read no signal, the next run would
        // do the same for ever.
        DateTimeOffset began = replay.Entries.StartedAt ?? replay.Now;
        bool wouldRepeat =
            starting.SentAt <= began
            && starting.Payload.Span.SequenceEqual(replay.Job.Payload.Span)
            && !all.Exists(entry => entry is { Kind: JobStepKind.Signal, State: JobState.Done });
        return wouldRepeat ? throw WorkflowFaults.StartingSignalUnread(starting.Address) : starting.Payload;
    }

    /// <remarks>
    /// A job that waits to replace this one does so only if this one has no steps. Unread signals would be lost then, so
    /// we hold the replacement back with HasSteps.
    /// </remarks>
    private RunEnd Continued(ReadOnlyMemory<byte> payload)
    {
        bool hasUnread = mailbox.Count > 0;
        RunEnd continued = RunEnd
            .Continued(held.Keys, payload)
            .Then((record, _) => record with { HasSteps = hasUnread && !record.Next.IsEmpty });
        return continued with
        {
            SignalGuard = record => hasUnread || record.Next.IsEmpty ? null : mailbox.HasNothingNew,
        };
    }

    private RunEnd Completed()
    {
        bool hasUndo = all.Exists(entry => entry.AwaitsUndo);
        RunEnd done = RunEnd.Completed(replay.Context.Result, hasUndo, held.Worker.Options.DoneRetention);
        return done.Then(static (record, _) => record with { Error = null }) with
        {
            SignalGuard = _ => mailbox.HasNoNewStart,
        };
    }
}
