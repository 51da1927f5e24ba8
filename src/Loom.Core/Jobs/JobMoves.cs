namespace Loom.Store.Jobs;

/// <summary>What to write for a job whose timer has fired.</summary>
/// <param name="Writes">Each has the conditions under which it is right. So any worker may send them, at any time.</param>
/// <param name="IsLast">After them the timer has served. Otherwise the job must be read again.</param>
internal sealed record JobMoves(IReadOnlyList<Transaction> Writes, bool IsLast = true)
{
    public static JobMoves None { get; } = new([]);

    /// <summary>A store without space takes these writes.</summary>
    public bool OnlyDeletes => Writes.All(write => write.Success.All(one => one is DeleteOperation));

    /// <summary>Releases a parked job, moves a graph on, or forgets a job that has expired (J6).</summary>
    public static JobMoves Of(
        JobKeys keys,
        string id,
        (StoredJob? Job, List<StoredJob> Steps) read,
        JobWorkerOptions options,
        DateTimeOffset now
    )
    {
        (StoredJob? job, List<StoredJob> steps) = read;
        if (steps.Count > 0 && job?.Record.IsGraph != true)
        {
            // Another job has taken the key of their graph. A still earlier graph may have left payloads.
            Transaction payloads = When(steps[0], [new DeleteOperation(keys.Payload.StepsOf(id))]);
            return new([payloads, .. steps.Select(step => When(step, JobWrites.Forget(keys, step.Id)))], IsLast: false);
        }

        if (job is { State: JobState.Dead or JobState.Cancelled } or { State: JobState.Done, Record.IsGraph: true })
        {
            TimeSpan kept = job.State == JobState.Done ? options.KeepDone : options.KeepDead;
            JobRecord ended = job.Record with
            {
                ExpiresAt = job.Record.ExpiresAt ?? (job.Record.EndedAt ?? now) + kept,
            };
            Operation[] keep =
            [
                keys.Ended.Put(id, ended.ToBytes()),
                JobWrites.Timer(keys, id, ended, ended.ExpiresAt.Value),
            ];

            // Another job may take the key of a graph before this write. Then the timer must still find the old steps.
            return job.Record.ExpiresAt > now
                ? None
                : new([When(job, ended.ExpiresAt > now ? keep : Forget(keys, job))], IsLast: !job.Record.IsGraph);
        }

        // The write that parks a job sets its timer. So a timer that comes too early is that of an earlier job with this key.
        if (job is not { IsParked: true, Record: var record } || JobWrites.ReleaseTime(record) > now)
        {
            return None;
        }

        return record.IsGraph
            ? new GraphMoves(keys, job, steps, now).Next()
            : new([When(job, JobWrites.Release(keys, id, record))]);
    }

    /// <summary>
    /// A full store cannot note that a graph is done. So the graph expires as if it had ended with its last step. Null:
    /// it is not done, or has not expired.
    /// </summary>
    public static JobMoves? OfFullStore(
        JobKeys keys,
        (StoredJob? Job, List<StoredJob> Steps) read,
        DateTimeOffset doneBefore
    ) =>
        read is ({ IsParked: true, Record: { IsGraph: true, State: JobState.Running } } graph, [_, ..])
        && read.Steps.TrueForAll(step =>
            step.Record.RunsOnFailure ? step.IsParked : step.State == JobState.Done && step.Record.EndedAt <= doneBefore
        )
            ? new([When(graph, Forget(keys, graph))], IsLast: false)
            : null;

    /// <summary>Deletes a job with its steps and its timer.</summary>
    public static Operation[] Forget(JobKeys keys, StoredJob job) =>
        [
            .. JobWrites.Forget(keys, job.Id),
            .. job.Record.IsGraph ? JobWrites.ForgetSteps(keys, job.Id) : [],
            .. (job.IsParked ? JobWrites.ReleaseTime(job.Record) : job.Record.ExpiresAt) is { } timer
                ? (Operation[])[new DeleteOperation(KeyRange.Single(keys.TimerAt(timer, job.Id)))]
                : [],
        ];

    public static Transaction When(StoredJob job, Operation[] writes) => new([job.Unchanged], writes, []);
}
