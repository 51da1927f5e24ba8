namespace Loom.Jobs;

/// <summary>
/// Does the work for the open calls of a workflow. It runs steps, enqueues children, and writes the entries of delays
/// and of waits for signals.
/// </summary>
/// <remarks>
/// <para><see cref="Replay"/> only delivers what the journal has, and this class is what fills the journal. Only the
/// loop of <see cref="WorkflowRun"/> calls it. The work itself runs in <see cref="RunningCalls"/>.</para>
/// <para>A worker may get to a job late, when a signal has arrived and several timers have passed. They must still end
/// in the order of their times, so that the right one wins a race. And only one signal is delivered at a time
/// (rule J11).</para>
/// </remarks>
internal sealed partial class StepWork(JobContext job, Journal journal, StepRunner runner, RunningCalls running)
{
    private readonly HeldJob held = job.Held;

    // Steps that are due, but must wait because MaxConcurrency steps of this job are running.
    private readonly Queue<(StepCall Step, DateTimeOffset Since)> queuedSteps = [];

    private readonly List<(StepCall Call, StepRecord Entry)> dueSleeps = [];

    // The waits whose end the workflow has not received yet, with the time at which each has ended.
    private readonly List<(StepCall Call, DateTimeOffset Time)> endingWaits = [];

    public Mailbox Mailbox { get; } = new(job.Held);

    private BranchWork Branches => field ??= new(job, journal, runner, running);

    /// <summary>
    /// Starts the workflow's steps, waits and children that need work now, and sets timers for those that need it
    /// later.
    /// </summary>
    public async ValueTask BeginDueAsync(Replay replay)
    {
        DateTimeOffset now = held.Store.Time.GetUtcNow();
        replay.Open.FireTimers(now);
        if (replay.Open.SignalWaits.Count > 0)
        {
            await Mailbox.RefreshAsync(replay.HeldBack ?? 0).ConfigureAwait(false);
        }

        if (replay.HeldBack is { } childEnd && !(Mailbox.HasRead(childEnd) && MayHaveSignalBefore(replay, childEnd)))
        {
            // No signal is known to come first, so the run's loop must offer the child's end again.
            held.Changed!();
            return;
        }

        journal.WaitsEndAfter = replay.HeldBack is { } revision
            ? new StepOrder(revision - 1, replay.Delivered.Sequence)
            : null;

        while (replay.Open.ToExamine.TryDequeue(out StepCall? call))
        {
            if (call.IsWithdrawn)
            {
                EndWithdrawn(replay, call, now);
            }
            else if (call is { HasEnded: false, IsBusy: false, IsQueued: false })
            {
                Examine(replay, call, now);
            }
        }

        if (dueSleeps.Count > 1)
        {
            await Mailbox.RefreshAsync().ConfigureAwait(false);
        }

        endingWaits.RemoveAll(static wait => !wait.Call.IsBusy);
        endingSleeps.RemoveWhere(static sleep => sleep.HasEnded);
        EndSleeps(replay, now);
        if (replay.Open.SignalWaits.Count > 0)
        {
            ServeSignalWaits(replay, now);
        }

        BeginSteps(replay, now);
        if (replay.Open.Bookkeeping.Count > 0)
        {
            Branches.BeginDue(replay, now);
        }
    }

    /// <summary>
    /// Starts the steps that are due. A step waits for the signals and timers that came before it, because one of them
    /// may stop its branch.
    /// </summary>
    private void BeginSteps(Replay replay, DateTimeOffset now)
    {
        DateTimeOffset? ending = endingWaits.Count == 0 ? null : endingWaits.Min(static wait => wait.Time);
        while (
            running.Steps < held.Worker.Options.MaxConcurrency
            && queuedSteps.TryPeek(out (StepCall Step, DateTimeOffset Since) first)
            && (ending is null || first.Since < ending)
        )
        {
            queuedSteps.Dequeue();
            first.Step.IsQueued = false;
            if (first.Step.IsOpen)
            {
                running.BeginStep(first.Step, EntryToContinue(replay, first.Step, now), runner);
            }
        }
    }

    private void EndWait(StepCall call, DateTimeOffset time, Func<Task> write)
    {
        endingWaits.Add((call, time));
        running.Begin(call, write);
    }

    /// <summary>
    /// Interrupts a step that the workflow has given up. Once a step or a wait has no more work, its entry is closed,
    /// and gets the position at which it is undone.
    /// </summary>
    private void EndWithdrawn(Replay replay, StepCall call, DateTimeOffset now)
    {
        running.Interrupt(call);
        if (call is { IsBusy: false, Kind: not JobStepKind.Child } && OpenEntry(call) is { } entry)
        {
            StepOrder next = replay.Delivered with { Sequence = replay.Delivered.Sequence + 1 };
            running.Begin(call, () =>
                journal.WriteStepAsync(entry.Withdrawn() with { Order = next, EndedAt = now }, null)
            );
        }
    }

    /// <summary>
    /// Returns the journal entry of a step, a wait or a child that has not ended. It returns null if there is none, or
    /// if the entry has a failure that a retry of the job has withdrawn.
    /// </summary>
    private StepRecord? OpenEntry(StepCall call) =>
        journal.Entries.Find(call.Key) is { State: JobState.Waiting } entry ? entry : null;

    /// <summary>
    /// Returns the journal entry from which the work on a step, a wait or a child continues. That is the stored one, or
    /// a new one if the workflow makes this call for the first time or the job was retried since.
    /// </summary>
    private StepRecord EntryToContinue(Replay replay, StepCall call, DateTimeOffset now)
    {
        StepRecord? stored = journal.Entries.Find(call.Key);
        if (stored is null)
        {
            bool isWait = !call.HasEffects;
            return call.NewEntry(replay.Version, isWait ? StartOfWait(replay, call, now) : now);
        }

        bool isRetried =
            stored.State != JobState.Waiting || (call.Kind == JobStepKind.Step && stored.Round < held.Record.Round);
        if (!isRetried)
        {
            return stored;
        }

        bool wasUndone = stored.Undo is not (JobUndoState.None or JobUndoState.Possible);
        return call.NewEntry(stored.Version, now) with
        {
            ModRevision = stored.ModRevision,
            Progress = wasUndone ? default : stored.Progress,
            Reruns = stored.Reruns + (wasUndone ? 1 : 0),
        };
    }

    /// <summary>
    /// Returns the time from which a new wait counts. That is normally the value of <c>job.UtcNow</c>, so that the
    /// workflow can compute the delay until a date.
    /// </summary>
    /// <remarks>
    /// A wait that serves as a timeout counts from now instead, if the job was parked or an older version has kept it
    /// waiting for something else. That lost time must not use the timeout up.
    /// </remarks>
    private DateTimeOffset StartOfWait(Replay replay, StepCall call, DateTimeOffset now)
    {
        bool isTimeLimit = call.Kind != JobStepKind.Sleep || replay.Open.Count > 1;
        bool wasHeldUp = held.Waited.Unread is not null || replay.HasDroppedOpenCall;
        return isTimeLimit && wasHeldUp ? now : call.WorkflowTime;
    }

    private void Examine(Replay replay, StepCall call, DateTimeOffset now)
    {
        StepRecord? stored = journal.Entries.Find(call.Key);
        if (call.Kind == JobStepKind.Child)
        {
            ExamineChild(replay, call, stored, now);
        }
        else if (call.Kind is JobStepKind.Sleep or JobStepKind.Condition)
        {
            ExamineSleep(replay, call, now);
        }
        else if (
            call.Kind == JobStepKind.Step
            && stored is not null
            && EntryToContinue(replay, call, now).DueAt is { } due
            && due > now
        )
        {
            replay.Open.SetTimer(call, due);
        }
        else if (call.Kind == JobStepKind.Step)
        {
            call.IsQueued = true;
            queuedSteps.Enqueue((call, now));
        }
    }

    private void ExamineSleep(Replay replay, StepCall call, DateTimeOffset now)
    {
        StepRecord entry = EntryToContinue(replay, call, now);
        if (!TryWait(replay, call, entry, now))
        {
            dueSleeps.Add((call, entry));
            endingSleeps.Add(call);
        }
    }

    /// <summary>
    /// Ends the workflow's delays whose time has passed, the earliest first. A delay waits while a signal or a timeout
    /// that happened before it is not delivered yet, because a late worker must not change the winner of a
    /// race.
    /// </summary>
    private void EndSleeps(Replay replay, DateTimeOffset now)
    {
        if (dueSleeps.Count == 0)
        {
            return;
        }

        List<(StepCall Call, StepRecord Entry)> waits = ReceiversOf(replay, now);
        DateTimeOffset? signal = Mailbox.FindFirst(waits)?.Signal.SentAt;
        DateTimeOffset? timeout = waits.Count == 0 ? null : waits.Min(EndOf);
        bool isServing = IsServingSignal(replay);
        foreach ((StepCall Call, StepRecord Entry) sleep in dueSleeps.DistinctBy(one => one.Call).OrderBy(EndOf))
        {
            // After an earlier delay, the workflow may wait for a signal that has come before this one ends.
            bool mayBeOvertaken = Mailbox.Count > 0 && endingWaits.Count > 0 && endingWaits[0].Time < EndOf(sleep);
            if (isServing || mayBeOvertaken || signal <= EndOf(sleep) || timeout < EndOf(sleep))
            {
                replay.Open.ToExamine.Enqueue(sleep.Call);
            }
            else
            {
                // A signal that this worker has not heard of yet may have come before the delay's end.
                Compare[] guards = waits.Count == 0 ? [] : Mailbox.HasNothingNewBy(EndOf(sleep));
                EndWait(sleep.Call, EndOf(sleep), () =>
                    journal.WriteAsync(journal.Ended(sleep.Call, sleep.Entry, error: null), guards)
                );
            }
        }

        dueSleeps.Clear();
    }

    private static DateTimeOffset EndOf((StepCall Call, StepRecord Entry) wait) =>
        wait.Entry.StartedAt + wait.Call.Delay;

    /// <summary>
    /// Stores when a workflow's delay or wait for a signal ends, and sets its timer. Returns false if that time has
    /// passed. The time is computed again each time that the job runs, so that a new version of the workflow can change
    /// it.
    /// </summary>
    private bool TryWait(Replay replay, StepCall call, StepRecord entry, DateTimeOffset now)
    {
        DateTimeOffset due = entry.StartedAt + call.Delay;
        if (due <= now)
        {
            return false;
        }

        if (OpenEntry(call)?.DueAt != due)
        {
            running.Begin(call, () => journal.WriteAsync(entry with { DueAt = due }));
        }

        replay.Open.SetTimer(call, due);
        return true;
    }
}
