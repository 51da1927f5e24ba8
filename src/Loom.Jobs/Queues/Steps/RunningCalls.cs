namespace Loom.Jobs;

/// <summary>The calls of a workflow for which a step is running or a write is in flight.</summary>
/// <remarks>
/// Only the loop of <see cref="WorkflowRun"/> uses this object. Each piece of work runs in the background and wakes
/// that loop when it has ended, and the loop then calls <see cref="Collect"/>.
/// </remarks>
internal sealed class RunningCalls(HeldJob held, Journal journal)
{
    private readonly Lock gate = new();
    private readonly Queue<(StepCall Call, Exception? Failure)> finished = [];
    private readonly HashSet<StepCall> calls = [];

    public bool IsActive => calls.Count > 0;

    /// <summary>How many steps are running.</summary>
    public int Steps { get; private set; }

    /// <summary>
    /// The first exception with which any of the work has ended, or null if there is none. No further work may start
    /// after it.
    /// </summary>
    public Exception? Failure { get; private set; }

    /// <summary>
    /// Whether work for a clean-up or for the stop of a branch is running, which a cancel must not interrupt.
    /// </summary>
    public bool OutlastsCancel => calls.Any(call => call.OutlastsCancel);

    public void Begin(StepCall call, Func<Task> work)
    {
        calls.Add(call);
        call.IsBusy = true;
        _ = FinishAsync(call, work);
    }

    public void BeginStep(StepCall step, StepRecord entry, StepRunner runner)
    {
        Steps++;
        step.Interruption = CancellationTokenSource.CreateLinkedTokenSource(runner.TokenFor(step));
        Begin(step, () => runner.StepAsync(step, entry, step.Interruption.Token));
    }

    /// <summary>
    /// Cancels the token of a step if it is running. An interrupted step has no result and an unknown outcome. So one whose
    /// undo needs the result, or that may run at most once, gets the drain timeout to finish.
    /// </summary>
    public void Interrupt(StepCall step)
    {
        if (step.Interruption is not { } source || step.IsInterrupted)
        {
            return;
        }

        step.IsInterrupted = true;
        if (step.UndoNeedsResult || step.CountedAttempts(held.Record) == 1)
        {
            source.CancelAfter(held.Worker.Options.DrainTimeout);
        }
        else
        {
            _ = source.CancelAsync();
        }
    }

    /// <summary>Interrupts all running steps but those of clean-ups.</summary>
    public void InterruptAll()
    {
        foreach (StepCall call in calls.Where(call => !call.OutlastsCancel))
        {
            Interrupt(call);
        }
    }

    /// <summary>
    /// Tells the replay of the work that has ended. Only after this may the workflow receive its results, and later
    /// ones. <paramref name="replay"/> is null if the workflow does not continue under this claim.
    /// </summary>
    public void Collect(Replay? replay)
    {
        while (TakeFinished() is var (call, failure))
        {
            if (call.Interruption is { } source)
            {
                Steps--;
                call.IsInterrupted = false;
                source.Dispose();
                call.Interruption = null;
            }

            calls.Remove(call);
            call.IsBusy = false;
            journal.Release(call);
            Failure ??= failure;
            replay?.Examine(call);
        }
    }

    private (StepCall Call, Exception? Failure)? TakeFinished()
    {
        lock (gate)
        {
            return finished.Count > 0 ? finished.Dequeue() : null;
        }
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

        lock (gate)
        {
            finished.Enqueue((call, failure));
        }

        held.Changed?.Invoke();
    }
}
