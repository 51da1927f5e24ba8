namespace Loom.Store.Hosting;

/// <summary>Checks for the readiness probe whether a replica has all that its cluster has committed.</summary>
/// <remarks>
/// The replica's own commit index cannot show that, because while the replica catches up, that index reaches only as
/// far as its log. A read barrier shows it, so each health check starts one unless one is under way. The result is that
/// of the last barrier that has finished. A check that times out does not cancel its barrier, or a slow barrier would
/// never count.
/// </remarks>
internal sealed class ReplicaFreshness(ILoomReplica store)
{
    private const string Unconfirmed = "This replica has not yet confirmed that it has what the cluster has committed.";

    /// <summary>
    /// How long a readiness check waits for the confirmation that this replica has caught up. It is short, because the
    /// probes of orchestrators time out after a second by default.
    /// </summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new();
    private Task barrier = Task.CompletedTask;
    private volatile string? problem = Unconfirmed;

    /// <summary>
    /// Discards the last confirmation that this replica has caught up. Call it when the replica has no leader, because
    /// it may then miss any number of writes.
    /// </summary>
    public void Forget() => problem = Unconfirmed;

    /// <summary>
    /// Starts a read barrier unless one is under way. Returns null if the last finished barrier has passed, and
    /// otherwise the reason why the replica may be behind.
    /// </summary>
    public async Task<string?> CheckAsync(CancellationToken cancellationToken)
    {
        Task current;
        lock (gate)
        {
            current = barrier = barrier.IsCompleted ? ConfirmAsync() : barrier;
        }

        if (problem is not null)
        {
            await current
                .WaitAsync(CheckTimeout, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return problem;
    }

    /// <summary>
    /// Runs one read barrier and records its result. It finishes within <see cref="LoomOptions.RequestTimeout"/>, or
    /// when the store closes.
    /// </summary>
    private async Task ConfirmAsync()
    {
        try
        {
            await store.ConfirmAsync(CancellationToken.None).ConfigureAwait(false);
            problem = null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            problem = $"{Unconfirmed} {exception.Message}";
        }
    }
}
