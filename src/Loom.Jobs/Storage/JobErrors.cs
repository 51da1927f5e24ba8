namespace Loom.Jobs;

/// <summary>
/// Creates the exceptions that the calls of a queue throw. Each has a code, and its message says the cause, the outcome
/// and the fix, in that order.
/// </summary>
internal static class JobErrors
{
    public static LoomException AlreadyExists(string queue, StoredJob job) =>
        new(
            LoomErrorCode.JobAlreadyExists,
            $"The queue {queue} has a job {job.Id}, whose state is {job.State}. Nothing of this transaction was applied. "
                + AdviceForTakenId(job.Record.AwaitsUndo)
        );

    public static LoomException IdTaken(string queue, string id, bool awaitsUndo) =>
        new(
            LoomErrorCode.JobAlreadyExists,
            $"The queue {queue} has a job {id}, which may have ended. Nothing was written. {AdviceForTakenId(awaitsUndo)}"
        );

    public static LoomException ScheduleSkips(string queue, string schedule, string lastJob) =>
        new(
            LoomErrorCode.JobAlreadyExists,
            $"The schedule {schedule} in {queue} skips while its last job waits or runs. Nothing was enqueued. Wait for the job {lastJob}, or cancel it."
        );

    public static LoomException SignalRefused(string queue, string id, string name, string why) =>
        new(
            LoomErrorCode.SignalRefused,
            $"The job {id} in {queue} does not take the signal '{name}'. {why}. Nothing was applied."
        );

    public static LoomException KeepsChanging(string what, int tries) =>
        new(
            LoomErrorCode.Overloaded,
            $"{what} changed {tries} times between a read and the write. Outcome of this write: not applied. Try again."
        );

    private static string AdviceForTakenId(bool awaitsUndo) =>
        awaitsUndo
            ? "Its steps are not undone. Retry or remove that job first."
            : "The id of a done job stays taken for JobWorkerOptions.IdRetention. Use another id, or set JobOptions.ReplaceExisting or JobOptions.SkipIfExists.";
}
