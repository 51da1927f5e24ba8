namespace Loom.Store.Jobs;

/// <summary>What follows for a graph that has not ended, from its steps at one revision (J7). A pure function.</summary>
internal sealed class GraphMoves(JobKeys keys, StoredJob graph, List<StoredJob> steps, DateTimeOffset now)
{
    private readonly int round = graph.Record.Round;

    public JobMoves Next()
    {
        if (graph.Record.State == JobState.Waiting)
        {
            JobRecord begun = graph.Record with { State = JobState.Running, DueAt = null };
            return new([JobMoves.When(graph, [keys.Parked.Put(graph.Id, begun.ToBytes())])], IsLast: false);
        }

        if (graph.Record.State == JobState.Cancelled)
        {
            return Each(steps.Where(step => step.IsOpen), Cancel) ?? End(JobState.Cancelled, graph.Record);
        }

        return Each(steps.Where(IsRetried), Revive)
            ?? (
                steps.Where(HasFailed).MinBy(step => (step.State, step.Record.EndedAt)) is { } failed
                    ? Fail(failed)
                    : Proceed()
            );
    }

    private static bool HasFailed(StoredJob step) =>
        step is { State: JobState.Dead or JobState.Cancelled, Record.RunsOnFailure: false };

    /// <summary>The step waits only for its own timer.</summary>
    private bool IsDelayed(StoredJob step) => step.IsParked && step.Record.DueAt > now;

    private bool IsRetried(StoredJob step) =>
        !step.IsOpen && step.Record.Round < round && (step.State != JobState.Done || step.Record.RunsOnFailure);

    private JobMoves Proceed()
    {
        // A step counts as unfinished while a step that it has added is.
        HashSet<string> unfinished = [];
        foreach (StoredJob step in steps.Where(step => step is { IsOpen: true, Record.RunsOnFailure: false }))
        {
            for (string id = step.Id; id.Length > graph.Id.Length && unfinished.Add(id); )
            {
                id = id[..id.LastIndexOf(JobKeys.StepSeparator, StringComparison.Ordinal)];
            }
        }

        if (unfinished.Count == 0)
        {
            // The step for failures is not needed.
            Operation[] unused =
            [
                .. steps.Where(step => step.IsOpen).SelectMany(step => JobWrites.Forget(keys, step.Id)),
            ];
            return End(JobState.Done, graph.Record, unused);
        }

        IEnumerable<StoredJob> free = steps.Where(step =>
            step is { IsParked: true, Record.RunsOnFailure: false }
            && !IsDelayed(step)
            && !(step.Record.After ?? []).Any(name => unfinished.Contains(JobKeys.SiblingOf(step.Id, name)))
        );
        return (Each(free, Release) ?? JobMoves.None) with { IsLast = true };
    }

    /// <summary>
    /// First no step is left that a worker with an older read could release. Then those that were released end. Only
    /// then the step for failures runs, so that it finds all that the others have done.
    /// </summary>
    private JobMoves Fail(StoredJob failed)
    {
        if (Each(steps.Where(step => step is { IsParked: true, Record.RunsOnFailure: false }), Cancel) is { } cancels)
        {
            return cancels;
        }

        if (steps.Exists(step => step is { IsOpen: true, IsParked: false } || IsDelayed(step)))
        {
            return JobMoves.None;
        }

        string name = failed.Id[(graph.Id.Length + JobKeys.StepSeparator.Length)..];
        string why = failed.State == JobState.Dead ? $"is dead: {failed.Record.Error}" : "was cancelled.";
        return Each(steps.Where(step => step.IsParked), Release)
            ?? End(JobState.Dead, graph.Record.Failed($"The step {name} {why}"));
    }

    /// <summary>Null: there is no such step.</summary>
    private JobMoves? Each(IEnumerable<StoredJob> some, Func<StoredJob, Operation[]> move) =>
        some.Select(step => new Transaction([graph.Unchanged, step.Unchanged], move(step), [])).ToList()
            is [_, ..] writes
            ? new JobMoves(writes, IsLast: false)
            : null;

    /// <summary>The timer stays, and the next look sets the one for the expiry.</summary>
    private JobMoves End(JobState state, JobRecord record, params Operation[] more) =>
        new(
            [JobMoves.When(graph, [.. JobWrites.End(keys, graph.Id, record.Ended(state, now)), .. more])],
            IsLast: false
        );

    /// <summary>A delayed step with a concurrency key must not enter its order early, so it stays parked until it is due.</summary>
    private Operation[] Release(StoredJob step)
    {
        bool isDelayed = step.Record.Delay > TimeSpan.Zero && step.Record.DueAt is null;
        JobRecord record = step.Record.WaitingUntil(isDelayed ? now + step.Record.Delay : null) with
        {
            Turn = graph.ParkedSince,
        };
        return isDelayed && record.ConcurrencyKey is not null
            ? JobWrites.Park(keys, step.Id, record, now)
            : JobWrites.Release(keys, step.Id, record);
    }

    private Operation[] Cancel(StoredJob step) =>
        JobWrites.End(keys, step.Id, step.Record.Ended(JobState.Cancelled, now) with { Round = round });

    private Operation[] Revive(StoredJob step) =>
        [
            .. JobWrites.Revive(keys, step.Id),
            keys.Parked.Put(step.Id, (step.Record.Revived() with { Round = round }).ToBytes()),
            // A step for failures begins anew, and does not go on from its result.
            .. step.Record.RunsOnFailure ? (Operation[])[keys.Progress.Delete(step.Id)] : [],
        ];
}
