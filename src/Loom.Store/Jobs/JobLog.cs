using Microsoft.Extensions.Logging;

namespace Loom.Store.Jobs;

/// <summary>The log lines of workers. Their event ids never change.</summary>
internal static partial class JobLog
{
    public const string Category = "Loom.Store.Jobs";

    [LoggerMessage(5001, LogLevel.Warning, "Attempt {Attempt} of the job {Job} in {Queue} failed.")]
    public static partial void AttemptFailed(this ILogger log, Exception? fault, int attempt, string job, string queue);

    [LoggerMessage(
        5002,
        LogLevel.Error,
        "The job {Job} in {Queue} is put aside after {Attempts} attempts. Mend the cause, then retry it. Last error: {Error}"
    )]
    public static partial void JobIsDead(this ILogger log, string job, string queue, int attempts, string? error);

    [LoggerMessage(
        5003,
        LogLevel.Warning,
        "This worker lost the job {Job} in {Queue}: the job was cancelled, or the worker's lease ended."
    )]
    public static partial void ClaimLost(this ILogger log, string job, string queue);

    [LoggerMessage(
        5004,
        LogLevel.Warning,
        "The end of the job {Job} in {Queue} was not confirmed. It may run again: {Message}"
    )]
    public static partial void EndNotSaved(this ILogger log, string job, string queue, string message);

    [LoggerMessage(5005, LogLevel.Warning, "This worker cannot claim jobs of {Queue}, and keeps trying: {Message}")]
    public static partial void ClaimRefused(this ILogger log, string queue, string message);

    [LoggerMessage(
        5006,
        LogLevel.Warning,
        "This worker cannot run the schedule {Schedule} in {Queue}, and keeps trying: {Message}"
    )]
    public static partial void ScheduleRefused(this ILogger log, string schedule, string queue, string message);

    [LoggerMessage(
        5007,
        LogLevel.Warning,
        "The handler threw after it had ended the job {Job} in {Queue}. The job stays as it is."
    )]
    public static partial void FailedAfterEnd(this ILogger log, Exception fault, string job, string queue);

    [LoggerMessage(5008, LogLevel.Error, "The worker of {Queue} has ended, and starts again after a pause.")]
    public static partial void WorkerEnded(this ILogger log, Exception fault, string queue);
}
