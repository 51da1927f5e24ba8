using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// A logger for lines that remote parties can cause, whether members or strangers at the peer port. It keeps them from
/// flooding or forging the log.
/// </summary>
/// <remarks>
/// Each line has a max length and no control characters. After a burst of lines, only one passes in each pause, and it
/// says how many were left out. Debug lines are shortened but not counted, because an operator has asked for them.
/// </remarks>
/// <param name="log">The logger that receives the lines.</param>
/// <param name="now">Returns the monotonic time, in nanoseconds.</param>
/// <param name="burst">The number of lines that may pass at once.</param>
/// <param name="pause">The time after which one more line may pass, in nanoseconds.</param>
internal sealed class BoundedLog(ILogger log, Func<long> now, int burst, long pause) : ILogger
{
    private const int MaxLength = 1000;

    private readonly object gate = new();
    private long spent = long.MinValue;
    private long leftOut;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        long missing = 0;
        if (!log.IsEnabled(logLevel) || (logLevel > LogLevel.Debug && !TryTake(out missing)))
        {
            return;
        }
        string line = Readable(formatter(state, exception));
        if (missing > 0)
        {
            line += $" ({missing} such lines were left out before this one)";
        }
        // Pass on only the cleaned text, because the values in the state come from the sender.
        log.Log(logLevel, eventId, line, exception, static (text, _) => text);
    }

    internal static string Readable(string text)
    {
        string cut = text.Length <= MaxLength ? text : string.Concat(text.AsSpan(0, MaxLength), " …");
        return string.Create(cut.Length, cut, static (to, from) =>
        {
            for (int i = 0; i < to.Length; i++)
            {
                to[i] = IsHarmless(from[i]) ? from[i] : '?';
            }
        });
    }

    /// <summary>
    /// Returns false for control characters, and for line separators, paragraph separators and marks of text direction,
    /// which can forge lines in the same way.
    /// </summary>
    private static bool IsHarmless(char c) =>
        char.GetUnicodeCategory(c)
            is not (
                System.Globalization.UnicodeCategory.Control
                or System.Globalization.UnicodeCategory.Format
                or System.Globalization.UnicodeCategory.LineSeparator
                or System.Globalization.UnicodeCategory.ParagraphSeparator
            );

    /// <summary>
    /// Returns whether a line may pass now, and how many were left out before it. The field <c>spent</c> is the time at
    /// which the whole burst is available again.
    /// </summary>
    private bool TryTake(out long missing)
    {
        lock (gate)
        {
            long at = now();
            missing = leftOut;
            long next = Math.Max(spent, at) + pause;
            if (next > at + burst * pause)
            {
                leftOut++;
                return false;
            }
            spent = next;
            leftOut = 0;
            return true;
        }
    }
}
