using System.Collections.Concurrent;

namespace Loom.Jobs;

/// <summary>
/// Does the work for the open calls of a workflow. It runs steps, enqueues children, and writes the entries of delays
/// and of waits for signals.
/// </summary>
/// <remarks>
/// <para><see cref="Replay"/> only delivers what the journal has, and this class is what fills the journal. Only the
/// loop of <see cref="WorkflowRun"/> calls it. Each piece of work runs in the background and wakes that loop when it
/// has ended, and the loop then calls <see cref="Collect"/>.</para>
/// <para>A worker may get to a job late, when a signal has arrived and several timers have passed. They must still end
/// in the order of their times, so that the right one wins a race. And only one signal is delivered at a time, to a
/// wait that is awaited (rule J11).</para>
/// </remarks>
internal sealed class StepWork(JobContext job, Journal journal, StepRunner runner)
{
    private readonly HeldJob held = job.Held;
    private readonly ConcurrentQueue<(StepCall Call, Exception? Failure)> finished = [];

    // Steps that are due, but must wait because MaxConcurrency steps of this job are running.
    private readonly Queue<StepCall> queuedSteps = [];

    private readonly List<(StepCall Call, StepRecord Entry)> dueSleeps = [];

    /// <summary>The enqueue of the last child with an order key, which the next such child must wait for.</summary>
    private Task lastOrdered = Task.CompletedTask;

    private int active;
    private int runningSteps;

    /// <summary>Whether a step is running, or a write is in flight.</summary>
    public bool IsActive => active > 0;

    /// <summary>
    /// The first exception with which the background work for a workflow's step, wait or child has ended, or null if
    /// there is none. No further work may start after it.
    /// </summary>
    public Exception? Failure { get; private set; }

    public Mailbox Mailbox { get; } = new(job.Held);

    /// <summary>
    /// Tells the replay of the steps, enqueues and writes that have ended in the background. Only after this may the
    /// workflow receive their results, and later ones.
    /// </summary>
    public void Collect(Replay replay)
    {
        while (finished.TryDequeue(out (StepCall Call, Exception? Failure) one))
        {
            active--;
            if (one.Call.Kind == JobStepKind.Step)
            {
                runningSteps--;
            }

            one.Call.IsBusy = false;
            journal.Release(one.Call);
            Failure ??= one.Failure;
            replay.Examine(one.Call);
        }
    }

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
            await Mailbox.RefreshAsync().ConfigureAwait(false);
        }

        while (replay.Open.ToExamine.TryDequeue(out StepCall? call))
        {
            if (call is { HasEnded: false, IsBusy: false })
            {
                Examine(replay, call, now);
            }
        }

        EndSleeps(replay, now);
        while (runningSteps < held.Worker.Options.MaxConcurrency && queuedSteps.TryDequeue(out StepCall? step))
        {
            runningSteps++;
            StepRecord entry = EntryToContinue(replay, step, now);
            Begin(step, () => runner.StepAsync(step, entry));
        }

        if (replay.Open.SignalWaits.Count > 0)
        {
            ServeSignalWaits(replay, now);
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
            bool isWait = call.Kind is JobStepKind.Sleep or JobStepKind.Signal;
            return call.NewEntry(replay.Version, isWait ? StartOfWait(replay, call, now) : now);
        }

        bool isRetried =
            stored.State != JobState.Waiting || (call.Kind == JobStepKind.Step && stored.Round < held.Record.Round);
        return isRetried
            ? call.NewEntry(stored.Version, now) with
            {
                ModRevision = stored.ModRevision,
                Progress = stored.Progress,
            }
            : stored;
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
        bool isTimeLimit = call.Kind == JobStepKind.Signal || replay.Open.Count > 1;
        bool wasHeldUp = held.Waited.Unread is not null || replay.HasDroppedOpenCall;
        return isTimeLimit && wasHeldUp ? now : call.WorkflowTime;
    }

    private void Examine(Replay replay, StepCall call, DateTimeOffset now)
    {
        StepRecord? stored = journal.Entries.Find(call.Key);
        if (call.Kind == JobStepKind.Child)
        {
            // A child that has failed, or was stopped with an ancestor, is enqueued again only after a retry of this
            // job.
            if (stored is null || (stored.State != JobState.Waiting && stored.Round < held.Record.Revival))
            {
                BeginChild(call, EntryToContinue(replay, call, now), stored);
            }
        }
        else if (call.Kind == JobStepKind.Sleep)
        {
            ExamineSleep(replay, call, now);
        }
        else if (call.Kind == JobStepKind.Step && EntryToContinue(replay, call, now).DueAt is { } due && due > now)
        {
            replay.Open.SetTimer(call, due);
        }
        else if (call.Kind == JobStepKind.Step)
        {
            call.IsBusy = true;
            queuedSteps.Enqueue(call);
        }
    }

    private void ExamineSleep(Replay replay, StepCall call, DateTimeOffset now)
    {
        StepRecord entry = EntryToContinue(replay, call, now);
        if (!TryWait(replay, call, entry, now))
        {
            dueSleeps.Add((call, entry));
        }
    }

    /// <summary>
    /// Ends the workflow's delays whose time has passed, the earliest first. A delay waits while a signal or a timeout
    /// that happened before it is not delivered yet, because a late worker must not change the winner of a
    /// <c>Task.WhenAny</c>.
    /// </summary>
    private void EndSleeps(Replay replay, DateTimeOffset now)
    {
        if (dueSleeps.Count == 0)
        {
            return;
        }

        List<(StepCall Call, StepRecord Entry)> waits = WaitsOf(replay, now);
        DateTimeOffset? signal = Mailbox.FindFirst(waits)?.Signal.SentAt;
        DateTimeOffset? timeout = waits.Count == 0 ? null : waits.Min(EndOf);
        bool isServing = IsServingSignal(replay);
        foreach ((StepCall Call, StepRecord Entry) sleep in dueSleeps.DistinctBy(one => one.Call).OrderBy(EndOf))
        {
            if (isServing || signal <= EndOf(sleep) || timeout < EndOf(sleep))
            {
                replay.Open.ToExamine.Enqueue(sleep.Call);
            }
            else
            {
                Begin(sleep.Call, () => journal.WriteAsync(journal.Ended(sleep.Call, sleep.Entry, error: null)));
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
            Begin(call, () => journal.WriteAsync(entry with { DueAt = due }));
        }

        replay.Open.SetTimer(call, due);
        return true;
    }

    private static bool IsServingSignal(Replay replay) =>
        replay.Open.SignalWaits.Exists(static call => call.IsBusy || call.HasEnded);

    private List<(StepCall Call, StepRecord Entry)> WaitsOf(Replay replay, DateTimeOffset now) =>
        [
            .. replay
                .Open.SignalWaits.Where(static call => call.Receiver != Receiver.None)
                .OrderByDescending(static call => call.Receiver)
                .Select(call => (call, EntryToContinue(replay, call, now))),
        ];

    /// <summary>
    /// Ends one of the workflow's waits for a signal, with its signal or its timeout. It ends the next only after the
    /// workflow has received the last, because the workflow may then wait for another kind of signal.
    /// </summary>
    private void ServeSignalWaits(Replay replay, DateTimeOffset now)
    {
        if (IsServingSignal(replay))
        {
            return;
        }

        List<(StepCall Call, StepRecord Entry)> waits = WaitsOf(replay, now);
        if (Mailbox.FindFirst(waits) is var (taker, takerEntry, signal))
        {
            StepRecord ended = journal.Ended(taker, takerEntry with { Result = signal.Value }, error: null);
            if (journal.FirstWriting == ended.Order)
            {
                Begin(taker, () => Mailbox.TakeAsync(journal, ended, signal));
            }
            else
            {
                // An earlier result is being written. It may win a race against this wait, and the signal would then be
                // lost.
                journal.Release(taker);
            }

            return;
        }

        foreach ((StepCall call, StepRecord entry) in waits.OrderBy(EndOf))
        {
            if (!TryWait(replay, call, entry, now))
            {
                StepRecord timedOut = journal.Ended(
                    call,
                    entry with
                    {
                        Causes = nameof(TimeoutException),
                    },
                    $"No signal has come within {call.Delay}. {Mailbox.DescribeUnread()}".TrimEnd()
                );
                Begin(call, () => journal.WriteAsync(timedOut, Mailbox.HasNothingNewBy(EndOf((call, entry)))));
                return;
            }
        }
    }

    /// <summary>
    /// Starts to enqueue a child. If the child has <paramref name="failed"/> before and the job was retried, the child
    /// continues after its finished steps, or starts from the top if it was undone.
    /// </summary>
    private void BeginChild(StepCall call, StepRecord fresh, StepRecord? failed)
    {
        (string queue, NewJob first) = call.Child;
        JobRecord child = first.Record with { StopKeys = held.StopKeysOfChildren };
        Operation[] writes = child.HasPayload ? [held.Keys.DataOf(child).Put(JobWrites.Payload, first.Payload)] : [];
        if (failed is not null)
        {
            JobRecord last = failed.ChildRecord() with { IsUndone = failed.Undo == JobUndoState.Done };
            queue = failed.Queue!;
            child = JobWrites.Revive(last, held.Store.Time.GetUtcNow());
            writes = JobWrites.DropsOfRestart(held.Keys, last, child);
        }

        Task before = child.OrderKey is null ? Task.CompletedTask : lastOrdered;
        Begin(call, StartEnqueue);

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

    private void Begin(StepCall call, Func<Task> work)
    {
        active++;
        call.IsBusy = true;
        _ = FinishAsync(call, work);
    }

    private async Task FinishAsync(StepCall call, Func<Task> work)
    {
        Exception? failure = null;
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (LoomException refusal) when (JobValues.WhyNotStored(refusal) is { } why)
        {
            failure = WorkflowFaults.NotStored($"The value of the {call.Subject}", why);
        }
        // The run's loop finds the exception in Failure, and ends with it.
        catch (Exception exception)
        {
            failure = exception;
        }

        finished.Enqueue((call, failure));
        held.Changed?.Invoke();
    }
}
