namespace Loom.Store.Jobs;

/// <summary>Runs a handler for each job that a worker claims, and ends the job as the handler ended.</summary>
/// <param name="worker">Claims the jobs.</param>
/// <param name="handler">Does one job.</param>
/// <param name="abandon">The process is about to end: jobs are given back, although their handlers still run.</param>
internal sealed class JobRunner(
    JobWorker worker,
    Func<JobClaim, CancellationToken, Task> handler,
    CancellationToken abandon
)
{
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);
    private const long ComplaintMilliseconds = 10_000;

    private readonly WorkerParts parts = worker.Parts;
    private readonly WorkerLoad load = new(worker.Parts.View.JobsChanged);
    private long nextComplaint;

    /// <summary>After a stop it claims no more jobs, and cancels the handlers when their time to drain is over.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using CancellationTokenSource drained = CancellationTokenSource.CreateLinkedTokenSource(abandon);
        using CancellationTokenRegistration drain = ending.Token.Register(() =>
            drained.CancelAfter(parts.Options.DrainTimeout)
        );
        await Task.WhenAll(
                Enumerable
                    .Range(0, parts.Options.Concurrency)
                    .Select(_ => Task.Run(() => ClaimAndRunAsync(ending, drained.Token), CancellationToken.None))
            )
            .ConfigureAwait(false);
    }

    /// <summary>A store that is full or damaged takes claims again when its operator has acted.</summary>
    private static bool CanBeMended(LoomException exception) =>
        exception.Code
            is LoomErrorCode.NoSpace
                or LoomErrorCode.CorruptAlarm
                or LoomErrorCode.TooManyLeases
                or LoomErrorCode.AuthRevisionOld;

    private async Task ClaimAndRunAsync(CancellationTokenSource ending, CancellationToken drained)
    {
        try
        {
            while (true)
            {
                JobClaim job = await ClaimAsync(ending.Token).ConfigureAwait(false);
                try
                {
                    ending.Token.ThrowIfCancellationRequested();
                    Exception? exception = await HandleAsync(job, drained).ConfigureAwait(false);
                    await SettleAsync(job, exception, ending.Token).ConfigureAwait(false);
                }
                finally
                {
                    await job.DisposeAsync().ConfigureAwait(false);
                    load.Leave(job.Held.Record.RunsAlone);
                }
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested) { }
        catch
        {
            await ending.CancelAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<JobClaim> ClaimAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await worker.ClaimWithAsync(load, stop).ConfigureAwait(false);
            }
            catch (LoomException exception) when (CanBeMended(exception) && !parts.View.HasFailed)
            {
                long now = Environment.TickCount64;
                long due = Volatile.Read(ref nextComplaint);
                if (
                    now >= due
                    && Interlocked.CompareExchange(ref nextComplaint, now + ComplaintMilliseconds, due) == due
                )
                {
                    parts.Log.ClaimRefused(parts.Keys.Queue, exception.Message);
                }

                await Task.Delay(AfterRefusal, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task SettleAsync(JobClaim job, Exception? exception, CancellationToken stop)
    {
        try
        {
            await EndAsync(job, exception, stop).ConfigureAwait(false);
        }
        catch (FenceLostException)
        {
            parts.Log.ClaimLost(job.Id, parts.Keys.Queue);
        }
        catch (Exception refusal)
            when (refusal is LoomException or (InvalidOperationException and not ObjectDisposedException))
        {
            // InvalidOperationException: the handler has not awaited its own call to end the job. The fence decides.
            parts.Log.EndNotSaved(job.Id, parts.Keys.Queue, refusal.Message);

            // Given back, the job is due at once. Without a pause it would run again and again.
            await Task.Delay(AfterRefusal, stop).ConfigureAwait(false);
        }
    }

    /// <summary>What the handler threw, or null.</summary>
    private async Task<Exception?> HandleAsync(JobClaim job, CancellationToken drained)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(drained, job.Lost);
        try
        {
            // On another thread, so that a handler that blocks can be abandoned too.
            CancellationToken token = ending.Token;
            await (
                abandon.CanBeCanceled
                    ? Task.Run(() => handler(job, token), CancellationToken.None).WaitAsync(abandon)
                    : handler(job, token)
            ).ConfigureAwait(false);
            return null;
        }
#pragma warning disable CA1031 // Whatever a handler throws fails its job, not the worker.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            // An abandoned handler must get its cancellation before the source is disposed of.
            if (abandon.IsCancellationRequested)
            {
                await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return exception;
        }
    }

    private async Task EndAsync(JobClaim job, Exception? exception, CancellationToken stop)
    {
        if (job.Held.HasEnded)
        {
            if (exception is not (null or OperationCanceledException))
            {
                parts.Log.FailedAfterEnd(exception, job.Id, parts.Keys.Queue);
            }
        }
        else if (exception is null && !job.Held.TriedToEnd)
        {
            await job.CompleteAsync(CancellationToken.None).ConfigureAwait(false);
        }
        else if (job.Lost.IsCancellationRequested && exception is OperationCanceledException or FenceLostException)
        {
            parts.Log.ClaimLost(job.Id, parts.Keys.Queue);
        }
        else if (stop.IsCancellationRequested)
        {
            // Client libraries wrap a cancellation, and the services of a handler may have stopped first.
            parts.Log.GivenBack(exception is OperationCanceledException ? null : exception, job.Id, parts.Keys.Queue);
        }
        else
        {
            parts.Log.AttemptFailed(exception, job.Held.Record.Attempts, job.Id, parts.Keys.Queue);
            string error = exception?.ToString()
                ?? "The handler returned, but its own call to complete or fail the job had not succeeded.";
            await job.FailAsync(error, retry: true, CancellationToken.None).ConfigureAwait(false);
        }
    }
}
