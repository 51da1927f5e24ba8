namespace Loom.Jobs;

/// <summary>
/// The failures that a workflow was given, and what it has done with them. A task keeps its exception until some code
/// awaits it. So a workflow can go on as if a step had succeeded, and this class notices that.
/// </summary>
internal sealed class StepFailures
{
    private readonly List<Given> all = [];

    // The async methods that have failed. One that was awaited before has lost a race, or has passed its exception on.
    private readonly List<(Task Task, bool WasAwaited)> methods = [];

    private readonly List<(Exception Exception, bool WasAwaited)> unobserved = [];

    // The tasks that may wake the workflow in this turn without throwing, as the winner of Task.WhenAny does.
    private readonly List<Task> racers = [];

    /// <summary>A task that has failed in this turn and woken the workflow, which has thrown nothing since. It is null if there is none.</summary>
    public Task? FailedWinner => racers.Find(HasFailed);

    /// <summary>The failure that stands behind an exception, also if the workflow has wrapped it. It is null for any other exception.</summary>
    public static JobFailedException? FailureIn(Exception? exception) =>
        exception is null ? null : exception as JobFailedException ?? FailureIn(exception.InnerException);

    public static bool IsCancel(Exception? exception) =>
        exception is not null && (exception is JobCanceledException || IsCancel(exception.InnerException));

    public StepFailedException Add(StepCall call, StepRecord entry)
    {
        StepFailedException failure = new(call.Name, $"The {entry.Subject} has failed: {entry.Error}")
        {
            Causes = entry.Causes,
        };
        all.Add(new Given(call, entry, failure));
        return failure;
    }

    /// <summary>Call it before a call gets its end.</summary>
    public void BeginTurn(StepCall call)
    {
        racers.Clear();
        racers.Add(call.Task);
        WatchRacesOf(call.Task);
    }

    public void WatchRacesOf(Task task) => TaskWaiters.AddRacers(task, racers);

    public void AddMethod(Task faulted, bool wasAwaited) => methods.Add((faulted, wasAwaited));

    public void NoteThrown() => racers.RemoveAll(HasFailed);

    /// <summary>The entry whose failure has ended the workflow, or null if the workflow has failed for a reason of its own.</summary>
    /// <param name="failure">What it has thrown.</param>
    /// <param name="last">The last end that it has got. If that was a failure, the workflow has answered it with its own.</param>
    public StepRecord? EntryOf(Exception failure, StepOrder last)
    {
        for (Exception? one = failure; one is not null; one = one.InnerException)
        {
            if (all.FindLast(given => given.Failure == one) is { } found)
            {
                return found.Entry;
            }
        }

        return all is [.., var newest] && newest.Entry.Order == last ? newest.Entry : null;
    }

    /// <summary>The last step or child whose failure the workflow had caught when it made a call, or null if there is none.</summary>
    public StepRecord? CaughtBefore(StepRecord call) =>
        all.FindLast(one =>
            one is { WasThrown: true, Call.Kind: not JobStepKind.Signal } && one.Entry.Order.CompareTo(call.After) <= 0
        )?.Entry;

    /// <summary>
    /// The first failure of a step, a child or a helper method that the workflow has never awaited. The loser of a race may
    /// fail, but not by a bug.
    /// </summary>
    public Exception? FirstIgnored() =>
        all.Find(one =>
            one.Call is { Kind: not JobStepKind.Signal, WasAwaited: false } && !TaskWaiters.WasObserved(one.Call.Task)
        )?.Failure
        ?? Unobserved().FirstOrDefault(one => !one.WasAwaited || FailureIn(one.Exception) is null).Exception;

    /// <summary>The first failure of a step behind the cancel that has ended a helper method which nothing awaits.</summary>
    public Exception? FirstOfCleanUp(StepOrder cancel) =>
        Unobserved()
            .Select(one => one.Exception)
            .FirstOrDefault(one => EntryOf(one, default)?.After.CompareTo(cancel) >= 0);

    /// <summary>The failures behind a place that never reached the workflow's code, because <c>Task.WhenAll</c> threw another.</summary>
    public IEnumerable<StepRecord> UnthrownAfter(StepOrder place) =>
        all.Where(one => !one.WasThrown && one.Entry.Order.CompareTo(place) > 0).Select(one => one.Entry);

    private static bool HasFailed(Task task) => task.IsFaulted || task.IsCanceled;

    private List<(Exception Exception, bool WasAwaited)> Unobserved()
    {
        // To read an exception observes it, so each is read once and kept.
        unobserved.AddRange(
            methods
                .Where(one => !TaskWaiters.WasObserved(one.Task))
                .Select(one => (one.Task.Exception!.InnerException!, one.WasAwaited))
        );
        methods.Clear();
        return unobserved;
    }

    private sealed record Given(StepCall Call, StepRecord Entry, StepFailedException Failure)
    {
        /// <summary>Only a throw gives an exception a stack trace.</summary>
        public bool WasThrown => Failure.StackTrace is not null;
    }
}
