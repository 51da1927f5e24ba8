namespace Loom.Jobs;

/// <summary>
/// The calls of a workflow whose tasks have not ended, sorted by what they wait for. No method looks at all of them, so a
/// job with thousands of children costs the same for each.
/// </summary>
internal sealed class OpenCalls
{
    private readonly SortedSet<StepCall> all = new(
        Comparer<StepCall>.Create(static (one, other) => one.Number.CompareTo(other.Number))
    );

    private readonly PriorityQueue<StepCall, DateTimeOffset> timers = new();

    public int Count => all.Count;

    /// <summary>In the order in which they were made.</summary>
    public IEnumerable<StepCall> All => all;

    /// <summary>How many are steps or children. A job ends only after those, also if its workflow does not await them.</summary>
    public int Unfinished { get; private set; }

    /// <summary>How many are steps.</summary>
    public int Steps { get; private set; }

    /// <summary>The waits for signals, in the order in which they were made.</summary>
    public List<StepCall> SignalWaits { get; } = [];

    /// <summary>Calls that are new, or whose entry has changed without an end. They may need work.</summary>
    public Queue<StepCall> ToExamine { get; } = [];

    /// <summary>The first time at which a call needs work, or null if none waits for a time.</summary>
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

    public void Add(StepCall call)
    {
        all.Add(call);
        Steps += call.Kind == JobStepKind.Step ? 1 : 0;
        Unfinished += call.Kind is JobStepKind.Step or JobStepKind.Child ? 1 : 0;
        if (call.Kind == JobStepKind.Signal)
        {
            SignalWaits.Add(call);
        }
    }

    /// <summary>Returns false if it was not open.</summary>
    public bool Remove(StepCall call)
    {
        if (!all.Remove(call))
        {
            return false;
        }

        Unfinished -= call.Kind is JobStepKind.Step or JobStepKind.Child ? 1 : 0;
        Steps -= call.Kind == JobStepKind.Step ? 1 : 0;
        SignalWaits.Remove(call);
        return true;
    }

    public void SetTimer(StepCall call, DateTimeOffset due)
    {
        if (call.DueAt != due)
        {
            call.DueAt = due;
            timers.Enqueue(call, due);
        }
    }

    /// <summary>Puts the calls whose time has come into <see cref="ToExamine"/>.</summary>
    public void FireTimers(DateTimeOffset now)
    {
        while (NextDue <= now)
        {
            StepCall call = timers.Dequeue();
            call.DueAt = null;
            ToExamine.Enqueue(call);
        }
    }

    /// <summary>What the job waits for, for people.</summary>
    public string Describe()
    {
        const int Named = 3;
        string first = string.Join(
            ", ",
            all.Where(call => call.Receiver != Receiver.None).Take(Named).Select(call => call.Subject)
        );
        return all.Count > Named ? $"{first} and {all.Count - Named} more"
            : first is "" ? "its children"
            : first;
    }
}
