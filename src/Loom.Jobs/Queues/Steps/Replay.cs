using System.Diagnostics;

namespace Loom.Jobs;

/// <summary>
/// One execution of a workflow's function, from its first line. It gives the function the ends of the journal, one at a
/// time and in their order. So each replay makes the same calls, and a race has the same winner (J12). It reads and writes
/// nothing: <see cref="WorkflowRun"/> does the work for the calls that have no end yet.
/// </summary>
/// <remarks>Only the run's loop uses it, and the workflow's code while that loop waits in <see cref="AdvanceAsync"/>.</remarks>
internal sealed class Replay
{
    /// <summary>The journal of a job is read whole by each worker that has not run it yet.</summary>
    public const int MaxCalls = 50_000;

    /// <summary>The results of a journal are in the memory of its worker, and one job must not fill the store.</summary>
    public const int MaxMebibytes = 256;

    /// <summary>The code between two calls takes microseconds. This leaves room for a machine that is overloaded.</summary>
    private static readonly TimeSpan BlockedAfter = TimeSpan.FromSeconds(10);

    private readonly Func<WorkflowContext, Task> workflow;
    private readonly WorkflowScheduler scheduler;
    private readonly Dictionary<string, StepCall> byName = [];
    private readonly HashSet<string> dropped = [];

    // The keys of the entries that no call has asked for yet.
    private readonly HashSet<string> unasked = [];

    // Children that end in one entry have one order. Their names decide.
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

    // When the workflow was last given an end. It is 0 while the thread pool has not begun that.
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

    /// <summary>The present claim. A replay that its worker has kept goes on under later ones.</summary>
    public JobContext Job { get; set; }

    public StepEntries Entries { get; }

    public WorkflowContext Context { get; }

    public OpenCalls Open { get; } = new();

    public StepFailures Failures { get; } = new();

    /// <summary>The keys of failures that a retry has taken back. Their calls count as open.</summary>
    public HashSet<string> TakenBack { get; init; } = [];

    /// <summary>The last end that the workflow has got.</summary>
    public StepOrder Delivered { get; private set; }

    /// <summary>The time of that end, or that of the first run.</summary>
    public DateTimeOffset Now { get; private set; }

    /// <summary>The place at which the workflow has got the cancel of its job, or null if it has not.</summary>
    public StepOrder? CancelledAt { get; private set; }

    /// <summary>Why this replay cannot go on: a mistake of the workflow, or a result that this version cannot read.</summary>
    public Exception? Fault => fault;

    /// <summary>What the function has thrown, or null if it has not.</summary>
    public Exception? Thrown { get; private set; }

    /// <summary>Whether the function has ended, or has asked to continue as new.</summary>
    public bool IsFinished => running is { IsCompleted: true } || Thrown is not null || Context.Successor is not null;

    /// <summary>Whether the job has waited for a call that this version has dropped.</summary>
    public bool HasDroppedOpenCall =>
        unasked.Any(key => Entries.Find(key) is { HasEnded: false } entry && IsDroppedHere(entry));

    /// <summary>
    /// The cancel, if the calling branch of the workflow has not met it, as one that has waited for a semaphore. Its call must
    /// then throw it, and not run. It is null otherwise.
    /// </summary>
    public JobCanceledException? UnseenCancel =>
        CancelledAt is not null && !scheduler.HasCallerSeenCancel ? new JobCanceledException(cancelReason) : null;

    /// <summary>Whether an earlier run has come past this point.</summary>
    public bool IsReplaying => Entries.LastAfter?.CompareTo(Delivered) >= 0;

    /// <summary>Starts the function if need be, and gives it all ends before a place. Returns when it can do nothing more.</summary>
    /// <param name="limit">The first end that is still being written, or null if there is none.</param>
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

        // On another thread, because the workflow may block.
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

    /// <summary>An entry that the function should have asked for by now, or null if it follows its journal.</summary>
    public StepRecord? FirstMissed() =>
        unasked
            .Select(key => Entries.Find(key)!)
            .Where(entry => !dropped.Contains(entry.Name))
            .MinBy(entry => (entry.After, entry.Key));

    public StepCall? Find(StepRecord entry) =>
        byName.GetValueOrDefault(entry.Name) is { } call && call.Kind == entry.Kind ? call : null;

    /// <summary>Whether the workflow gets this entry's result or failure.</summary>
    public bool IsEnd(StepRecord entry) =>
        entry.HasEnded && !(TakenBack.Contains(entry.Key) && entry.Round < Job.Held.Record.Revival);

    /// <summary>Returns false, and stops the replay, if the caller is not the workflow's code on its own thread.</summary>
    public bool AcceptsCall()
    {
        StepAttempt.RequireOutside(Job);
        if (!scheduler.IsCurrent)
        {
            Stop(WorkflowFaults.ForeignAwait());
        }

        return fault is null;
    }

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

    /// <summary>The journal may have a call with this name that the workflow no longer makes.</summary>
    public void Drop(string name) => dropped.Add(name);

    /// <summary>The version of the run that first came past this point.</summary>
    public int VersionHere() => IsReplaying ? Entries.VersionAfter(Delivered) : Version;

    /// <summary>Sorts a call by its entry: it has ended, or it may need work.</summary>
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

    /// <summary>The workflow gets no further end. The first reason stands.</summary>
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

        // A job that is stopped may still clean up.
        bool isTooLarge =
            Entries.Bytes > (long)MaxMebibytes << 20 && CancelledAt is null && Entries.Find(call.Key) is null;
        return byName.Count == MaxCalls || isTooLarge ? WorkflowFaults.TooManyCalls(MaxCalls, MaxMebibytes) : null;
    }

    private void EndPastCancel(StepCall call, JobCanceledException cancel)
    {
        // A loop that awaits none of its calls directly never meets the cancel.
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

            // If no open call is awaited, only something else can continue the function.
            if (!IsFinished && !Open.All.Any(static call => TaskWaiters.IsAwaited(call.Task)))
            {
                Stop(WorkflowFaults.ForeignAwait());
            }
        }
        // A result that cannot be read, or the exception of an async void method of the workflow.
        catch (Exception exception)
        {
            Stop(JobValues.IsForOtherVersion(exception) ? exception : WorkflowFaults.Threw(exception));
        }
    }

    private async Task RunAsync()
    {
        try
        {
            // It must go on in the scheduler, and not on the thread pool.
            await workflow(Context).ConfigureAwait(true);
        }
        // The run decides what it means.
        catch (Exception exception)
        {
            Thrown = exception;
        }
    }

    /// <summary>A workflow that blocks on one of its calls would hold a thread of the pool for ever. So its last call fails.</summary>
    private void Unblock()
    {
        WorkflowFaultException blocked = WorkflowFaults.Blocked(BlockedAfter / 2);
        StepCall? last = lastCall;
        Stop(blocked);
        _ = Task.Run(() => last?.End(null, blocked));
    }

    private void NoteAwaitedSignals()
    {
        foreach (StepCall call in Open.SignalWaits)
        {
            call.Receiver = IsFinished ? Receiver.None : TaskWaiters.ReceiverOf(call.Task, running!);
        }
    }

    private void Deliver(StepRecord entry)
    {
        Delivered = Delivered.CompareTo(entry.Order) < 0 ? entry.Order : Delivered;
        Now = entry.EndedAt > Now ? entry.EndedAt.Value : Now;
        if (entry.Kind == JobStepKind.Cancel)
        {
            DeliverCancel(entry);
            return;
        }

        StepCall call = Find(entry)!;
        object? value = entry.State == JobState.Done ? call.Read(entry.Result) : null;
        if (!Open.Remove(call))
        {
            // The cancel has ended its task. It has run again since, to give its undo a result.
            return;
        }

        StepFailedException? failure = entry.State == JobState.Dead ? Failures.Add(call, entry) : null;
        call.WasAwaited = TaskWaiters.WasEverAwaited(call.Task);
        (int, bool) before = (byName.Count, IsFinished);
        Failures.BeginTurn(call);
        scheduler.Resume(() => call.End(value, failure));

        // A failure also wins Task.WhenAny. The workflow must not take it for a success.
        bool hasGoneOn = before != (byName.Count, IsFinished) && Thrown is null;
        if (hasGoneOn && Failures.FailedWinner is { Exception.InnerException: { } unseen })
        {
            Stop(WorkflowFaults.PassedOver(unseen));
        }
    }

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

        // The races come first. A cancelled call would win them, and the workflow would go on as after a success.
        foreach (Task race in races)
        {
            scheduler.Resume(() => TaskWaiters.TryFail(race, new JobCanceledException(cancelReason)));
        }

        foreach (StepCall call in open)
        {
            scheduler.Resume(() => call.End(null, new JobCanceledException(cancelReason)));
        }

        // The workflow may wait for a helper in a way that passes no exception on.
        if (!reachesWorkflow && !IsFinished)
        {
            Thrown = new JobCanceledException(cancelReason);
        }
    }
}
