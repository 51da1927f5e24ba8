using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// The log events of workers, which docs/reference/logging.md lists. Users filter by id, so never change an id.
/// </summary>
/// <remarks>The name of a method is the name of its event.</remarks>
internal static partial class JobLog
{
    public const string Category = "Loom.Jobs";

    [LoggerMessage(3101, LogLevel.Warning, "Attempt {Attempt} of the job {Job} in {Queue} failed.")]
    public static partial void JobFailed(this ILogger log, Exception? failure, int attempt, string job, string queue);

    [LoggerMessage(
        3102,
        LogLevel.Error,
        "The job {Job} in {Queue} is put aside in its attempt {Attempts}. Fix the cause, then retry it. Last error: {Error}"
    )]
    public static partial void JobIsDead(this ILogger log, string job, string queue, int attempts, string? error);

    [LoggerMessage(
        3103,
        LogLevel.Warning,
        "This worker lost the job {Job} in {Queue}: the job was cancelled, or the worker's lease ended."
    )]
    public static partial void JobLost(this ILogger log, string job, string queue);

    [LoggerMessage(
        3104,
        LogLevel.Warning,
        "The end of the job {Job} in {Queue} was not confirmed. It may run again: {Message}"
    )]
    public static partial void JobEndNotSaved(this ILogger log, string job, string queue, string message);

    [LoggerMessage(3105, LogLevel.Warning, "This worker cannot claim jobs of {Queue}, and keeps trying: {Message}")]
    public static partial void JobsNotClaimed(this ILogger log, string queue, string message);

    [LoggerMessage(
        3106,
        LogLevel.Warning,
        "This worker cannot run the schedule {Schedule} in {Queue}, and keeps trying: {Message}"
    )]
    public static partial void ScheduleRefused(this ILogger log, string schedule, string queue, string message);

    [LoggerMessage(
        3107,
        LogLevel.Warning,
        "The handler threw after it had ended the job {Job} in {Queue}. The job stays as it is."
    )]
    public static partial void HandlerThrewLate(this ILogger log, Exception failure, string job, string queue);

    [LoggerMessage(3108, LogLevel.Error, "The worker of {Queue} has ended, and starts again after a pause.")]
    public static partial void WorkerEnded(this ILogger log, Exception failure, string queue);

    [LoggerMessage(
        3109,
        LogLevel.Information,
        "This worker stops, and gives the job {Job} in {Queue} back. The attempt does not count."
    )]
    public static partial void JobGivenBack(this ILogger log, Exception? exception, string job, string queue);

    [LoggerMessage(
        3110,
        LogLevel.Warning,
        "This worker cannot wake, take over or forget jobs of {Queue}, and keeps trying: {Message}"
    )]
    public static partial void TimersRefused(this ILogger log, string queue, string message);

    [LoggerMessage(3111, LogLevel.Warning, "{Hook} threw for the job {Job} in {Queue}. The worker goes on without it.")]
    public static partial void JobHookFailed(
        this ILogger log,
        Exception failure,
        string hook,
        string job,
        string queue
    );

    [LoggerMessage(
        3112,
        LogLevel.Warning,
        "The schedule {Schedule} in {Queue} was changed or removed after a host declared it as this one does. It stays so. To put it back, raise JobScheduleOptions.Version."
    )]
    public static partial void ScheduleNotPutBack(this ILogger log, string schedule, string queue);

    [LoggerMessage(
        3113,
        LogLevel.Warning,
        "Attempt {Attempt} of the {What} {Step} of the job {Job} in {Queue} failed."
    )]
    public static partial void StepFailed(
        this ILogger log,
        Exception failure,
        int attempt,
        string what,
        string step,
        string job,
        string queue
    );

    [LoggerMessage(
        3114,
        LogLevel.Warning,
        "This worker parks the job {Job} in {Queue}, and leaves it to another version: {Message}"
    )]
    public static partial void JobParked(this ILogger log, string job, string queue, string message);

    [LoggerMessage(
        3115,
        LogLevel.Warning,
        "The handler of the job {Job} in {Queue} ignores its token. The job keeps its place until the handler returns, or this process ends."
    )]
    public static partial void HandlerHangs(this ILogger log, string job, string queue);

    [LoggerMessage(
        3116,
        LogLevel.Warning,
        "The step {Step} of the job {Job} in {Queue} ignores its token. The job goes on without it, and the step may still run."
    )]
    public static partial void StepAbandoned(this ILogger log, string step, string job, string queue);

    [LoggerMessage(
        3118,
        LogLevel.Warning,
        "The job {Job} in {Queue} has left its work half done. {Report} Check its effect."
    )]
    public static partial void StepUnfinished(this ILogger log, string job, string queue, string report);

    [LoggerMessage(
        3117,
        LogLevel.Warning,
        "The job {Job} in {Queue} is done, and has not read {Count} of its signals."
    )]
    public static partial void SignalsUnread(this ILogger log, string job, string queue, int count);

    [LoggerMessage(
        3119,
        LogLevel.Warning,
        "No running worker has a handler for the kind '{Kind}', so {Count} jobs in {Queue} keep waiting. If the class of their payload was moved or renamed, give it {Attribute}. Otherwise start a worker for that kind, or cancel the jobs. This worker handles: {Handled}."
    )]
    public static partial void KindWithoutHandler(
        this ILogger log,
        string kind,
        int count,
        string queue,
        string attribute,
        string handled
    );

    [LoggerMessage(
        3190,
        LogLevel.Warning,
        "No living worker can run the payload of the kind {Kind} that a newer version has stored for the schedule {Schedule} in {Queue}. This worker enqueues the payload of its own definition. To store that definition, raise JobScheduleOptions.Version."
    )]
    public static partial void ScheduleRolledBack(this ILogger log, string schedule, string queue, string kind);

    [LoggerMessage(
        3191,
        LogLevel.Warning,
        "The queue {Queue} may remember {Bound} ids of done jobs, so this worker forgets the oldest tenth before IdRetention has passed. They were done from {DoneAt:u} on, and would run again if enqueued again. Raise the quota, or shorten IdRetention."
    )]
    public static partial void IdsForgotten(this ILogger log, string queue, long bound, DateTimeOffset? doneAt);

    [LoggerMessage(
        3192,
        LogLevel.Warning,
        "The store is full, so the done job {Job} in {Queue} is deleted with its id. It would run again if enqueued again."
    )]
    public static partial void IdNotRemembered(this ILogger log, string job, string queue);

    [LoggerMessage(
        3160,
        LogLevel.Warning,
        "The schedule {Schedule} in {Queue} would next fall due at {Stored:u}, because a date was wrong. This worker moves that to {Next:u}."
    )]
    public static partial void SchedulePulledBack(
        this ILogger log,
        string schedule,
        string queue,
        DateTimeOffset stored,
        DateTimeOffset next
    );
}
