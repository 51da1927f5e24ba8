using Loom.Platform;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Calls the application's logger on a thread of its own. A logger is the application's code, and may block on a full
/// pipe or a dead log server. On the consensus loop, that would stop the member (rule N1).
/// </summary>
/// <remarks>
/// A caller waits up to 50 ms for its line, so that lines normally appear before what they announce, and the last line
/// of a process is not lost. Once the logger has been late, no caller waits until it has caught up. At most 1,000 lines
/// are queued. Further ones are dropped, and a warning counts them.
/// </remarks>
internal sealed class QueuedLog(ILogger host) : ILogger
{
    private const int MaxLines = 1000;
    private const int WaitMilliseconds = 50;
    private const int IdleMilliseconds = 1000;

    private readonly Queue<Action> lines = new();
    private long queued;
    private long written;
    private long dropped;
    private bool isLate;
    private bool hasThread;
    private volatile bool wantsDebug = host.IsEnabled(LogLevel.Debug);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <summary>
    /// Returns whether a level may be logged, without asking the application's logger, which may be blocked. That
    /// logger still filters each line itself.
    /// </summary>
    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information || wantsDebug;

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
            Add(() => host.Log(logLevel, eventId, state, exception, formatter));
        }
    }

    private static void CallSafely(Action log)
    {
        try
        {
            log();
        }
        catch (Exception)
        {
            // A logger that throws must not end the process, and there is no other place to report it.
        }
    }

    private void Add(Action line)
    {
        lock (lines)
        {
            if (lines.Count == MaxLines)
            {
                dropped++;
                return;
            }

            lines.Enqueue(line);
            Monitor.PulseAll(lines);
            if (!hasThread)
            {
                hasThread = true;
                new Thread(WriteAll) { IsBackground = true, Name = "loom logger" }.UnsafeStart();
            }

            AwaitLine(++queued);
        }
    }

    private void AwaitLine(long number)
    {
        long began = MonotonicClock.Nanoseconds;
        while (written < number && !isLate)
        {
            int left = WaitMilliseconds - (int)MonotonicClock.Since(began).TotalMilliseconds;
            isLate = left <= 0;
            _ = Monitor.Wait(lines, Math.Max(0, left));
        }
    }

    private void WriteAll()
    {
        while (Next() is { } line)
        {
            CallSafely(line);
            long missing;
            lock (lines)
            {
                written++;
                isLate &= lines.Count > 0;
                missing = lines.Count == 0 ? Interlocked.Exchange(ref dropped, 0) : 0;
                Monitor.PulseAll(lines);
            }

            CallSafely(() => AfterLine(missing));
        }
    }

    private void AfterLine(long missing)
    {
        wantsDebug = host.IsEnabled(LogLevel.Debug);
        if (missing > 0)
        {
            host.LogWarning(
                RaftEvents.LinesDropped,
                "The application's logger was blocked, so {Count} lines of this member were dropped. The member went on. Check where the log is written to",
                missing
            );
        }
    }

    /// <summary>
    /// Returns the action that writes the next line to the application's logger, or null after a second without one.
    /// The logging thread then ends, so this class needs no Dispose.
    /// </summary>
    private Action? Next()
    {
        lock (lines)
        {
            while (lines.Count == 0 && Monitor.Wait(lines, IdleMilliseconds)) { }

            hasThread = lines.TryDequeue(out Action? line);
            return line;
        }
    }
}
