namespace Loom.Jobs;

/// <summary>
/// The calls of a workflow whose tasks have not ended, indexed by what they wait for. Adding, removing or timing a call
/// does not scan the others, so each child of a job costs about the same, even if there are thousands.
/// </summary>
internal sealed class OpenCalls
{
    private readonly SortedSet<StepCall> all = new(
        Comparer<StepCall>.Create(static (one, other) => one.Number.CompareTo(other.Number))
    );

    private readonly PriorityQueue<StepCall, DateTimeOffset> timers = new();
    private readonly PriorityQueue<StepCall, DateTimeOffset> childDeadlines = new();

    /// <summary>How many calls are open, without the waits that are made for handlers of signals.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// All unfinished steps, waits and children of the workflow, in the order in which it has called them.
    /// </summary>
    public IEnumerable<StepCall> All => all;

    /// <summary>
    /// How many steps, children and calls of clean-ups have not ended. A job ends only after those have, even if its
    /// workflow does not await them.
    /// </summary>
    public int Unfinished { get; private set; }

    /// <summary>How many steps of the workflow have not ended.</summary>
    public int Steps { get; private set; }

    /// <summary>How many children of the workflow have not ended.</summary>
    public int Children { get; private set; }

    /// <summary>
    /// Whether the workflow waits for a time, a condition or a signal, and has no other work in progress.
    /// </summary>
    public bool OnlyWaits => Count > 0 && Steps == 0 && Children == 0 && Bookkeeping.Count == 0;

    /// <summary>The waits for conditions, in the order in which they were made.</summary>
    public List<StepCall> Conditions { get; } = [];

    /// <summary>The calls that stop or undo branches, and the clean-ups that have failed.</summary>
    public List<StepCall> Bookkeeping { get; } = [];

    /// <summary>The children that have died because a clean-up or an undo has failed, and await a person.</summary>
    public List<StepCall> HeldChildren { get; } = [];

    /// <summary>The open calls that cannot end without a person.</summary>
    public IEnumerable<StepCall> Problems =>
        Bookkeeping.Concat(HeldChildren).Where(static call => call is { IsOpen: true, Problem: not null });

    /// <summary>The waits for signals, in the order in which they were made.</summary>
    public List<StepCall> SignalWaits { get; } = [];

    /// <summary>
    /// The workflow's steps, waits and children that <see cref="StepWork"/> must examine, because they are new, their
    /// time has come, or their journal entry has changed without ending.
    /// </summary>
    public Queue<StepCall> ToExamine { get; } = [];

    /// <summary>
    /// The earliest time at which a step or a wait of the workflow needs work, or null if none waits for a time.
    /// </summary>
    public DateTimeOffset? NextDue
    {
        get
        {
            while (timers.TryPeek(out StepCall? call, out DateTimeOffset due))
            {
                if (!call.HasEnded && call.DueAt == due)
                {
                    return due;
                }

                timers.Dequeue();
            }

            return null;
        }
    }

    /// <summary>The earliest deadline of a child that has not ended, or null if none has a deadline.</summary>
    public DateTimeOffset? NextChildDeadline
    {
        get
        {
            while (childDeadlines.TryPeek(out StepCall? call, out DateTimeOffset deadline))
            {
                if (!call.HasEnded)
                {
                    return deadline;
                }

                childDeadlines.Dequeue();
            }

            return null;
        }
    }

    public void NoteDeadline(StepCall child, DateTimeOffset? deadline)
    {
        if (deadline is { } date)
        {
            childDeadlines.Enqueue(child, date);
        }
    }

    /// <summary>Returns an open wait or handler that could take the same signal as a new one, or null.</summary>
    public StepCall? RivalOf(StepCall wait) =>
        SignalWaits.Find(other =>
            other.Address.Kind == wait.Address.Kind
            && (other.IsHandler || wait.IsHandler || other.Address.Key == wait.Address.Key)
        );

    public void Add(StepCall call)
    {
        call.IsOpen = true;
        all.Add(call);
        ListOf(call)?.Add(call);
        AddToCounts(call, 1);
    }

    /// <summary>Removes an open call, because the workflow now receives its result, its failure or the cancel.</summary>
    public void Remove(StepCall call)
    {
        call.IsOpen = false;
        call.HasEnded = true;
        all.Remove(call);
        ListOf(call)?.Remove(call);
        AddToCounts(call, -1);
    }

    /// <summary>Removes an open call that the workflow no longer wants, and has <see cref="StepWork"/> end its work.</summary>
    public void Withdraw(StepCall call)
    {
        Remove(call);
        call.IsWithdrawn = true;
        ToExamine.Enqueue(call);
    }

    public void SetTimer(StepCall call, DateTimeOffset due)
    {
        if (call.DueAt != due)
        {
            call.DueAt = due;
            timers.Enqueue(call, due);
        }
    }

    /// <summary>
    /// Queues the workflow's steps and waits whose time has come in <see cref="ToExamine"/>, so that the worker
    /// continues them.
    /// </summary>
    public void FireTimers(DateTimeOffset now)
    {
        while (NextDue <= now)
        {
            StepCall call = timers.Dequeue();
            call.DueAt = null;
            ToExamine.Enqueue(call);
        }
    }

    /// <summary>Returns a text for people that says what the job waits for. It names up to three calls.</summary>
    public string Describe()
    {
        const int Named = 3;
        string first = string.Join(", ", all.Take(Named).Select(call => call.Subject));
        if (all.Count > Named)
        {
            return $"{first} and {all.Count - Named} more";
        }

        return first is "" ? "its children" : first;
    }

    private List<StepCall>? ListOf(StepCall call) =>
        call switch
        {
            { Kind: JobStepKind.Signal } => SignalWaits,
            { Kind: JobStepKind.Condition } => Conditions,
            { IsBookkeeping: true } => Bookkeeping,
            _ => null,
        };

    private void AddToCounts(StepCall call, int change)
    {
        if (!call.IsHandler)
        {
            Count += change;
            Steps += call.Kind == JobStepKind.Step ? change : 0;
            Children += call.Kind == JobStepKind.Child ? change : 0;
            Unfinished += call.HasEffects || call.OutlastsCancel ? change : 0;
        }
    }
}
