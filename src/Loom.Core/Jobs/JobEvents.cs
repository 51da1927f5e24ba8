using Microsoft.Extensions.Logging;

namespace Loom.Store.Jobs;

/// <summary>Log events of workers (docs/reference/logging.md). Users filter by id: keep ids.</summary>
internal static class JobEvents
{
    public const string Category = "Loom.Store.Jobs";

    public static readonly EventId JobFailed = new(3101, nameof(JobFailed));
    public static readonly EventId JobIsDead = new(3102, nameof(JobIsDead));
    public static readonly EventId JobLost = new(3103, nameof(JobLost));
    public static readonly EventId JobEndNotSaved = new(3104, nameof(JobEndNotSaved));
    public static readonly EventId JobsNotClaimed = new(3105, nameof(JobsNotClaimed));
    public static readonly EventId ScheduleRefused = new(3106, nameof(ScheduleRefused));
    public static readonly EventId HandlerThrewLate = new(3107, nameof(HandlerThrewLate));
    public static readonly EventId WorkerEnded = new(3108, nameof(WorkerEnded));
    public static readonly EventId JobGivenBack = new(3109, nameof(JobGivenBack));
    public static readonly EventId TimersRefused = new(3110, nameof(TimersRefused));
    public static readonly EventId JobHookFailed = new(3111, nameof(JobHookFailed));
    public static readonly EventId ScheduleNotPutBack = new(3112, nameof(ScheduleNotPutBack));
    public static readonly EventId StepFailed = new(3113, nameof(StepFailed));
    public static readonly EventId JobLeft = new(3114, nameof(JobLeft));
    public static readonly EventId HandlerHangs = new(3115, nameof(HandlerHangs));
    public static readonly EventId StepPassedOver = new(3116, nameof(StepPassedOver));
    public static readonly EventId SchedulePulledBack = new(3160, nameof(SchedulePulledBack));
}
