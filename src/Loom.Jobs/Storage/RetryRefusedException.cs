namespace Loom.Jobs;

/// <summary>What keeps a job from being retried or restarted.</summary>
internal enum RetryObstacle
{
    Undone,
    CleanUp,
    RepeatedSteps,
    OwesUndo,
    IsChild,
}

/// <summary>
/// A retry or a restart is refused. The type is internal, so applications catch <see cref="LoomException"/>. The command
/// line and the dashboard use its parts, to give their own advice in place of the library's.
/// </summary>
/// <param name="queue">The queue of the job that refuses. If a child was retried, that is its topmost parent.</param>
/// <param name="id">The id of that job.</param>
/// <param name="obstacle">The kind of the reason.</param>
/// <param name="reason">Whole sentences that say what is wrong, without advice.</param>
internal sealed class RetryRefusedException(string queue, string id, RetryObstacle obstacle, string reason)
    : LoomException(LoomErrorCode.RetryRefused, $"{reason} Nothing was changed. {AdviceFor(obstacle)}")
{
    public string Queue => queue;

    public string Id => id;

    public RetryObstacle Obstacle => obstacle;

    public string Reason => reason;

    private static string AdviceFor(RetryObstacle obstacle) =>
        obstacle switch
        {
            RetryObstacle.CleanUp =>
                "If nothing that the job needs was reversed, call RetryAfterCleanUpAsync. Otherwise finish the work by hand, or call RestartAsync, which first names the steps that it would repeat.",
            RetryObstacle.RepeatedSteps => "If their effects may happen twice, pass repeatsSteps: true.",
            RetryObstacle.OwesUndo => "Retry or cancel it first.",
            RetryObstacle.IsChild => "Restart the topmost job.",
            _ => "To start it anew, call RestartAsync, which first names the steps that it would repeat.",
        };
}
