using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// The logger behind <c>job.Logger</c>. It drops the lines of a workflow that an earlier run has already logged. Lines
/// from inside a step are always logged.
/// </summary>
internal sealed class ReplayLogger(Replay replay, ILogger inner) : ILogger
{
    /// <summary>Whether the workflow has already run to its end, and is replayed only for its undos.</summary>
    private bool HasEndedBefore =>
        replay.Entries.Undone is not null || (replay.Job.Record.EndsAs == JobState.Dead && replay.CancelledAt is null);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) =>
        (replay.Job.Attempt is not null || !(replay.IsReplaying || HasEndedBefore)) && inner.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (IsEnabled(logLevel))
        {
            inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
