using System.Diagnostics.Tracing;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>
/// With LOOM_TRACE_TASKS=1, runs all tests of workflows while a listener traces tasks, as a profiler does. .NET then
/// wraps each continuation, and a workflow must behave the same. <c>.ci/run jobs</c> makes this second pass.
/// </summary>
[SetUpFixture]
public static class TaskTracing
{
    private static Listener? listener;

    [OneTimeSetUp]
    public static async Task StartAsync()
    {
        if (Environment.GetEnvironmentVariable("LOOM_TRACE_TASKS") == "1")
        {
            listener = new Listener();
            await Task.Run(static () => { });
            Assert.That(listener.HasEvents, "tasks are traced");
        }
    }

    [OneTimeTearDown]
    public static void Stop() => listener?.Dispose();

    private sealed class Listener : EventListener
    {
        public bool HasEvents { get; private set; }

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "System.Threading.Tasks.TplEventSource")
            {
                const EventKeywords Tasks = (EventKeywords)2;
                EnableEvents(eventSource, EventLevel.Informational, Tasks);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData) => HasEvents = true;
    }
}
