namespace Loom.Store.Hosting;

/// <summary>
/// Whether a replica has what its cluster has committed. Its own commit index does not tell: that of a replica which
/// catches up is only as far as its log. A read barrier tells, so each health check starts one unless one is under way.
/// The last barrier that has ended counts. A check that ends first does not cancel it, or a slow one would never count.
/// </summary>
internal sealed class ReplicaFreshness(ILoomReplica store)
{
    private const string Unconfirmed = "This replica has not yet confirmed that it has what the cluster has committed.";

    /// <summary>Probes of orchestrators end after a second by default.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new();
    private Task barrier = Task.CompletedTask;
    private volatile string? problem = Unconfirmed;

    /// <summary>The replica was seen without a leader, so it may have missed any number of writes.</summary>
    public void Forget() => problem = Unconfirmed;

    /// <returns>Why the replica may be behind; null: the last barrier has passed.</returns>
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

    /// <summary>Ends within <see cref="LoomOptions.RequestTimeout"/>, or when the store closes.</summary>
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
