namespace Loom.Jobs;

/// <summary>One way to end a claim.</summary>
/// <param name="Outcome">In the words of the metrics.</param>
/// <param name="Change">Gets the record and the date. It runs again if the record has changed meanwhile.</param>
internal sealed record RunEnd(string Outcome, Func<JobRecord, DateTimeOffset, JobRecord> Change)
{
    public const string Done = "done";
    public const string Waits = "waiting";

    public static RunEnd GivenBack { get; } = new("given_back", (job, _) => job.GivenBack());

    /// <summary>The revision of the journal on which this rests. If the record is newer, the job does not wait.</summary>
    public long Seen { get; init; } = long.MaxValue;

    /// <summary>A job with a journal keeps it for its timeline, so a timer forgets that job. All others get a lease.</summary>
    public static RunEnd Completed(ReadOnlyMemory<byte> result, bool hasUndo, TimeSpan kept) =>
        new(Done, (job, now) =>
            job with
            {
                State = JobState.Done,
                EndedAt = now,
                Payload = default,
                HasPayload = false,
                Result = result,
                HasUndo = hasUndo,
                Suspects = null,
                ExpiresAt = job.ParentData is null && (job.HasSteps || job.HasJournal) ? now + kept : null,
            }
        );

    /// <param name="error">Why.</param>
    /// <param name="retryAt">Null: for good.</param>
    public static RunEnd Failed(string error, DateTimeOffset? retryAt) =>
        new("failed", (job, now) => job.AttemptFailed(error, retryAt, now));

    public static RunEnd Postponed(TimeSpan delay) =>
        new("postponed", (job, now) => job.GivenBack() with { DueAt = now + delay, Suspects = null });

    public static RunEnd Waiting(string what, DateTimeOffset? due, long seen) =>
        new(Waits, (job, _) => job.Suspended(what, due)) { Seen = seen };

    /// <summary>Another version of the application may be able to read the job (J14).</summary>
    public static RunEnd Unreadable(string error, string? signal) =>
        new("unreadable", (job, _) => job.GivenBack() with { Unread = JobRecord.Cut(error), UnreadSignal = signal });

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
