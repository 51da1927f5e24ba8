namespace Loom.Raft.Host;

/// <summary>Makes calls wait that arrive before the cluster has formed and this member has opened its state.</summary>
internal sealed class FormationWait(RaftHost host, RaftNodeOptions options)
{
    /// <summary>The max number of waiting calls. A further call is refused (rule P5).</summary>
    public const int MaxCalls = 4096;

    private int calls;

    /// <summary>Completes when this member can take calls, and throws if that takes too long.</summary>
    /// <remarks>
    /// A call waits three election timeouts for the cluster, as it would for a leader (rule N5), plus the time for
    /// which an empty directory listens first (rule N6). Once the cluster has formed, the call may wait for one more
    /// request timeout, because the member is then only opening its state, which ends by itself.
    /// </remarks>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        if (host.IsFormed)
        {
            return;
        }
        try
        {
            if (Interlocked.Increment(ref calls) > MaxCalls)
            {
                throw CallErrors.Of(RaftErrorCode.Overloaded, WriteOutcome.NotApplied);
            }
            TimeSpan forCluster = TimeSpan.FromTicks(
                Math.Min(options.RequestTimeout.Ticks, (3 * options.ElectionTimeout.Ticks) + (host.ListenTime / 100))
            );
            if (await IsOpenWithinAsync(forCluster, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
            if (host.FormedAt == 0)
            {
                throw new RaftException(
                    RaftErrorCode.NoQuorum,
                    options.Seeds.Count > 0 ? $"This observer has no state yet: {host.Problem?.TrimEnd('.')}."
                        : host.Status().HeardClusterId != 0 ? $"This member has no data: {host.Problem}."
                        : $"The cluster has not formed yet: {host.Problem ?? "the last members are being heard"}."
                );
            }
            TimeSpan sinceFormed = TimeSpan.FromTicks((host.Now - host.FormedAt) / 100);
            if (
                sinceFormed < options.RequestTimeout
                && await IsOpenWithinAsync(options.RequestTimeout - sinceFormed, cancellationToken)
                    .ConfigureAwait(false)
            )
            {
                return;
            }
            throw new RaftException(
                RaftErrorCode.NoQuorum,
                "The cluster has formed, and this member is still opening its state. Call it again, or another member."
            );
        }
        finally
        {
            _ = Interlocked.Decrement(ref calls);
        }
    }

    private async Task<bool> IsOpenWithinAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(limit);
        try
        {
            await host.Board.WaitAsync(static status => status.ClusterId != 0, timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException)
        {
            return cancellationToken.IsCancellationRequested ? throw CallErrors.CancelledBefore() : false;
        }
    }
}
