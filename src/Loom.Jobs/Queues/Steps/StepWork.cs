using System.Collections.Concurrent;

namespace Loom.Jobs;

/// <summary>
/// Begins what the open calls of a workflow need: it runs steps, enqueues children, and writes the entries of waits. Only
/// the run's loop calls it. The work itself goes on beside that loop, and wakes it when it has ended.
/// </summary>
internal sealed class StepWork(JobContext job, Journal journal, StepRunner runner)
{
    private readonly HeldJob held = job.Held;
    private readonly ConcurrentQueue<(StepCall Call, Exception? Failure)> finished = [];

    // Steps that are due, while as many run as the worker runs jobs.
    private readonly Queue<StepCall> queuedSteps = [];

    private readonly List<(StepCall Call, StepRecord Entry)> overSleeps = [];

    private Task lastOrdered = Task.CompletedTask;
    private int active;
    private int runningSteps;

    /// <summary>Whether a step runs, or a write is under way.</summary>
    public bool IsActive => active > 0;

    /// <summary>The first exception of any work. No further work may begin then.</summary>
    public Exception? Failure { get; private set; }

    public Mailbox Mailbox { get; } = new(job.Held);

    /// <summary>Takes note of the work that has ended. Only then may the ends behind it be delivered.</summary>
    public void Collect(Replay replay)
    {
        while (finished.TryDequeue(out (StepCall Call, Exception? Failure) one))
        {
            active--;
            runningSteps -= one.Call.Kind == JobStepKind.Step ? 1 : 0;
            one.Call.IsBusy = false;
            journal.Release(one.Call);
            Failure ??= one.Failure;
            replay.Examine(one.Call);
        }
    }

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

    /// <summary>The stored entry of a call that is still open. It is null if there is none, or if a retry has taken it back.</summary>
    private StepRecord? OpenEntry(StepCall call) =>
        journal.Entries.Find(call.Key) is { State: JobState.Waiting } entry ? entry : null;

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
    /// A wait counts from the time that the workflow sees, so that it can compute the time until a date. But a time limit must
    /// not have passed because the job was parked, or because an older version has kept it waiting for something else.
    /// </summary>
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
            // A child that the stop of an ancestor has ended goes on only after a retry.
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
            overSleeps.Add((call, entry));
        }
    }

    /// <summary>A worker may come late, when several things have happened. They must end in the order of their times.</summary>
    private void EndSleeps(Replay replay, DateTimeOffset now)
    {
        if (overSleeps.Count == 0)
        {
            return;
        }

        List<(StepCall Call, StepRecord Entry)> waits = WaitsOf(replay, now);
        DateTimeOffset? signal = Mailbox.FindFirst(waits)?.Signal.SentAt;
        DateTimeOffset? timeout = waits.Count == 0 ? null : waits.Min(EndOf);
        bool isServing = IsServingSignal(replay);
        foreach ((StepCall Call, StepRecord Entry) sleep in overSleeps.DistinctBy(one => one.Call).OrderBy(EndOf))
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

        overSleeps.Clear();
    }

    private static DateTimeOffset EndOf((StepCall Call, StepRecord Entry) wait) =>
        wait.Entry.StartedAt + wait.Call.Delay;

    /// <summary>Returns false if the time of a wait is over. It is computed anew in each run, so a new version can change it.</summary>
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

    /// <summary>One signal or timeout at a time, and only when the workflow has got the last. It may then wait for another kind.</summary>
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
                // An earlier end is being written. It may win a race against this wait, and the signal would then be lost.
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
                Begin(call, () => journal.WriteAsync(timedOut, [Mailbox.HasNothingNew]));
                return;
            }
        }
    }

    /// <summary>After a retry, a child that has failed goes on with its steps, or begins anew if it was undone.</summary>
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
        Begin(call, () => child.OrderKey is null ? EnqueueAsync() : lastOrdered = EnqueueAsync());

        // Entries that are under way together may pass each other. After a failed one, none of an order may follow.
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
        // The run ends with it.
        catch (Exception exception)
        {
            failure = exception;
        }

        finished.Enqueue((call, failure));
        held.Changed?.Invoke();
    }
}
