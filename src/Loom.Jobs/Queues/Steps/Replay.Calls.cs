namespace Loom.Jobs;

// How a replay accepts or refuses the calls that its workflow makes.
internal sealed partial class Replay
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

    private readonly HashSet<string> names = [];
    private int refusedCalls;
    private bool isInCallback;

    /// <summary>
    /// What the workflow has tried to do after the cancel of its job, and was refused, or null if there is nothing. It
    /// may have been a refund, so a person must look at the job.
    /// </summary>
    public string? Refusal { get; private set; }

    /// <summary>
    /// Returns whether the calling code may use its job now. If it is not the workflow's code on its scheduler, this
    /// stops the replay. If it is inside a step, this throws.
    /// </summary>
    public bool AcceptsCall()
    {
        if (Job.Attempt is { } attempt)
        {
            throw WorkflowFaults.CallInStep(attempt.Name);
        }

        if (!scheduler.IsCurrent && !isInCallback)
        {
            Stop(WorkflowFaults.ForeignAwait());
        }

        return fault is null;
    }

    /// <summary>Runs a handler of a signal or a condition. Neither can await, so neither may make a call.</summary>
    public void RunCallback(Action callback)
    {
        isInCallback = true;
        try
        {
            callback();
        }
        finally
        {
            isInCallback = false;
        }
    }

    /// <summary>
    /// Returns null if the workflow may make a call, and otherwise the task that it gets instead. In a stopped branch
    /// that task throws the cancel. If the replay has stopped, it never completes.
    /// </summary>
    /// <param name="name">The name of the call, for the error.</param>
    /// <param name="ignoresStop">Whether even a stopped branch may make this call.</param>
    public Task<T>? Refuse<T>(string name, bool ignoresStop = false)
    {
        if (AcceptsCall() && isInCallback)
        {
            Stop(WorkflowFaults.CallInCallback(name));
        }

        if (fault is not null)
        {
            return new TaskCompletionSource<T>().Task;
        }

        Branch branch = Branches.Current;
        if (ignoresStop || branch.StopReason is not { } reason)
        {
            return null;
        }

        // A loop that catches the cancel and tries again would never end.
        bool isEndless = ++refusedCalls > MaxCalls;
        if (isEndless || (branch.HasReceivedCancel && branch.ResumedAt != Delivered))
        {
            NoteRefusal(WorkflowFaults.CallAfterCancel(name, reason));
        }

        return isEndless ? new TaskCompletionSource<T>().Task : Task.FromException<T>(branch.NewCancel());
    }

    /// <summary>Registers a call that the workflow has made, and returns the task that gets the call's result.</summary>
    public Task<T> AddAsync<T>(StepCall call)
    {
        if (Refuse<T>(call.Name, ignoresStop: call.IsBookkeeping) is { } refused)
        {
            return refused;
        }

        TaskCompletionSource<T> end = new();
        call.End = (value, failure) =>
        {
            if (failure is null)
            {
                end.TrySetResult(value is T typed ? typed : default!);
            }
            else
            {
                end.TrySetException(failure);
            }
        };
        Add<T>(call, Branches.Current);
        return end.Task;
    }

    /// <summary>Registers a call whose <see cref="StepCall.End"/> is set, in a branch that may make it.</summary>
    public void Add<T>(StepCall call, Branch branch)
    {
        call.Branch = branch;
        if (MistakeIn(call) is { } mistake)
        {
            Stop(mistake);
            return;
        }

        call.HasResult = typeof(T) != typeof(NoResult);
        call.Read = call.HasResult
            ? bytes => JobValues.ReadRequired<T>($"The value of the {call.Subject}", bytes, Job.Json)
            : static _ => null;
        byKey.Add(call.Key, call);
        call.Number = byKey.Count;
        call.After = Delivered;
        call.WorkflowTime = Now;
        lastCall = call;
        branch.Add(call);
        Open.Add(call);
        if (unasked.Remove(call.Key))
        {
            call.KeepInputOf(Entries.Find(call.Key)!);
        }

        Examine(call);
    }

    /// <summary>
    /// Notes a call that a branch has made although it had received the cancel. A cancelled job is still undone, and
    /// reports the call at its end. Any other job must not continue without that call, and is parked.
    /// </summary>
    private void NoteRefusal(WorkflowFaultException refusal)
    {
        if (CancelledAt is null)
        {
            Stop(refusal);
        }

        Refusal ??= refusal.Message;
    }

    private WorkflowFaultException? MistakeIn(StepCall call)
    {
        if (!call.IsBookkeeping && !names.Add(call.Name))
        {
            return WorkflowFaults.NameUsedTwice(call.Name);
        }

        if (call.Kind == JobStepKind.Signal && Open.RivalOf(call) is { } rival)
        {
            return rival.IsHandler || call.IsHandler
                ? WorkflowFaults.TwoReceivers(call.Address.Kind)
                : WorkflowFaults.TwoWaits(call.Address);
        }

        // A clean-up may exceed the size limit, so that a job which has reached it can still be cancelled.
        bool isTooLarge =
            Entries.Bytes > (long)MaxMebibytes << 20 && !call.OutlastsCancel && Entries.Find(call.Key) is null;
        return byKey.Count == MaxCalls || isTooLarge ? WorkflowFaults.TooManyCalls(MaxCalls, MaxMebibytes) : null;
    }
}
