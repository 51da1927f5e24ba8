namespace Loom.Jobs;

/// <summary>Tracks the failures that were delivered to a workflow, and whether the workflow has seen them.</summary>
/// <remarks>
/// <para>A failed task keeps its exception until some code awaits it, and <c>Task.WhenAny</c> returns a failed task
/// without throwing. So a workflow can continue as if a step had succeeded, and for example ship an order that was
/// never approved. This class notices that (rule J12).</para>
/// <para>A <i>turn</i> is the delivery of one result, together with all code of the workflow that runs because of
/// it.</para>
/// </remarks>
internal sealed class StepFailures
{
    private readonly List<DeliveredFailure> all = [];

    // The async methods of the workflow that have failed. One that was awaited before has either lost a race, or passed
    // its exception on.
    private readonly List<(Task Task, bool WasAwaited)> methods = [];

    private readonly List<(Exception Exception, bool WasAwaited)> unobserved = [];

    // The tasks whose end may resume the workflow in this turn without an exception, as the winner of Task.WhenAny
    // does.
    private readonly List<Task> racers = [];

    /// <summary>
    /// A failed task that has resumed the workflow during the delivery of the current result, while the workflow has
    /// thrown nothing since, as happens to the winner of <c>Task.WhenAny</c>. It is null if there is none.
    /// </summary>
    public Task? FailedWinner => racers.Find(HasFailed);

    /// <summary>
    /// Returns the <see cref="JobFailedException"/> that an exception is, or that the workflow has wrapped in it. It
    /// returns null if there is none.
    /// </summary>
    public static JobFailedException? FailureIn(Exception? exception) =>
        exception is null ? null : exception as JobFailedException ?? FailureIn(exception.InnerException);

    public static bool IsCancel(Exception? exception) =>
        exception is not null && (exception is JobCanceledException || IsCancel(exception.InnerException));

    /// <summary>Creates the exception that a failed call throws into the workflow, and remembers it.</summary>
    public StepFailedException Add(StepCall call, StepRecord entry)
    {
        StepFailedException failure = new(call.Name, $"The {entry.Subject} has failed: {entry.Error}")
        {
            Causes = entry.Causes,
        };
        all.Add(new DeliveredFailure(call, entry, failure));
        return failure;
    }

    /// <summary>
    /// Starts to track which tasks the result of <paramref name="call"/> completes, to notice a failure that resumes
    /// the workflow without an exception. Call it just before that call's task is completed.
    /// </summary>
    public void BeginTurn(StepCall call)
    {
        racers.Clear();
        racers.Add(call.Task);
        WatchRacesOf(call.Task);
    }

    public void WatchRacesOf(Task task) => TaskWaiters.AddRacers(task, racers);

    public void AddMethod(Task faulted, bool wasAwaited) => methods.Add((faulted, wasAwaited));

    /// <summary>
    /// Notes that the workflow's code has thrown an exception, which we take as a sign that it has awaited its failed
    /// tasks.
    /// </summary>
    public void NoteThrown() => racers.RemoveAll(HasFailed);

    /// <summary>
    /// Returns the journal entry of the step, wait or child whose failure has ended the workflow, or null if the
    /// workflow has failed for a reason of its own.
    /// </summary>
    /// <param name="failure">The exception that the workflow has thrown.</param>
    /// <param name="last">
    /// The position of the last delivery. If that was a failure, an exception of the workflow's own counts as its
    /// reaction to that failure.
    /// </param>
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

    /// <summary>
    /// Returns the last step or child whose failure the workflow had caught when it made a call, or null if there is
    /// none.
    /// </summary>
    public StepRecord? CaughtBefore(StepRecord call) =>
        all.FindLast(one =>
            one is { WasThrown: true, Call.Kind: not JobStepKind.Signal } && one.Entry.Order.CompareTo(call.After) <= 0
        )?.Entry;

    /// <summary>
    /// Returns the first failure of a step, a child or a helper method that the workflow has never awaited, or null if
    /// there is none. The failure of a loser of a race does not count, unless it is a bug.
    /// </summary>
    public Exception? FirstIgnored() =>
        all.Find(one =>
            one.Call is { Kind: not JobStepKind.Signal, WasAwaited: false } && !TaskWaiters.WasObserved(one.Call.Task)
        )?.Failure
        ?? Unobserved().FirstOrDefault(one => !one.WasAwaited || FailureIn(one.Exception) is null).Exception;

    /// <summary>
    /// Returns the first failure of a clean-up step, which the workflow has called after it received the cancel, that
    /// has ended a helper method which no code awaits. It returns null if there is none.
    /// </summary>
    public Exception? FirstOfCleanUp(StepOrder cancel) =>
        Unobserved()
            .Select(one => one.Exception)
            .FirstOrDefault(one => EntryOf(one, default)?.After.CompareTo(cancel) >= 0);

    /// <summary>
    /// Returns the journal entries of the failures that the workflow has received after the position
    /// <paramref name="place"/>, but that were never thrown in its code because <c>Task.WhenAll</c> threw another one.
    /// </summary>
    public IEnumerable<StepRecord> UnthrownAfter(StepOrder place) =>
        all.Where(one => !one.WasThrown && one.Entry.Order.CompareTo(place) > 0).Select(one => one.Entry);

    private static bool HasFailed(Task task) => task.IsFaulted || task.IsCanceled;

    private List<(Exception Exception, bool WasAwaited)> Unobserved()
    {
        // Reading a task's exception marks it as observed. So we read each only once, and keep it.
        unobserved.AddRange(
            methods
                .Where(one => !TaskWaiters.WasObserved(one.Task))
                .Select(one => (one.Task.Exception!.InnerException!, one.WasAwaited))
        );
        methods.Clear();
        return unobserved;
    }

    private sealed record DeliveredFailure(StepCall Call, StepRecord Entry, StepFailedException Failure)
    {
        /// <summary>
        /// Whether this failure of a step, a wait or a child was thrown in the workflow's code. Only a throw gives an
        /// exception a stack trace.
        /// </summary>
        public bool WasThrown => Failure.StackTrace is not null;
    }
}
