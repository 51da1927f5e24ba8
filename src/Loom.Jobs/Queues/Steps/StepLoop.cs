using DotNext.Threading;

namespace Loom.Jobs;

/// <summary>
/// Takes a job with steps forward. It gives the handler what the journal has, and begins what the journal lacks. When
/// the handler only waits, the job leaves its worker (J12).
/// </summary>
internal sealed class StepLoop(HandlerRun run, Task handler)
{
    private readonly HeldJob held = run.Held;
    private readonly StepCalls calls = run.Calls;
    private readonly StepWork work = new(run);
    private readonly IdleWait byStore = new(run.Calls.Changed, run.Held.Store.Time);
    private readonly IdleWait byMachine = new(run.Calls.Changed, TimeProvider.System);
    private List<StepCall> waiting = [];
    private DateTimeOffset? nextDue;
    private DateTimeOffset? quietSince;
    private bool isCancelling;

    private StepEntries Entries => run.Journal.Entries;

    private bool IsHalted => run.IsHalted || handler is { IsCompleted: true, IsCompletedSuccessfully: false };

    public async Task RunAsync()
    {
        run.Follow(handler);

        // Also after a mistake in the handler's first line: how the job is put aside depends on its journal.
        _ = await TryAdvanceAsync().ConfigureAwait(false);
        bool isCutShort;
        while (true)
        {
            AsyncStateTracker.Token seen = calls.Changed.CurrentState;
            if (!IsHalted && await TryAdvanceAsync().ConfigureAwait(false))
            {
                quietSince = null;
                continue;
            }

            if (IsHalted && !isCancelling && (calls.IsActive || held.IsStopped) && !held.HasEnded)
            {
                // A step that is cut short may have done its work, and no undo would know. So it gets time to finish.
                isCancelling = true;
                held.Cancel(calls.IsActive ? held.Worker.Options.DrainTimeout : TimeSpan.Zero);
            }

            // A handler without an open call runs code of its own. The job keeps its place until that has returned.
            if (calls.IsActive || !(handler.IsCompleted || calls.HasOpen))
            {
                await byStore.UntilAsync(seen, IsHalted ? null : nextDue, default).ConfigureAwait(false);
            }
            else if (LingersUntil() is { } until)
            {
                await byMachine.UntilAsync(seen, until, default).ConfigureAwait(false);
            }
            else if (!calls.StopAwaitingCalls() && run.TryClose(seen, (isCutShort = IsHalted) ? null : Suspension()))
            {
                break;
            }
        }

        if (handler is { IsCompleted: true, IsCompletedSuccessfully: false })
        {
            await NoteFailureAsync().ConfigureAwait(false);
        }
        else if (isCutShort && !held.HasEnded)
        {
            run.Halt(null, new OperationCanceledException(held.Token));
        }

        if (
            handler.IsCompletedSuccessfully
            && run is { End: null, Failure: null, Held.Outcome: null or RunEnd.Done }
            && Entries.All.Find(IsPassedOver) is { } entry
        )
        {
            held.Worker.Log.StepPassedOver(held.Id, held.Keys.Queue, entry.Subject);
        }
    }

    private bool IsPassedOver(StepRecord entry) => entry.Kind != JobStepKind.Signal && calls.Find(entry) is null;

    /// <summary>False: nothing can happen now.</summary>
    private async ValueTask<bool> TryAdvanceAsync()
    {
        try
        {
            bool isStale = run.Journal.IsStale;
            if (isStale)
            {
                await run.Journal.ReadAsync().ConfigureAwait(false);
            }

            DateTimeOffset now = held.Store.Time.GetUtcNow();
            if (isStale || nextDue <= now)
            {
                (List<StepCall> again, waiting, nextDue) = (waiting, [], null);
                again.ForEach(call => Examine(call, now));
            }

            while (calls.TakeFresh() is { } call)
            {
                Examine(call, now);
            }

            return !IsHalted && (TryDeliver() || TryGrantEnding());
        }
        catch (Exception exception)
            when (exception is LoomException or OperationCanceledException or ObjectDisposedException)
        {
            run.HaltFor(exception);
            return false;
        }
    }

    /// <summary>A wait that has timed out also wins <c>Task.WhenAny</c>. The handler must not take it for the signal.</summary>
    private bool TryDeliver()
    {
        (int, bool) before = (calls.Count, handler.IsCompletedSuccessfully);
        if (!calls.TryDeliver(out StepRecord? entry))
        {
            return false;
        }

        if (
            entry is { Kind: JobStepKind.Signal, State: JobState.Dead }
            && before != (calls.Count, handler.IsCompletedSuccessfully)
            && !calls.HasThrown(entry)
        )
        {
            run.HaltForMistake(
                $"The wait for the {entry.Subject} has timed out, and the handler has gone on without awaiting it. Await the winner of Task.WhenAny, and catch StepFailedException to go on."
            );
        }

        return true;
    }

    private void Examine(StepCall call, DateTimeOffset now)
    {
        StepRecord? entry = Entries.Find(call.Key);
        if (IsHalted)
        {
            return;
        }

        if (entry is { HasEnded: true })
        {
            calls.NoteEnded(call, entry);
        }
        else if (entry is { State: JobState.Dead } && !entry.IsRetried(held.Record))
        {
            // At once: the branches beside it must not go on with a job that will be undone.
            run.Halt(
                RunEnd.Failed($"The {entry.Subject} has failed (MayFail is not set): {entry.Error}", retryAt: null)
            );
        }
        else if (!work.TryBegin(call, entry, now))
        {
            waiting.Add(call);
            nextDue = entry?.DueAt < (nextDue ?? JobRecord.Never) ? entry!.DueAt : nextDue;
        }
    }

    private bool TryGrantEnding()
    {
        bool isGranted = calls is { Ending: { } ending, IsActive: false } && !(ending.IsCompletion && HasUnfinished());
        if (isGranted)
        {
            calls.GrantEnding();
        }

        return isGranted;
    }

    /// <summary>A job ends only after its steps and its children, also those that its handler does not await.</summary>
    private bool HasUnfinished() =>
        waiting.Exists(call => call.Kind == JobStepKind.Step) || Entries.All.Exists(entry => entry.IsOpenChild);

    /// <summary>Null: the handler has returned, and the job is done.</summary>
    private RunEnd? Suspension()
    {
        if (handler.IsCompleted && !HasUnfinished())
        {
            return null;
        }

        const int Named = 3;
        string first = string.Join(
            ", ",
            waiting
                .OrderBy(call => call.Name, StringComparer.Ordinal)
                .Take(Named)
                .Select(call => Entries.Find(call.Key)!.Subject)
        );
        return RunEnd.Waiting(
            waiting.Count > Named ? $"{first} and {waiting.Count - Named} more"
                : first is "" ? "its children"
                : first,
            nextDue,
            Entries.Revision
        );
    }

    /// <summary>A handler that has completed its job beside an open wait gets time for its last lines.</summary>
    private DateTimeOffset? LingersUntil()
    {
        TimeSpan? linger =
            handler.IsCompleted ? null
            : held.Outcome == RunEnd.Done ? held.Worker.Options.DrainTimeout
            : IsHalted ? null
            : calls.AwaitsCall ? StepCalls.LateCallTimeout
            : run.Stop.IsCancellationRequested ? null
            : held.Record.Linger;
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return (quietSince ??= now) + linger is { } until && until > now ? until : null;
    }

    private async Task NoteFailureAsync()
    {
        try
        {
            await handler.ConfigureAwait(false);
        }
        // The run throws it again.
        catch (Exception exception)
        {
            run.Halt(null, exception);

            // Nothing has finished after these failures, so a retry may take them back. Task.WhenAll throws only one.
            List<StepRecord> last =
            [
                .. Entries.All.OrderByDescending(entry => entry.Order).TakeWhile(entry => entry.State == JobState.Dead),
            ];
            if (exception is StepFailedException failure && last.Exists(entry => entry.Name == failure.StepName))
            {
                await Task.WhenAll(last.Select(entry => run.Journal.WriteAsync(entry with { MayFail = false })))
                    .ConfigureAwait(false);
            }
        }
    }
}
