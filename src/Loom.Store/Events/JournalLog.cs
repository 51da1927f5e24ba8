using Loom.Core.Diagnostics;
using Loom.Raft;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// The logger factory of a member. It passes each message to the host's log. From the level Information up, it also
/// adds the message to the event journal, whatever level the host has chosen. Loom.Core does not log through it,
/// because its messages name keys.
/// </summary>
internal sealed class JournalLog(EventJournal journal, ILoggerFactory host) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(journal, host.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => host.AddProvider(provider);

    // The host owns its factory.
    public void Dispose() { }

    private sealed class Logger(EventJournal journal, ILogger host) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => host.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => IsNotable(logLevel) || host.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            // A slow query is a matter of one application, and its repetitions would push outages out of the journal.
            if (IsNotable(logLevel) && eventId != StoreEvents.SlowQuery)
            {
                journal.Add(logLevel, eventId, formatter(state, exception) + Cause(exception));
            }

            host.Log(logLevel, eventId, state, exception, formatter);
        }

        private static bool IsNotable(LogLevel level) => level is >= LogLevel.Information and < LogLevel.None;

        /// <summary>
        /// Returns the text to append for an exception. It includes the message only for the types whose messages are
        /// known to be about files and members, because any other message might quote a key.
        /// </summary>
        private static string Cause(Exception? exception) =>
            exception switch
            {
                null => "",
                IOException or UnauthorizedAccessException or RaftException => $" ({exception.Message})",
                _ => $" ({exception.GetType().Name})",
            };
    }
}
