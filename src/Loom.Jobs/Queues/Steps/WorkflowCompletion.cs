namespace Loom.Jobs;

/// <summary>Decides what follows when a workflow has returned: its job is done, or it starts again.</summary>
internal sealed class WorkflowCompletion(HeldJob held, Replay replay, Mailbox mailbox)
{
    private readonly List<StepRecord> all = replay.Entries.All;

    public async Task<RunEnd> EndAsync()
    {
        if (all.Exists(entry => entry.IsOpenChild))
        {
            // The function has dropped the call, but the child's data lies within that of this job.
            return RunEnd.Waiting("its children", null, replay.Entries.Revision);
        }

        if (all.Find(entry => entry is { Kind: JobStepKind.Child, State: JobState.Dead, AwaitsUndo: true }) is { } half)
        {
            return RunEnd.Failed($"The {half.Subject} has failed, and is not undone: {half.Error}", retryAt: null);
        }

        await mailbox.RefreshAsync().ConfigureAwait(false);
        ReadOnlyMemory<byte>? successor = replay.Context.Successor ?? PayloadForUnreadSignal();
        RunEnd end = successor is { } payload ? Continued(payload) : Completed();
        return end with { Commit = replay.Context.Completion };
    }

    /// <summary>The payload of an unread signal that would have started the job, or null if there is none.</summary>
    private ReadOnlyMemory<byte>? PayloadForUnreadSignal()
    {
        if (mailbox.FirstStarting is not { } starting)
        {
            return null;
        }

        // A run that had this signal and this payload from its start, and has read nothing, would do the same for ever.
        DateTimeOffset began = replay.Entries.StartedAt ?? replay.Now;
        bool wouldRepeat =
            starting.SentAt <= began
            && starting.Payload.Span.SequenceEqual(replay.Job.Payload.Span)
            && !all.Exists(entry => entry is { Kind: JobStepKind.Signal, State: JobState.Done });
        return wouldRepeat ? throw WorkflowFaults.StartingSignalUnread(starting.Kind) : starting.Payload;
    }

    private RunEnd Continued(ReadOnlyMemory<byte> payload) =>
        RunEnd
            .Continued(held.Keys, payload)
            .Then(
                (record, _) =>
                {
                    // A job that waits to replace this one takes its place only if it has no steps. Unread signals would go with it.
                    bool hasUnread = mailbox.Count > 0 || record.Signals > mailbox.Seen;
                    return record with { HasSteps = hasUnread && !record.Next.IsEmpty };
                }
            );

    private RunEnd Completed()
    {
        if (mailbox.Count > 0)
        {
            held.Worker.Log.SignalsUnread(held.Id, held.Keys.Queue, mailbox.Count);
        }

        bool hasUndo = all.Exists(entry => entry.AwaitsUndo);
        RunEnd done = RunEnd.Completed(replay.Context.Result, hasUndo, held.Worker.Options.DoneRetention);
        return done.Then(static (record, _) => record with { Error = null }) with { SignalsSeen = mailbox.Seen };
    }
}
