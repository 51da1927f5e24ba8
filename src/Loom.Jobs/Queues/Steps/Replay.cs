using System.Diagnostics;

namespace Loom.Jobs;

/// <summary>
/// One execution of a workflow's method from its first line, which is fed with the results in the job's journal.
/// </summary>
/// <remarks>
/// <para>.NET cannot save a running method. To continue a job after a wait or a crash, we run its method again, and
/// must bring it to exactly the point at which the earlier run was. That includes the winner of each
/// <c>Task.WhenAny</c>.</para>
/// <para>The method's only inputs are the tasks that its calls on <c>job</c> return. So each call becomes a
/// <see cref="StepCall"/> whose task stays incomplete, and this class completes those tasks from the journal. We say
/// that it <i>delivers</i> a result, a failure or the cancel. The first run works in the same way: a result is written
/// first, and then delivered. The invariants are (rule J12):</para>
/// <list type="bullet">
/// <item>Results are delivered one at a time, in the <see cref="StepOrder"/> of their entries. After each, the workflow
/// runs until it can do nothing more. So each replay makes the same calls.</item>
/// <item>No result is delivered while an earlier one is still being written.</item>
/// <item>Only this class completes the tasks of calls. If the job leaves its worker, they never complete, so no
/// <c>catch</c> or <c>finally</c> of the workflow runs.</item>
/// <item>After a <see cref="Fault"/>, such as an await of something that is not a call, nothing more is delivered. The
/// job is then parked, and nothing is undone.</item>
/// </list>
/// <para>This class reads and writes nothing. <see cref="WorkflowRun"/> does the work for the calls that have no result
/// yet. Only that run's loop uses this object, and the workflow's code does while the loop waits in
/// <see cref="AdvanceAsync"/>.</para>
/// </remarks>
internal sealed class Replay
{
    /// <summary>
    /// The maximum number of calls of one job. It is limited because each worker that has not run the job yet must read
    /// its whole journal.
    /// </summary>
    public const int MaxCalls = 50_000;

    /// <summary>
    /// The maximum size of the results in one journal. They are all in the worker's memory, and one job must not fill
    /// the store.
    /// </summary>
    public const int MaxMebibytes = 256;

    /// <summary>
    /// How often we check whether the workflow blocks its thread. It does if one delivery has taken more than half of
    /// this time. The code between two calls takes microseconds, so this leaves room for an overloaded machine.
    /// </summary>
    private static readonly TimeSpan BlockedAfter = TimeSpan.FromSeconds(10);

    private readonly Func<WorkflowContext, Task> workflow;
    private readonly WorkflowScheduler scheduler;
    private readonly Dictionary<string, StepCall> byName = [];
    private readonly HashSet<string> dropped = [];

    // The keys of the recorded calls that this replay has not made yet.
    private readonly HashSet<string> unasked = [];

    // The entries that wait to be delivered. Children that end in the same revision have the same position, so their
    // names decide.
    private readonly PriorityQueue<StepRecord, StepRecord> ended = new(
        Comparer<StepRecord>.Create(
            static (one, other) =>
                one.Order == other.Order
                    ? string.CompareOrdinal(one.Name, other.Name)
                    : one.Order.CompareTo(other.Order)
        )
    );

    private int changesSeen;
    private int callsPastCancel;
    private string cancelReason = "";

    // The Stopwatch timestamp at which the workflow was started or got its last result. It is 0 until the thread pool
    // has started that work, so that a busy pool does not look like a blocked workflow.
    private long turnBegan;
    private Task? running;
    private volatile StepCall? lastCall;
    private volatile Exception? fault;

    public Replay(Func<WorkflowContext, Task> workflow, int version, JobContext job, StepEntries entries)
    {
        this.workflow = workflow;
        Version = version;
        Job = job;
        Entries = entries;
        Context = new WorkflowContext(this);
        scheduler = new WorkflowScheduler(Failures, Stop);
    }

    public int Version { get; }

    /// <summary>
    /// The job under its current claim. A replay from <see cref="ReplayCache"/> continues under a later claim, so this
    /// can change.
    /// </summary>
    public JobContext Job { get; set; }

    public StepEntries Entries { get; }

    public WorkflowContext Context { get; }

    public OpenCalls Open { get; } = new();

    public StepFailures Failures { get; } = new();

    /// <summary>
    /// The journal keys of the recorded failures, and of the cancel, that a retry of the job has withdrawn. The
    /// workflow does not receive them, so the failed steps, waits and children run again.
    /// </summary>
    public HashSet<string> TakenBack { get; init; } = [];

    /// <summary>
    /// The position, in the order of the job's recorded results, of the last result or failure that the workflow has
    /// received.
    /// </summary>
    public StepOrder Delivered { get; private set; }

    /// <summary>
    /// The value of <c>job.UtcNow</c>: the latest time at which a delivered call has ended, or else the start of the
    /// first run.
    /// </summary>
    public DateTimeOffset Now { get; private set; }

    /// <summary>
    /// The position, in the order of the job's recorded results, at which the workflow has received the cancel of its
    /// job, or null if it has not.
    /// </summary>
    public StepOrder? CancelledAt { get; private set; }

    /// <summary>
    /// Why this replay cannot continue, or null if it can. The reason is a bug in the workflow, or a result that this
    /// version cannot read.
    /// </summary>
    public Exception? Fault => fault;

    /// <summary>The exception with which the workflow's method has ended, or null if it has thrown none.</summary>
    public Exception? Thrown { get; private set; }

    /// <summary>Whether the workflow's method has returned or thrown, or has asked to continue as new.</summary>
    public bool IsFinished => running is { IsCompleted: true } || Thrown is not null || Context.Successor is not null;

    /// <summary>
    /// Whether the job's journal has an unfinished step, wait or child at this point of the replay that this version of
    /// the workflow has dropped with <c>DropStep</c>.
    /// </summary>
    public bool HasDroppedOpenCall =>
        unasked.Any(key => Entries.Find(key) is { HasEnded: false } entry && IsDroppedHere(entry));

    /// <summary>
    /// The exception that a new step, wait or child must throw in place of running, or null if it may run. It is set if
    /// the job is cancelled and the calling branch of the workflow has not received the cancel, for example because it
    /// was waiting for a semaphore.
    /// </summary>
    public JobCanceledException? UnseenCancel =>
        CancelledAt is not null && !scheduler.HasCallerSeenCancel ? new JobCanceledException(cancelReason) : null;

    /// <summary>
    /// Whether the workflow's code is running a second time, because the journal has a step, a wait or a child that it
    /// called at this point or later.
    /// </summary>
    public bool IsReplaying => Entries.LastAfter?.CompareTo(Delivered) >= 0;

    /// <summary>
    /// Starts the workflow if it has not started, and delivers all results that are ready. Returns when the workflow
    /// can do nothing more, or blocks its thread.
    /// </summary>
    /// <param name="limit">
    /// The position of the first result that is still being written, or null if there is none. Only results before it
    /// are delivered.
    /// </param>
    public async ValueTask AdvanceAsync(StepOrder? limit)
    {
        if (fault is not null)
        {
            return;
        }

        Entries.ChangesSince(ref changesSeen).ForEach(NoteChange);
        if (running is not null && !CanDeliver(limit))
        {
            return;
        }

        // The workflow runs on another thread, so that we notice if it blocks.
        turnBegan = 0;
        Task advancing = Task.Run(() => Advance(limit));
        while (!advancing.IsCompleted)
        {
            await advancing.WaitAsync(BlockedAfter).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            long began = Volatile.Read(ref turnBegan);
            if (!advancing.IsCompleted && began != 0 && Stopwatch.GetElapsedTime(began) > BlockedAfter / 2)
            {
                Unblock();
                return;
            }
        }
    }

    /// <summary>
    /// Returns the first step, wait or child in the job's journal that the replayed workflow has neither called nor
    /// dropped, or null if the workflow follows its journal.
    /// </summary>
    public StepRecord? FirstMissed() =>
        unasked
            .Select(key => Entries.Find(key)!)
            .Where(entry => !dropped.Contains(entry.Name))
            .MinBy(entry => (entry.After, entry.Key));

    public StepCall? Find(StepRecord entry) =>
        byName.GetValueOrDefault(entry.Name) is { } call && call.Kind == entry.Kind ? call : null;

    /// <summary>
    /// Returns whether a journal entry has a result or a failure to deliver to the workflow. A failure that a retry of
    /// the job has withdrawn does not count.
    /// </summary>
    public bool IsEnd(StepRecord entry) =>
        entry.HasEnded && !(TakenBack.Contains(entry.Key) && entry.Round < Job.Held.Record.Revival);

    /// <summary>
    /// Returns whether the workflow may make a call now. If the caller is not the workflow's code on its scheduler, it
    /// stops the replay. If the caller is inside a step, it throws.
    /// </summary>
    public bool AcceptsCall()
    {
        StepAttempt.RequireOutside(Job);
        if (!scheduler.IsCurrent)
        {
            Stop(WorkflowFaults.ForeignAwait());
        }

        return fault is null;
    }

    /// <summary>
    /// Registers a call that the workflow has made. If the replay has stopped or refuses the call, the call's task
    /// never completes.
    /// </summary>
    public void Add(StepCall call)
    {
        if (!AcceptsCall())
        {
            return;
        }

        if (UnseenCancel is { } cancel)
        {
            EndPastCancel(call, cancel);
            return;
        }

        if (WhyRefused(call) is { } mistake)
        {
            Stop(mistake);
            return;
        }

        byName.Add(call.Name, call);
        call.Number = byName.Count;
        call.After = Delivered;
        call.WorkflowTime = Now;
        lastCall = call;
        Open.Add(call);
        unasked.Remove(call.Key);
        Examine(call);
    }

    /// <summary>
    /// Notes that this version no longer makes the call with this name, so that its entry in the journal is not an
    /// error.
    /// </summary>
    public void Drop(string name) => dropped.Add(name);

    /// <summary>
    /// Returns the version of the workflow that first took this job past the current point of its code. That is the
    /// running version, unless the journal has later steps, waits or children.
    /// </summary>
    public int VersionHere() => IsReplaying ? Entries.VersionAfter(Delivered) : Version;

    /// <summary>
    /// Queues the result of a step, a wait or a child for delivery to the workflow, if the journal has one. Otherwise
    /// it queues the call for <see cref="StepWork"/>, because it may need work.
    /// </summary>
    public void Examine(StepCall call)
    {
        if (call.HasEnded)
        {
            return;
        }

        if (Entries.Find(call.Key) is { } entry && IsEnd(entry))
        {
            call.HasEnded = true;
            ended.Enqueue(entry, entry);
        }
        else
        {
            Open.ToExamine.Enqueue(call);
        }
    }

    /// <summary>
    /// Stops the replay, so that nothing more is delivered. If it is already stopped, the first reason stays.
    /// </summary>
    public void Stop(Exception reason)
    {
        Interlocked.CompareExchange(ref fault, reason, null);
        Job.Held.Changed?.Invoke();
    }

    private bool IsDroppedHere(StepRecord entry) => dropped.Contains(entry.Name) && entry.After == Delivered;

    private WorkflowFaultException? WhyRefused(StepCall call)
    {
        if (byName.ContainsKey(call.Name))
        {
            return WorkflowFaults.NameUsedTwice(call.Name);
        }

        // A job that is cancelled may exceed the size limit, so that it can still clean up.
        bool isTooLarge =
            Entries.Bytes > (long)MaxMebibytes << 20 && CancelledAt is null && Entries.Find(call.Key) is null;
        return byName.Count == MaxCalls || isTooLarge ? WorkflowFaults.TooManyCalls(MaxCalls, MaxMebibytes) : null;
    }

    /// <summary>
    /// Fails a step, a wait or a child that the workflow calls after its job was cancelled, without running or
    /// recording it.
    /// </summary>
    private void EndPastCancel(StepCall call, JobCanceledException cancel)
    {
        // A loop that awaits none of its calls directly never receives the cancel. So we end the workflow after too
        // many such calls.
        if (++callsPastCancel <= MaxCalls)
        {
            call.End(null, cancel);
        }
        else
        {
            Thrown = cancel;
        }
    }

    private bool CanDeliver(StepOrder? limit) =>
        fault is null
        && ended.TryPeek(out StepRecord? first, out _)
        && (limit is not { } writing || first.Order.CompareTo(writing) < 0);

    private void NoteChange(string key)
    {
        StepRecord entry = Entries.Find(key)!;
        if (entry.Kind == JobStepKind.Cancel)
        {
            if (IsEnd(entry))
            {
                ended.Enqueue(entry, entry);
            }
        }
        else if (Find(entry) is { } call)
        {
            Examine(call);
        }
        else
        {
            unasked.Add(key);
        }
    }

    private void Advance(StepOrder? limit)
    {
        try
        {
            if (running is null)
            {
                Volatile.Write(ref turnBegan, Stopwatch.GetTimestamp());
                Now = Entries.StartedAt ?? Job.Held.Store.Time.GetUtcNow();
                scheduler.Start(() => running = RunAsync());
                NoteAwaitedSignals();
            }

            while (CanDeliver(limit))
            {
                Volatile.Write(ref turnBegan, Stopwatch.GetTimestamp());
                Deliver(ended.Dequeue());
                NoteAwaitedSignals();
            }

            // If the workflow has not ended and awaits none of its open calls, it must be awaiting something else.
            if (!IsFinished && !Open.All.Any(static call => TaskWaiters.IsAwaited(call.Task)))
            {
                Stop(WorkflowFaults.ForeignAwait());
            }
        }
        // A result cannot be read, or an async void method of the workflow has thrown.
        catch (Exception exception)
        {
            Stop(JobValues.IsForOtherVersion(exception) ? exception : WorkflowFaults.Threw(exception));
        }
    }

    private async Task RunAsync()
    {
        try
        {
            // This method must continue in the workflow's scheduler, and not on the thread pool.
            await workflow(Context).ConfigureAwait(true);
        }
        // WorkflowRun decides what the exception means for the job.
        catch (Exception exception)
        {
            Thrown = exception;
        }
    }

    /// <summary>
    /// Stops a replay whose workflow blocks its thread, and fails the task of the last step, wait or child that it has
    /// called. A workflow that blocks on that task would otherwise hold a thread of the pool for ever.
    /// </summary>
    private void Unblock()
    {
        WorkflowFaultException blocked = WorkflowFaults.Blocked(BlockedAfter / 2);
        StepCall? last = lastCall;
        Stop(blocked);
        _ = Task.Run(() => last?.End(null, blocked));
    }

    /// <summary>
    /// Notes for each of the workflow's waits for a signal whether any code still awaits it. A wait that has lost a
    /// <c>Task.WhenAny</c> must not take a signal (rule J11).
    /// </summary>
    private void NoteAwaitedSignals()
    {
        foreach (StepCall call in Open.SignalWaits)
        {
            call.Receiver = IsFinished ? Receiver.None : TaskWaiters.ReceiverOf(call.Task, running!);
        }
    }

    /// <summary>
    /// Completes the task of a step, a wait or a child with the result in its journal entry, and runs the workflow
    /// until it can do nothing more.
    /// </summary>
    private void Deliver(StepRecord entry)
    {
        if (Delivered.CompareTo(entry.Order) < 0)
        {
            Delivered = entry.Order;
        }

        if (entry.EndedAt is { } endedAt && endedAt > Now)
        {
            Now = endedAt;
        }

        if (entry.Kind == JobStepKind.Cancel)
        {
            DeliverCancel(entry);
            return;
        }

        StepCall call = Find(entry)!;
        object? value = entry.State == JobState.Done ? call.Read(entry.Result) : null;
        if (!Open.Remove(call))
        {
            // The cancel has already ended this call's task. The step has run again since, only to get a result for its
            // undo.
            return;
        }

        StepFailedException? failure = entry.State == JobState.Dead ? Failures.Add(call, entry) : null;
        call.WasAwaited = TaskWaiters.WasEverAwaited(call.Task);
        (int, bool) before = (byName.Count, IsFinished);
        Failures.BeginTurn(call);
        scheduler.Resume(() => call.End(value, failure));

        // A failed task also wins Task.WhenAny, which does not throw. The workflow must not continue as after a
        // success.
        bool hasGoneOn = before != (byName.Count, IsFinished) && Thrown is null;
        if (hasGoneOn && Failures.FailedWinner is { Exception.InnerException: { } unseen })
        {
            Stop(WorkflowFaults.PassedOver(unseen));
        }
    }

    /// <summary>
    /// Fails all open calls with <see cref="JobCanceledException"/>, so that the workflow's <c>catch</c> and
    /// <c>finally</c> blocks run.
    /// </summary>
    private void DeliverCancel(StepRecord cancel)
    {
        if (CancelledAt is not null)
        {
            return;
        }

        CancelledAt = cancel.Order;
        cancelReason = cancel.Error ?? "The job was cancelled.";
        List<StepCall> open = [.. Open.All];
        bool reachesWorkflow = open.Exists(call => TaskWaiters.ReceiverOf(call.Task, running!) == Receiver.Workflow);
        HashSet<Task> seen = [];
        List<Task> races = [];
        foreach (StepCall call in open)
        {
            call.HasEnded = true;
            Open.Remove(call);
            TaskWaiters.AddRaces(call.Task, seen, races);
        }

        // Fail each Task.WhenAny first. Otherwise a cancelled call would win it, and the workflow would continue as
        // after a success.
        foreach (Task race in races)
        {
            scheduler.Resume(() => TaskWaiters.TryFail(race, new JobCanceledException(cancelReason)));
        }

        foreach (StepCall call in open)
        {
            scheduler.Resume(() => call.End(null, new JobCanceledException(cancelReason)));
        }

        // The workflow may wait for a helper method in a way that passes no exception on. It then counts as if it had
        // thrown the cancel.
        if (!reachesWorkflow && !IsFinished)
        {
            Thrown = new JobCanceledException(cancelReason);
        }
    }
}
