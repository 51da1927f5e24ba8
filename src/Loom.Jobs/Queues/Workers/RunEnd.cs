namespace Loom.Jobs;

/// <summary>One way to end a claim.</summary>
/// <param name="Outcome">In the words of the metrics.</param>
/// <param name="Change">Gets the record and the date. It runs again if the record has changed meanwhile.</param>
internal sealed record RunEnd(string Outcome, Func<JobRecord, DateTimeOffset, JobRecord> Change)
{
    public const string Done = "done";
    public const string Waits = "waiting";
    public const string Continues = "continued";

    public static RunEnd GivenBack { get; } = new("given_back", (job, _) => job.GivenBack());

    public static RunEnd Restarted { get; } =
        new("restarted", (job, now) =>
            job.Restarted() with
            {
                State = JobState.Waiting,
                Attempts = 0,
                Error = null,
                WokenAt = now,
            }
        );

    /// <summary>The revision of the journal on which this rests. If the record is newer, the job does not wait.</summary>
    public long Seen { get; init; } = long.MaxValue;

    /// <summary>Whether it says that the workflow has returned. That is refused for a job that was stopped meanwhile.</summary>
    public bool IsCompletion => Outcome is Done or Continues;

    /// <summary>If the job has been sent more signals than this, the claim does not end so, and the workflow runs again.</summary>
    public long? SignalsSeen { get; init; }

    /// <summary>The workflow's own writes, which go into the same transaction.</summary>
    public Func<LoomTransaction, Task>? Commit { get; init; }

    /// <summary>Further writes for the new record.</summary>
    public Func<JobRecord, Operation[]>? Writes { get; init; }

    /// <summary>The same end, with a further change of the record.</summary>
    public RunEnd Then(Func<JobRecord, DateTimeOffset, JobRecord> more) =>
        this with
        {
            Change = (job, now) => more(Change(job, now), now),
        };

    /// <summary>The job begins anew with another payload.</summary>
    public static RunEnd Continued(JobKeys keys, ReadOnlyMemory<byte> payload) =>
        new(Continues, (job, now) =>
            (Restarted.Change(job, now) with { Payload = default, HasPayload = false }).With(payload)
        )
        {
            // A job that waits to replace this one takes its place now.
            Writes = job =>
                job.HasPayload && job.Successor() is null ? [keys.DataOf(job).Put(JobWrites.Payload, payload)] : [],
        };

    /// <summary>A job that was stopped has nothing more to undo.</summary>
    public static RunEnd Undone(bool isUndone) =>
        new("undone", (job, now) => job.Ended(job.EndsAs!.Value, now) with { HasUndo = false, IsUndone = isUndone });

    /// <summary>A job with a journal keeps it for its timeline, so a timer forgets that job. All others get a lease.</summary>
    public static RunEnd Completed(ReadOnlyMemory<byte> result, bool hasUndo, TimeSpan kept) => new(Done, (job, now) =>
        {
            // The parent of a child that has continued as new needs its last payload for an undo.
            bool keepsPayload = job is { ParentData: not null, Restarts: > 0 };
            return job with
            {
                State = JobState.Done,
                EndedAt = now,
                Payload = keepsPayload ? job.Payload : default,
                HasPayload = keepsPayload && job.HasPayload,
                Result = result,
                HasUndo = hasUndo,
                Suspects = null,
                ExpiresAt = job.ParentData is null && (job.HasSteps || job.HasJournal) ? now + kept : null,
            };
        });

    /// <param name="error">Why.</param>
    /// <param name="retryAt">Null: for good.</param>
    public static RunEnd Failed(string error, DateTimeOffset? retryAt) =>
        new("failed", (job, now) => job.AttemptFailed(error, retryAt, now));

    public static RunEnd Postponed(TimeSpan delay) =>
        new("postponed", (job, now) => job.GivenBack() with { DueAt = now + delay, Suspects = null });

    public static RunEnd Waiting(string what, DateTimeOffset? due, long seen) =>
        new(Waits, (job, _) => job.Suspended(what, due)) { Seen = seen };

    /// <summary>Another version of the application may be able to run the job (J14).</summary>
    public static RunEnd Parked(string error) =>
        new("parked", (job, _) => job.GivenBack() with { Unread = JobRecord.Cut(error) });

    /// <summary>The job is dead, and nothing is undone. So it can go on when its cause is mended.</summary>
    public static RunEnd PutAside(string error, bool hasUndo) =>
        new("dead", (job, now) =>
            job.EndsAs is null
                ? job.Ended(JobState.Dead, now) with
                {
                    Error = JobRecord.Cut(error),
                    HasUndo = hasUndo,
                }
                : job.UndoFailed(error, now)
        );
}
