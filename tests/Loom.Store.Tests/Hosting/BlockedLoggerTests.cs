using Loom.Raft.Host;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>The application's logger never runs on the consensus loop (N1).</summary>
internal sealed class BlockedLoggerTests
{
    [Test]
    public async Task A_member_forms_and_takes_writes_while_its_logger_is_blocked()
    {
        using BlockedLog log = new();
        string directory = Directory.CreateTempSubdirectory("loom-logger-").FullName;
        await using (
            LoomStore store = await LoomStore.OpenAsync(
                new LoomOptions { DataDirectory = directory, LoggerFactory = log }
            )
        )
        {
            await store.PutAsync("a", "1");
            await Wait.UntilAsync(() => log.IsEntered);
        }

        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task Lines_beyond_the_bound_are_dropped_and_counted()
    {
        using BlockedLog log = new();
        QueuedLog queue = new(log);
        queue.LogInformation("first");
        await Wait.UntilAsync(() => log.IsEntered);
        for (int i = 0; i < 1005; i++)
        {
            queue.LogInformation("line");
        }

        log.Dispose();

        await Wait.UntilAsync(() => log.Last.Contains("so 5 lines", StringComparison.Ordinal));
    }

    /// <summary>Blocks each line of the engine until it is disposed of.</summary>
    private sealed class BlockedLog : ILoggerFactory, ILogger
    {
        private readonly TaskCompletionSource released = new();
        private volatile bool isEntered;
        private volatile string last = "";

        public bool IsEntered => isEntered;

        public string Last => last;

        public ILogger CreateLogger(string categoryName) =>
            categoryName == "Loom.Raft" ? this : Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider) { }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            isEntered = true;
            released.Task.Wait();
            last = formatter(state, exception);
        }

        public void Dispose() => released.TrySetResult();
    }
}
