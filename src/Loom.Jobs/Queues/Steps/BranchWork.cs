using System.Collections.Concurrent;

namespace Loom.Jobs;

/// <summary>
/// Does the work for the calls that <see cref="Branching"/> makes: it stops the children of branches, undoes the calls
/// that a stop has interrupted, and ends a failed clean-up that a caller has skipped.
/// </summary>
/// <remarks>
/// Its progress is in the entries of the stopped calls, so another worker can repeat it from the start. The call's own
/// entry is written last, and lets the workflow continue.
/// </remarks>
internal sealed class BranchWork(JobContext job, Journal journal, StepRunner runner, RunningCalls running)
{
    private readonly HeldJob held = job.Held;

    // For each stop whose children this claim has told, the calls that may not have ended yet.
    private readonly Dictionary<StepCall, Stack<StepCall>> stopping = [];

    // Why the undos of a stop have halted, and up to which revision the journal had been read before.
    private readonly ConcurrentDictionary<StepCall, (UndoHalt Halt, long Revision)> halted = [];

    public void BeginDue(Replay replay, DateTimeOffset now)
    {
        foreach (StepCall call in replay.Open.Bookkeeping.Where(call => call is { IsBusy: false, HasEnded: false }))
        {
            if (call.Kind == JobStepKind.Stop)
            {
                Stop(replay, call, now);
            }
            else if (journal.IsSkipped(journal.Entries.Find(call.Key)))
            {
                running.Begin(call, () => EndAsync(replay, call, "A caller has skipped the clean-up."));
            }
        }
    }

    private void Stop(Replay replay, StepCall stop, DateTimeOffset now)
    {
        if (!stopping.TryGetValue(stop, out Stack<StepCall>? left))
        {
            // A child can be stopped only when its enqueue has ended.
            if (!stop.Targets!.Exists(call => call is { Kind: JobStepKind.Child, IsBusy: true }))
            {
                stopping[stop] = new(stop.Targets);
                List<StepRecord> children = [.. stop.Targets.Select(OpenChildOf).OfType<StepRecord>()];
                running.Begin(stop, () => StopChildrenAsync(children));
            }

            return;
        }

        while (left.TryPeek(out StepCall? call) && !call.IsBusy && OpenChildOf(call) is null)
        {
            left.Pop();
        }

        if (left.Count == 0)
        {
            Undo(replay, stop, now);
        }
    }

    private Task StopChildrenAsync(List<StepRecord> children) =>
        held.RepeatAsync(() => new(held.Worker.Queue.StopChildrenAsync(held.Id, held.Record, children, held.Token)))
            .AsTask();

    private StepRecord? OpenChildOf(StepCall call) =>
        journal.Entries.Find(call.Key) is { IsOpenChild: true } child ? child : null;

    private void Undo(Replay replay, StepCall stop, DateTimeOffset now)
    {
        (UndoHalt? halt, long revision) = halted.GetValueOrDefault(stop);
        if (halt is { HasFailed: true })
        {
            stop.Problem = halt.Text;
        }
        else if (halt?.Due is { } due && due > now)
        {
            replay.Open.SetTimer(stop, due);
        }
        else if (halt is not { Due: null } || revision != journal.Entries.Revision)
        {
            running.Begin(stop, () => UndoAsync(replay, stop));
        }
    }

    private async Task UndoAsync(Replay replay, StepCall stop)
    {
        long revision = journal.Entries.Revision;
        Dictionary<string, StepCall> calls = stop.Targets!.ToDictionary(call => call.Key);
        Undoing undoing = new(job, journal, entry => calls[entry.Key], runner);
        if (await undoing.UndoInterruptedAsync(stop).ConfigureAwait(false) is { } halt)
        {
            halted[stop] = (halt, revision);
        }
        else
        {
            await EndAsync(replay, stop).ConfigureAwait(false);
        }
    }

    private Task EndAsync(Replay replay, StepCall call, string? note = null)
    {
        StepRecord entry = call.NewEntry(replay.Version, call.WorkflowTime) with { Error = note };
        return journal.WriteStepAsync(journal.Ended(call, entry, error: null), null);
    }
}
