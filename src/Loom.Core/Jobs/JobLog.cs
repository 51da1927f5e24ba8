using Microsoft.Extensions.Logging;

namespace Loom.Store.Jobs;

/// <summary>The log lines of workers.</summary>
internal static class JobLog
{
    public static void AttemptFailed(this ILogger log, Exception? failure, int attempt, string job, string queue) =>
        log.LogWarning(
            JobEvents.JobFailed,
            failure,
            "Attempt {Attempt} of the job {Job} in {Queue} failed.",
            attempt,
            job,
            queue
        );

    public static void StepFailed(
        this ILogger log,
        Exception failure,
        int attempt,
        string what,
        string step,
        string job,
        string queue
    ) =>
        log.LogWarning(
            JobEvents.StepFailed,
            failure,
            "Attempt {Attempt} of the {What} {Step} of the job {Job} in {Queue} failed.",
            attempt,
            what,
            step,
            job,
            queue
        );

    public static void JobLeft(this ILogger log, string job, string queue, string message) =>
        log.LogWarning(
            JobEvents.JobLeft,
            "This worker leaves the job {Job} in {Queue} to other workers: {Message}",
            job,
            queue,
            message
        );

    public static void StepPassedOver(this ILogger log, string job, string queue, string step) =>
        log.LogWarning(
            JobEvents.StepPassedOver,
            "The handler of the job {Job} in {Queue} has returned without the {Step}, which an earlier run has recorded. Unless a new version has dropped it, a name or a branch rests on a value that is no step's result.",
            job,
            queue,
            step
        );

    public static void HandlerHangs(this ILogger log, string job, string queue) =>
        log.LogWarning(
            JobEvents.HandlerHangs,
            "The handler of the job {Job} in {Queue} ignores its token. The job keeps its place until the handler returns, or this process ends.",
            job,
            queue
        );

    public static void JobIsDead(this ILogger log, string job, string queue, int attempts, string? error) =>
        log.LogError(
            JobEvents.JobIsDead,
            "The job {Job} in {Queue} is put aside after {Attempts} attempts. Mend the cause, then retry it. Last error: {Error}",
            job,
            queue,
            attempts,
            error
        );

    public static void SchedulePulledBack(
        this ILogger log,
        string schedule,
        string queue,
        DateTimeOffset stored,
        DateTimeOffset next
    ) =>
        log.LogWarning(
            JobEvents.SchedulePulledBack,
            "The schedule {Schedule} in {Queue} would next fall due at {Stored:u}, because a date was wrong. This worker moves that to {Next:u}.",
            schedule,
            queue,
            stored,
            next
        );

    public static void ClaimLost(this ILogger log, string job, string queue) =>
        log.LogWarning(
            JobEvents.JobLost,
            "This worker lost the job {Job} in {Queue}: the job was cancelled, or the worker's lease ended.",
            job,
            queue
        );

    public static void GivenBack(this ILogger log, Exception? exception, string job, string queue) =>
        log.LogInformation(
            JobEvents.JobGivenBack,
            exception,
            "This worker stops, and gives the job {Job} in {Queue} back. The attempt does not count.",
            job,
            queue
        );

    public static void EndNotSaved(this ILogger log, string job, string queue, string message) =>
        log.LogWarning(
            JobEvents.JobEndNotSaved,
            "The end of the job {Job} in {Queue} was not confirmed. It may run again: {Message}",
            job,
            queue,
            message
        );

    public static void ClaimRefused(this ILogger log, string queue, string message) =>
        log.LogWarning(
            JobEvents.JobsNotClaimed,
            "This worker cannot claim jobs of {Queue}, and keeps trying: {Message}",
            queue,
            message
        );

    public static void ScheduleRefused(this ILogger log, string schedule, string queue, string message) =>
        log.LogWarning(
            JobEvents.ScheduleRefused,
            "This worker cannot run the schedule {Schedule} in {Queue}, and keeps trying: {Message}",
            schedule,
            queue,
            message
        );

    public static void TimersRefused(this ILogger log, string queue, string message) =>
        log.LogWarning(
            JobEvents.TimersRefused,
            "This worker cannot wake, take over or forget jobs of {Queue}, and keeps trying: {Message}",
            queue,
            message
        );

    public static void HookFailed(this ILogger log, Exception failure, string hook, string job, string queue) =>
        log.LogWarning(
            JobEvents.JobHookFailed,
            failure,
            "{Hook} threw for the job {Job} in {Queue}. The worker goes on without it.",
            hook,
            job,
            queue
        );

    public static void ScheduleNotPutBack(this ILogger log, string schedule, string queue) =>
        log.LogWarning(
            JobEvents.ScheduleNotPutBack,
            "The schedule {Schedule} in {Queue} was changed or removed after a host declared it as this one does. It stays so. To put it back, raise JobScheduleOptions.Version.",
            schedule,
            queue
        );

    public static void FailedAfterEnd(this ILogger log, Exception failure, string job, string queue) =>
        log.LogWarning(
            JobEvents.HandlerThrewLate,
            failure,
            "The handler threw after it had ended the job {Job} in {Queue}. The job stays as it is.",
            job,
            queue
        );

    public static void WorkerEnded(this ILogger log, Exception failure, string queue) =>
        log.LogError(
            JobEvents.WorkerEnded,
            failure,
            "The worker of {Queue} has ended, and starts again after a pause.",
            queue
        );
}
