using System.Diagnostics;
using Loom.Store.Diagnostics;

namespace Loom.Store.Jobs;

/// <summary>One run of a handler, with its time limit and its span in the trace of the enqueue.</summary>
/// <param name="job">The claim.</param>
/// <param name="options">Have the default time limit.</param>
/// <param name="drained">The worker stops, and its handlers have had their time.</param>
/// <param name="abandon">The process is about to end.</param>
internal sealed class JobAttempt(
    JobClaim job,
    JobWorkerOptions options,
    CancellationToken drained,
    CancellationToken abandon
) : IDisposable
{
    private readonly CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
        drained,
        job.Lost
    );

    /// <summary>May outlive the attempt, if the handler ignores its token.</summary>
    public Task Handler { get; private set; } = Task.CompletedTask;

    /// <summary>What the handler threw, a <see cref="TimeoutException"/> after its time limit, or null.</summary>
    public async Task<Exception?> RunAsync(Func<JobClaim, CancellationToken, Task> handler)
    {
        using Activity? span = StartSpan();
        Exception? exception = null;
        try
        {
            await RunWithinAsync(handler, job.Held.Record.Timeout ?? options.Timeout).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Whatever a handler throws fails its job, not the worker.
        catch (Exception thrown)
#pragma warning restore CA1031
        {
            exception = thrown;
            _ = span?.SetStatus(ActivityStatusCode.Error, thrown.Message);

            // An abandoned handler must get its cancellation before the source is disposed of.
            if (abandon.IsCancellationRequested)
            {
                await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return exception;
    }

    public void Dispose() => ending.Dispose();

    private async Task RunWithinAsync(Func<JobClaim, CancellationToken, Task> handler, TimeSpan? timeout)
    {
        CancellationToken token = ending.Token;
        if (timeout is not { } limit)
        {
            // On another thread, so that a handler that blocks can be abandoned too.
            await (
                abandon.CanBeCanceled
                    ? Task.Run(() => handler(job, token), CancellationToken.None).WaitAsync(abandon)
                    : handler(job, token)
            ).ConfigureAwait(false);
            return;
        }

        // The timer is set first: a test moves its clock as soon as the handler has begun.
        using CancellationTokenSource over = new(limit, job.Held.Store.Time);
        Handler = Task.Run(() => handler(job, token), CancellationToken.None);
        await Handler.WaitAsync(abandon).WaitAsync(over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Handler.IsCompleted || !over.IsCancellationRequested)
        {
            await Handler.WaitAsync(abandon).ConfigureAwait(false);
            return;
        }

        // The handler gets some time to end, so that the next attempt seldom runs beside it.
        _ = ending.CancelAsync();
        await Handler.WaitAsync(options.DrainTimeout, abandon).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Handler.IsCompletedSuccessfully)
        {
            string still = Handler.IsCompleted
                ? ""
                : " Its handler ignores the token, and keeps its place in the worker.";
            throw new TimeoutException(
                $"The attempt took longer than its time limit of {limit}.{still}",
                Handler.Exception?.InnerException
            );
        }
    }

    private Activity? StartSpan()
    {
        if (!StoreTelemetry.Activities.HasListeners())
        {
            return null;
        }

        // Without a parent of its own, the span must not become a child of whatever has started the worker.
        Activity.Current = null;
        JobRecord record = job.Held.Record;
        _ = ActivityContext.TryParse(record.Trace, null, isRemote: true, out ActivityContext parent);
        return StoreTelemetry
            .Activities.StartActivity("loom.job", ActivityKind.Consumer, parent)
            ?.SetTag("loom.job.queue", job.Held.Keys.Queue)
            .SetTag("loom.job.id", job.Id)
            .SetTag("loom.job.kind", record.Kind)
            .SetTag("loom.job.attempt", record.Attempts);
    }
}
