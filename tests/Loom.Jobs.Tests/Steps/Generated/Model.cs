namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>How a part ends, at which hour, and which of its steps have run and were undone by then.</summary>
internal sealed record Outcome(JobState State, int Hour, Part[] Done, Part[] Undone)
{
    public static Outcome Of(JobState state, int hour) => new(state, hour, [], []);

    /// <summary>Returns the outcome of several parts together, which ends with the last of them.</summary>
    public static Outcome Join(JobState state, params Outcome[] all) =>
        new(
            state,
            all.Max(one => one.Hour),
            [.. all.SelectMany(one => one.Done)],
            [.. all.SelectMany(one => one.Undone)]
        );

    public Outcome WithAllUndone() => this with { Undone = Array.FindAll(Done, step => step.HasUndo) };
}

/// <summary>
/// What the guide promises for a generated workflow, as a function of the hours at which a part starts and is stopped.
/// It has no tasks, no journal and no replay, so it shares no mechanism with the code that it checks.
/// </summary>
internal sealed class Model
{
    public const int Never = int.MaxValue;

    /// <summary>Whether the workflow has no single right outcome, for example because two events share an hour.</summary>
    public bool IsAmbiguous { get; private set; }

    /// <summary>Returns the outcome of a whole job, which is undone unless it has succeeded before its stop.</summary>
    public Outcome Job(Part body, int start, int stop)
    {
        Outcome end = Run(body, start, stop);
        if (end.Hour >= stop)
        {
            end = end with { State = JobState.Cancelled };
        }

        IsAmbiguous |= end.Hour == stop && Run(body, start, Never).Hour == stop;
        return end.State == JobState.Done ? end : end.WithAllUndone();
    }

    private Outcome Run(Part part, int start, int stop)
    {
        IsAmbiguous |= start == stop;
        return part.Statement switch
        {
            Statement.Sequence => part.Parts.Aggregate(Outcome.Of(JobState.Done, start), (before, next) =>
                Then(before, next, stop)
            ),
            Statement.WhenAll => WhenAll(Array.ConvertAll(part.Parts, one => Run(one, start, stop))),
            Statement.Catch => Catch(Run(part.Parts[0], start, stop), stop),
            Statement.Finally => Finally(Run(part.Parts[0], start, stop), part.Parts[1]),
            _ when start > stop => Outcome.Of(JobState.Cancelled, start),
            Statement.Step => new(JobState.Done, start, [part], []),
            Statement.Refused => Outcome.Of(JobState.Dead, start),
            Statement.Delay => WaitUntil(start + part.Hours, stop),
            Statement.Condition => WaitUntil(Math.Clamp(part.SignalAt, start, start + part.Hours), stop),
            Statement.Child => Job(part.Parts[0], start, stop),
            _ => RaceOrFanOut(part, start, stop),
        };
    }

    private static Outcome WhenAll(Outcome[] ends)
    {
        Outcome worst = Array.Find(ends, one => one.State == JobState.Dead)
            ?? Array.Find(ends, one => one.State == JobState.Cancelled)
            ?? ends[0];
        return Outcome.Join(worst.State, ends);
    }

    private Outcome Then(Outcome before, Part next, int stop)
    {
        if (before.State != JobState.Done)
        {
            return before;
        }

        Outcome after = Run(next, before.Hour, stop);
        return Outcome.Join(after.State, before, after);
    }

    private Outcome Catch(Outcome end, int stop)
    {
        // A failure that hides the cancel makes the next call a refused one, which CleanUpTests covers.
        IsAmbiguous |= end.State == JobState.Dead && end.Hour >= stop;
        return end.State == JobState.Dead ? end with { State = JobState.Done } : end;
    }

    private Outcome Finally(Outcome body, Part cleanUp) =>
        Outcome.Join(body.State, body, Run(cleanUp, body.Hour, Never));

    private Outcome WaitUntil(int hour, int stop)
    {
        IsAmbiguous |= hour == stop;
        return Outcome.Of(hour < stop ? JobState.Done : JobState.Cancelled, Math.Min(hour, stop));
    }

    private Outcome RaceOrFanOut(Part part, int start, int stop)
    {
        bool isRace = part.Statement == Statement.Race;
        Outcome[] ends = Array.ConvertAll(part.Parts, one => Run(one, start, stop));
        Outcome? first = ends.Where(one => one.Hour < stop && (isRace || one.State == JobState.Dead))
            .MinBy(one => one.Hour);
        if (first is null)
        {
            return Outcome.Join(ends.All(one => one.Hour < stop) ? JobState.Done : JobState.Cancelled, ends);
        }

        IsAmbiguous |= ends.Count(one => one.Hour == first.Hour) > 1;
        IEnumerable<Outcome> others = part
            .Parts.Where((_, index) => !ReferenceEquals(ends[index], first))
            .Select(one => Run(one, start, first.Hour));
        return Outcome.Join(first.State, [first, .. others]);
    }
}
