namespace Loom.Jobs;

// How signals and timeouts end the waits of a workflow, and when its handlers get signals (rule J11).
internal sealed partial class StepWork
{
    // The delays whose time has come. Those that have ended are removed in the next round.
    private readonly HashSet<StepCall> endingSleeps = [];

    /// <summary>
    /// Returns whether an open wait may be able to take a signal that was stored before a revision. A child writes its
    /// own end, which would otherwise overtake each signal that a late worker has not recorded yet.
    /// </summary>
    public bool MayHaveSignalBefore(Replay replay, long revision) =>
        replay.Open.SignalWaits.Count > 0
        && !replay.Open.SignalWaits.Exists(static call => call.HasEnded || call.Writing is not null)
        && (
            !Mailbox.HasRead(revision)
            || Mailbox.FindFirst(ReceiversOf(replay, held.Store.Time.GetUtcNow()))?.Signal.Revision < revision
        );

    private static bool IsServingSignal(Replay replay) =>
        replay.Open.SignalWaits.Exists(static call => call.IsBusy || call.HasEnded);

    private List<(StepCall Call, StepRecord Entry)> WaitsOf(Replay replay, DateTimeOffset now) =>
        [
            .. replay
                .Open.SignalWaits.Where(call =>
                    !replay.IsFinished || call is { OutlastsCancel: true, IsHandler: false }
                )
                .Select(call => (call, EntryToContinue(replay, call, now))),
        ];

    /// <summary>Returns the open waits and handlers that may take a signal now.</summary>
    /// <remarks>
    /// A signal that a handler has taken is used up. If the workflow were in its last step, it would return without a
    /// look at that signal. So a handler takes signals only where the workflow can act on them: while it waits for a
    /// condition, or does nothing but wait. A delay or a wait beside a step may be only the time limit of that step, so
    /// handlers get their signals just before it ends. A replay need not decide this again, because it follows the
    /// journal.
    /// </remarks>
    private List<(StepCall Call, StepRecord Entry)> ReceiversOf(Replay replay, DateTimeOffset now)
    {
        List<(StepCall Call, StepRecord Entry)> all = WaitsOf(replay, now);
        if (replay.Open.OnlyWaits || replay.Open.Conditions.Count > 0 || !all.Exists(static one => one.Call.IsHandler))
        {
            return all;
        }

        List<(StepCall Call, StepRecord Entry)> waits = all.FindAll(static one => !one.Call.IsHandler);
        bool isWaitEnding =
            endingSleeps.Any(static sleep => sleep is { HasEnded: false, Writing: null })
            || waits.Exists(wait => EndOf(wait) <= now)
            || Mailbox.FindFirst(waits) is not null;
        return isWaitEnding ? all : waits;
    }

    /// <summary>
    /// Ends one of the workflow's waits for a signal, with its signal or its timeout. It ends the next only after the
    /// workflow has received the last, because the workflow may then wait for another kind of signal.
    /// </summary>
    private void ServeSignalWaits(Replay replay, DateTimeOffset now)
    {
        // A delay that is ending may hold back a second one, which a timeout must not overtake.
        if (IsServingSignal(replay) || (Mailbox.Count > 0 && endingWaits.Count > 0))
        {
            return;
        }

        List<(StepCall Call, StepRecord Entry)> waits = WaitsOf(replay, now);
        if (
            Mailbox.FindFirst(ReceiversOf(replay, now)) is var (taker, takerEntry, signal)
            && !waits.Exists(wait => EndOf(wait) < signal.SentAt && EndOf(wait) <= now)
        )
        {
            StepRecord ended = journal.Ended(taker, takerEntry with { Result = signal.Value }, error: null);
            if (journal.FirstWriting == ended.Order)
            {
                // The workflow's time is that of the signal, so a late worker does not move the timeouts that follow.
                EndWait(taker, signal.SentAt, () =>
                    Mailbox.TakeAsync(journal, taker, ended with { EndedAt = signal.SentAt }, signal)
                );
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
                DateTimeOffset end = EndOf((call, entry));
                EndWait(call, end, () => journal.WriteAsync(timedOut, Mailbox.HasNothingNewBy(end)));
                return;
            }
        }
    }
}
