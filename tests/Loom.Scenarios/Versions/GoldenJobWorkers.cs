using Loom.Jobs;
using Loom.TestSupport;

namespace Loom.Scenarios.Versions;

/// <summary>Runs a worker for each of some queues, until it is disposed of.</summary>
internal sealed class GoldenJobWorkers(
    ILoomStore store,
    IEnumerable<string> queues,
    GoldenJobHandlers handlers,
    JobWorkerOptions options
) : IAsyncDisposable
{
    private readonly RunningWorker[] workers =
    [
        .. queues.Select(queue => new RunningWorker(store.Jobs(queue), handlers.RunAsync, options)),
    ];

    public async ValueTask DisposeAsync()
    {
        foreach (RunningWorker worker in workers)
        {
            await worker.DisposeAsync();
        }
    }
}
