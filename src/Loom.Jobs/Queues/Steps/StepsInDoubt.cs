namespace Loom.Jobs;

/// <summary>
/// Deals with the steps that an earlier claim has begun, and whose end it has not recorded (rule J17). It runs after
/// the replay and before any work.
/// </summary>
/// <remarks>
/// Usually such a step just runs again. But if it was the last attempt that the step may have, Loom cannot know whether
/// the card was charged. To run it again could charge twice, and to fail it would undo an order that is paid. So the
/// job is parked until the late result of that attempt arrives, or a person decides.
/// </remarks>
internal sealed class StepsInDoubt(HeldJob held, Journal journal, Replay replay)
{
    /// <summary>Returns the first open step whose last allowed attempt has no recorded end, or null.</summary>
    /// <remarks>
    /// A caller's cancel is a decision to undo the job. After it, a step counts only if it is in a clean-up, or if a
    /// person has already said what became of it.
    /// </remarks>
    public StepCall? Find() =>
        OpenSteps()
            .Where(call => !held.Record.IsCancelledByCaller || call.OutlastsCancel || HasVerdict(call))
            .FirstOrDefault(IsInDoubt);

    /// <summary>Records what a person has decided about a step, if that was done before this claim.</summary>
    /// <returns>The outcome that parks the job, or null if the step is no longer in doubt.</returns>
    public async Task<RunEnd?> ResolveAsync(StepCall step)
    {
        JobRecord asked = held.Waited;
        StepRecord entry = journal.Entries.Find(step.Key)!;
        if (!HasVerdict(step))
        {
            await RecordAsBegunAsync(mayBeGivenUp: true).ConfigureAwait(false);
            return Park(step, "");
        }

        if (asked.Verdict == JobVerdict.Repeat)
        {
            await journal.WriteStepAsync(entry.Withdrawn() with { WasInterrupted = false }, null).ConfigureAwait(false);
            return null;
        }

        if (WhyUnusable(step, asked.Result) is { } why)
        {
            return Park(step, $" It was confirmed, but {why}");
        }

        StepRecord done = journal.Ended(step, entry with { Result = asked.Result }, error: null);
        await journal.WriteStepAsync(done with { Error = "A caller has confirmed it." }, null).ConfigureAwait(false);
        journal.Release(step);
        return null;
    }

    /// <summary>
    /// Records the open steps as begun if the job's last worker has died, and if they may be given up before they run
    /// again. A step without an undo has no entry in its first 250 ms, so it would otherwise be dropped unreported.
    /// </summary>
    public Task RecordAsBegunAsync() =>
        RecordAsBegunAsync(mayBeGivenUp: held.Record.EndsAs is not null || replay.Open.Count > replay.Open.Steps);

    private Task RecordAsBegunAsync(bool mayBeGivenUp)
    {
        if (held.Record.Suspects is null || !mayBeGivenUp)
        {
            return Task.CompletedTask;
        }

        DateTimeOffset now = held.Store.Time.GetUtcNow();
        IEnumerable<StepCall> unrecorded = OpenSteps()
            .Where(call => call.Undo is null && call.CountedAttempts(held.Record) is null)
            .Where(call => journal.Entries.Find(call.Key) is null)
            .Take(held.Worker.Options.MaxConcurrency);
        return journal.WriteAllAsync([.. unrecorded.Select(call => call.NewEntry(replay.Version, now))]);
    }

    private static string? WhyUnusable(StepCall step, ReadOnlyMemory<byte> result)
    {
        if (result.IsEmpty && step.HasResult)
        {
            return "without its result. Confirm it with the value that it would have returned.";
        }

        try
        {
            step.Read(result);
            return null;
        }
        catch (UnreadableJobException unreadable)
        {
            return $"with a result that does not fit. {(unreadable.InnerException ?? unreadable).Message}";
        }
    }

    private bool HasVerdict(StepCall step) => held.Waited.InDoubt == step.Key && held.Waited.Verdict != JobVerdict.None;

    private bool IsInDoubt(StepCall step)
    {
        StepRecord? entry = journal.Entries.Find(step.Key);
        bool hasNoEnd = entry is { IsInFlight: true } or { State: JobState.Cancelled, WasInterrupted: true };
        return hasNoEnd
            && entry!.Undo != JobUndoState.Done
            && (entry.IsLastAttempt || step.CountedAttempts(held.Record) == 1);
    }

    private IEnumerable<StepCall> OpenSteps() =>
        replay.Open.Steps == 0 ? [] : replay.Open.All.Where(call => call.Kind == JobStepKind.Step);

    private static RunEnd Park(StepCall step, string more) =>
        RunEnd.InDoubt(step.Key, $"The last allowed attempt of the {step.Subject} was interrupted.{more}");
}
