namespace Loom.Jobs;

// How a workflow's children are enqueued, for the first time and after a retry or a skip.
internal sealed partial class StepWork
{
    /// <summary>The enqueue of the last child with an order key, which the next such child must wait for.</summary>
    private Task lastOrdered = Task.CompletedTask;

    /// <summary>
    /// Enqueues a child that is new. One that has ended without a result is enqueued again only when a caller has
    /// retried this job, or has skipped that child's clean-up.
    /// </summary>
    private void ExamineChild(Replay replay, StepCall call, StepRecord? stored, DateTimeOffset now)
    {
        if (stored?.State == JobState.Waiting)
        {
            replay.Open.NoteDeadline(call, stored.ChildRecord().DeadlineAt);
            return;
        }

        bool isHeld = stored?.IsHeldChild == true;
        int roundOfRetry = isHeld || call.OutlastsCancel ? held.Record.RetryRound : held.Record.Revival;
        if (stored is null or { State: JobState.Cancelled } || stored.Round < roundOfRetry || IsSkipped(call, stored))
        {
            BeginChild(replay, call, EntryToContinue(replay, call, now), stored);
        }
        else if (isHeld)
        {
            call.Problem = $"The {call.Subject} cannot continue. {stored.Error}";
            replay.Open.HeldChildren.Add(call);
        }
    }

    private bool IsSkipped(StepCall child, StepRecord stored) =>
        stored.Round < held.Record.SkipsUndoBefore && journal.IsSkipped(journal.Entries.Find(child.ReportKey));

    /// <summary>Returns the record with which a child runs again. One that has awaited a person continues there.</summary>
    private JobRecord Revived(StepCall call, StepRecord failed, JobRecord last)
    {
        if (failed.IsHeldChild)
        {
            last = last with { EndsAs = failed.ChildEndsAs, UndoError = failed.Error, Error = failed.Error };
        }

        DateTimeOffset now = held.Store.Time.GetUtcNow();
        return IsSkipped(call, failed)
            ? last.Revived(now) with
            {
                SkipsUndoBefore = last.Round + 1,
            }
            : last.Retried(now, held.Record.IgnoresCleanUp);
    }

    /// <summary>
    /// Starts to enqueue a child. If the child has <paramref name="failed"/> before and the job was retried, the child
    /// continues after its finished steps. If those were undone, its own worker refuses that, and it fails again.
    /// </summary>
    private void BeginChild(Replay replay, StepCall call, StepRecord fresh, StepRecord? failed)
    {
        (string queue, NewJob first) = call.Child;
        JobRecord child = first.Record with { StopKeys = call.OutlastsCancel ? null : held.StopKeysOfChildren };
        Operation[] writes = child.HasPayload ? [held.Keys.DataOf(child).Put(JobWrites.Payload, first.Payload)] : [];
        if (failed is not null)
        {
            journal.RequireCalled(failed, call);
            queue = failed.Queue!;
            child = Revived(call, failed, failed.ChildRecord());
            writes = [];
        }

        replay.Open.NoteDeadline(call, child.DeadlineAt);
        Task before = child.OrderKey is null ? Task.CompletedTask : lastOrdered;
        running.Begin(call, StartEnqueue);

        Task StartEnqueue()
        {
            Task enqueue = EnqueueAsync();
            if (child.OrderKey is not null)
            {
                lastOrdered = enqueue;
            }

            return enqueue;
        }

        // Writes that are in flight together may overtake each other, so a child with an order key waits for the one
        // before it. If that one has failed, no further one may be enqueued.
        async Task EnqueueAsync()
        {
            await before.ConfigureAwait(false);
            await journal.EnqueueAsync(fresh with { Queue = queue }, child, writes).ConfigureAwait(false);
        }
    }
}
