namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Caches the result of work that all open dashboard pages need, so that more pages cause no more load on the members.
/// At most one run is under way, and its result or exception serves all callers for a while after it has ended.
/// </summary>
/// <param name="work">The work. It must end by itself, because a caller that leaves does not cancel it.</param>
/// <param name="lifetime">How long a result is reused.</param>
/// <param name="time">The clock.</param>
internal sealed class SharedResult<T>(Func<Task<T>> work, TimeSpan lifetime, TimeProvider time)
{
    private readonly Lock gate = new();
    private Task<T>? run;
    private long ended;

    public Task<T> GetAsync(CancellationToken cancellationToken)
    {
        lock (gate)
        {
            if (run is null || (run.IsCompleted && time.GetElapsedTime(ended) >= lifetime))
            {
                run = Task.Run(RunAsync, CancellationToken.None);
            }

            return run.WaitAsync(cancellationToken);
        }
    }

    private async Task<T> RunAsync()
    {
        try
        {
            return await work();
        }
        finally
        {
            lock (gate)
            {
                ended = time.GetTimestamp();
            }
        }
    }
}
