using DotNext.Threading;

namespace Loom.Store.Jobs;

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
            else if (run.TryClose(seen, (isCutShort = IsHalted) ? null : Suspension()))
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
    }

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

            return !IsHalted && (calls.TryDeliver() || TryGrantEnding());
        }
        catch (Exception exception)
            when (exception is LoomException or OperationCanceledException or ObjectDisposedException)
        {
            run.HaltFor(exception);
            return false;
        }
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

        string first = waiting is [var call, ..] ? Entries.Find(call.Key)!.Subject : "its children";
        return RunEnd.Waiting(
            waiting.Count > 1 ? $"{first} and {waiting.Count - 1} more" : first,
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
            : IsHalted || run.Stop.IsCancellationRequested ? null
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
#pragma warning disable CA1031 // The run throws it again.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            run.Halt(null, exception);

            // Nothing has finished after these failures, so a retry may take them back. Task.WhenAll throws only one.
            List<StepRecord> last =
            [
                .. Entries.All.OrderByDescending(entry => entry.Order).TakeWhile(entry => entry.State == JobState.Dead),
            ];
            if (exception is StepFailedException failure && last.Exists(entry => entry.Name == failure.Step))
            {
                await Task.WhenAll(last.Select(entry => run.Journal.WriteAsync(entry with { MayFail = false })))
                    .ConfigureAwait(false);
            }
        }
    }
}
