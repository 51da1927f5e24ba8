namespace Loom.Jobs;

/// <summary>
/// One execution of a workflow's method from its first line, which is fed with the results in the job's journal.
/// </summary>
/// <remarks>
/// <para>.NET cannot save a running method. To continue a job after a wait or a crash, we run its method again, and
/// must bring it to exactly the point at which the earlier run was. That includes the winner of each
/// race.</para>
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
/// yet. Only that run's loop uses this object, and it runs the workflow's code in <see cref="Advance"/>.</para>
/// </remarks>
internal sealed partial class Replay
{
    private readonly Func<WorkflowContext, Task> workflow;
    private readonly WorkflowScheduler scheduler;
    private readonly Dictionary<string, StepCall> byKey = [];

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

    // The last entry that the workflow has received before it ended, for each Branch.CleanUpDepth.
    private readonly Dictionary<int, StepRecord> lastReceived = [];

    private int changesSeen;
    private int turns;
    private volatile int runningTurn;
    private Task? running;
    private volatile StepCall? lastCall;
    private volatile Exception? fault;

    public Replay(Func<WorkflowContext, Task> workflow, int version, ReplayedJob job, StepEntries entries)
    {
        this.workflow = workflow;
        Version = version;
        Job = job;
        Entries = entries;
        Context = new WorkflowContext(this);
        scheduler = new WorkflowScheduler(Stop);
        Branches = new Branching(this, scheduler);
    }

    public int Version { get; }

    /// <summary>
    /// The job under its current claim. A replay from <see cref="ReplayCache"/> continues under a later claim, so this
    /// can change.
    /// </summary>
    public ReplayedJob Job { get; set; }

    public StepEntries Entries { get; }

    public WorkflowContext Context { get; }

    public OpenCalls Open { get; } = new();

    public Branching Branches { get; }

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

    /// <summary>The revision of a child's end whose delivery waits for earlier signals, or null if none does.</summary>
    public long? HeldBack { get; private set; }

    /// <summary>
    /// A number that is not 0 while the workflow's code runs, and differs for each result that it receives. Another
    /// thread may read it to notice that the workflow blocks.
    /// </summary>
    public int RunningTurn => runningTurn;

    /// <summary>
    /// Whether the workflow's code is running a second time, because the journal has a step, a wait or a child that it
    /// called at this point or later.
    /// </summary>
    public bool IsReplaying => Entries.LastAfter?.CompareTo(Delivered) >= 0;

    /// <summary>
    /// Starts the workflow if it has not started, and delivers all results that are ready. Returns when the workflow
    /// can do nothing more.
    /// </summary>
    /// <param name="limit">
    /// The position of the first result that is still being written, or null if there is none. Only results before it
    /// are delivered.
    /// </param>
    /// <param name="work">Knows the signals that must come before the end of a child. Without it, none does.</param>
    public void Advance(StepOrder? limit, StepWork? work = null)
    {
        HeldBack = null;
        try
        {
            foreach (string key in Entries.ChangesSince(ref changesSeen))
            {
                NoteChange(key);
            }

            if (running is null)
            {
                Now = Entries.StartedAt ?? Job.Now;
                RunTurn(() => running = RunAsync());
            }

            while (CanDeliver(limit))
            {
                if (
                    MayBeOvertaken(ended.Peek())
                    && work?.MayHaveSignalBefore(this, ended.Peek().Order.Revision) == true
                )
                {
                    HeldBack = ended.Peek().Order.Revision;
                    break;
                }

                Deliver(ended.Dequeue());
            }

            if (!IsFinished && Open.Count == 0)
            {
                NoteForeignAwait();
            }
        }
        // A result cannot be read, or a condition or an async void method of the workflow has thrown.
        catch (Exception exception)
        {
            Stop(WorkflowFaults.Of(exception));
        }
        finally
        {
            runningTurn = 0;
        }
    }

    /// <summary>
    /// Returns the journal entry of the call whose failure has caused an exception of the workflow, or null if there
    /// is none. An exception of the workflow's own counts as its reaction to a failure or a timeout just before,
    /// even if a clean-up within <paramref name="scope"/> has run in between.
    /// </summary>
    public StepRecord? EntryOf(Exception thrown, Branch scope)
    {
        for (Exception? one = thrown; one is not null; one = one.InnerException)
        {
            if (one is StepFailedException { Key: { } key })
            {
                return Entries.Find(key);
            }
        }

        StepRecord? last = lastReceived.GetValueOrDefault(scope.CleanUpDepth);
        return last is { State: JobState.Dead } or { Kind: JobStepKind.Condition } ? last : null;
    }

    public StepCall? Find(StepRecord entry) => byKey.GetValueOrDefault(entry.Key);

    /// <summary>
    /// Queues the result of a step, a wait or a child for delivery to the workflow, if the journal has one. Otherwise
    /// it queues the call for <see cref="StepWork"/>, because it may need work.
    /// </summary>
    public void Examine(StepCall call)
    {
        if (call.IsWithdrawn)
        {
            Open.ToExamine.Enqueue(call);
        }

        if (call.HasEnded)
        {
            return;
        }

        StepRecord? entry = Entries.Find(call.Key);
        if (entry is { HasEnded: true })
        {
            call.HasEnded = true;
            ended.Enqueue(entry, entry);
        }
        else
        {
            KeepLaterEnd(call, entry);
            Open.ToExamine.Enqueue(call);
        }
    }

    /// <summary>
    /// Stops the replay, so that nothing more is delivered. If it is already stopped, the first reason stays.
    /// </summary>
    public void Stop(Exception reason)
    {
        Interlocked.CompareExchange(ref fault, reason, null);
        Job.Held?.Changed?.Invoke();
    }

    /// <summary>
    /// Stops the replay if a branch has ended with an exception that says nothing about the job, as only a failure and
    /// the cancel do.
    /// </summary>
    public void StopIfBug(Exception thrown, Branch branch)
    {
        if (thrown is JobCanceledException { IsOfStoppedBranch: true } && branch.StopReason is null)
        {
            Stop(WorkflowFaults.CancelOfOtherBranch(thrown));
        }

        bool isExpected =
            WorkflowFaults.Has<JobFailedException>(thrown)
            || WorkflowFaults.Has<JobCanceledException>(thrown)
            || (branch.StopReason is not null && thrown is OperationCanceledException);
        if (!isExpected)
        {
            Stop(WorkflowFaults.Of(thrown));
        }
    }

    /// <summary>
    /// Stops a replay whose workflow blocks its thread, and fails the task of the last call that it has made. A
    /// workflow that blocks on that task would otherwise hold a thread of the pool for ever.
    /// </summary>
    public void Unblock(WorkflowFaultException blocked)
    {
        StepCall? last = lastCall;
        Stop(blocked);
        _ = Task.Run(() => last?.End(null, blocked));
    }

    private bool CanDeliver(StepOrder? limit) =>
        fault is null
        && ended.TryPeek(out StepRecord? first, out _)
        && (limit is not { } writing || first.Order.CompareTo(writing) < 0);

    /// <summary>Returns whether an entry is the end of a child on which nothing in the journal depends yet.</summary>
    private bool MayBeOvertaken(StepRecord entry) =>
        entry.Kind == JobStepKind.Child
        && entry.Order.Revision > Delivered.Revision
        && Entries.LastAfter?.CompareTo(entry.Order) < 0
        && Entries.Find(StepRecord.CancelKey) is not { HasEnded: true };

    private void NoteChange(string key)
    {
        StepRecord entry = Entries.Find(key)!;
        if (entry.Kind == JobStepKind.Cancel)
        {
            if (entry.HasEnded)
            {
                ended.Enqueue(entry, entry);
            }
        }
        else if (Find(entry) is { } call)
        {
            // While this replay was cached, another worker may have recorded the call.
            call.KeepInputOf(entry);
            Examine(call);
        }
        else
        {
            unasked.Add(key);
        }
    }

    private async Task RunAsync()
    {
        scheduler.EnterContext();
        try
        {
            // This method must continue in the workflow's scheduler, and not on the thread pool.
            await workflow(Context).ConfigureAwait(true);
        }
        // WorkflowRun decides what the exception means for the job.
        catch (Exception exception)
        {
            Thrown = exception;
            StopIfBug(exception, Branches.Root);
        }
    }

    /// <summary>Reacts to a workflow that has not ended and has no open call, and so awaits something else.</summary>
    private void NoteForeignAwait()
    {
        if (Branches.Root is { StopReason: { } reason, Nested: 0 })
        {
            // The job's steps can still be undone.
            Refusal ??= WorkflowFaults.CancelNotReceived;
            Thrown = new JobCanceledException(reason);
        }
        else
        {
            Stop(WorkflowFaults.ForeignAwait());
        }
    }

    /// <summary>
    /// Completes the task of a call with the result in its journal entry, and runs the workflow until it can do nothing
    /// more.
    /// </summary>
    private void Deliver(StepRecord entry)
    {
        // A step may finish just after its branch was stopped. Branching delivers that result.
        StepCall? call = Find(entry);
        if (call is null ? CancelledAt is not null : !call.IsOpen)
        {
            return;
        }

        if (Delivered.CompareTo(entry.Order) < 0)
        {
            Delivered = entry.Order;
        }

        if (entry.EndedAt is { } endedAt && endedAt > Now)
        {
            Now = endedAt;
        }

        if (!entry.IsBookkeeping && Thrown is null)
        {
            lastReceived[call?.Branch.CleanUpDepth ?? 0] = entry;
        }

        if (call is null)
        {
            CancelledAt = entry.Order;
            RunTurn(() => Branches.CancelJob(entry.Error ?? "The job was cancelled."));
            return;
        }

        object? value = entry.State == JobState.Done ? call.Read(entry.Result) : null;
        StepFailedException? failure =
            entry.State == JobState.Dead
                ? new(call.Name, $"The {entry.Subject} has failed: {entry.Error}")
                {
                    Causes = entry.Causes,
                    Key = entry.Key,
                }
                : null;
        Open.Remove(call);
        RunTurn(() => call.End(value, failure));
    }

    /// <summary>
    /// Runs the workflow after one event, and then ends its waits for conditions that have become true. They end one at
    /// a time, because the code after one of them may make the next one false again.
    /// </summary>
    private void RunTurn(Action end)
    {
        runningTurn = ++turns;
        scheduler.Resume(end);
        while (fault is null && Open.Conditions.Find(static call => call.Condition!()) is { } met)
        {
            Open.Withdraw(met);
            scheduler.Resume(() => met.End(null, null));
        }
    }
}
