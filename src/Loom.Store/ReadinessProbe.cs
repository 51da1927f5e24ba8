using Loom.Raft;
using Loom.Store.Inspection;
using Loom.Store.Reads;

namespace Loom;

/// <summary>
/// Decides <c>/readyz</c>, <c>/lb/…</c> and the health check <c>loom-ready</c>. A probe fails only if another server
/// would do better (rule N7).
/// </summary>
/// <remarks>
/// If all members failed their probes for a slow disk that they all have, a load balancer would turn a slow cluster
/// into a dead one. So a member on which calls wait first asks the others how long calls wait there.
/// </remarks>
internal sealed class ReadinessProbe(ILoomReplica store)
{
    private const string Unconfirmed = "This replica has not yet confirmed that it has what the cluster has committed.";
    private const string Slow = "This replica needs more than a second to confirm that it is current.";

    /// <summary>
    /// Another member does better if it is this many times as fast. With equal disks, a call may wait for three flushes
    /// on one member while another reports the time of one.
    /// </summary>
    private const int BetterFactor = 5;

    /// <summary>The wait for the barrier, and again for the other members. Balancers give a probe one second.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan SlowBarrier = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private Task<TimeSpan>? asking;
    private volatile bool isConfirmed;

    /// <summary>The barriers of the store, which must be open.</summary>
    public ReplicaFreshness Freshness =>
        store is LoomStore own ? own.Replica.Freshness : field ??= new(store.ConfirmAsync);

    /// <summary>Returns why callers should use another server, or null if this one is ready.</summary>
    public async Task<string?> RefusalAsync(bool isStopping, CancellationToken cancellationToken)
    {
        if (Readiness.Refusal(store, isStopping) is { } refusal)
        {
            // The replica may miss any number of writes now, so earlier barriers no longer count.
            isConfirmed = false;
            return refusal;
        }

        FreshnessReading reads = await RefreshAsync(cancellationToken).ConfigureAwait(false);
        RaftNodeStatus raft = store.Status.Raft;
        string? stall = Readiness.OwnStall(raft);
        if (!isConfirmed)
        {
            return stall ?? reads.Failure ?? raft.Problem ?? Unconfirmed;
        }

        // An observer cannot ask the members, and a barrier that fails at once was refused and not delayed.
        bool isSlow = reads.Delay > SlowBarrier;
        if (raft.IsObserver || (reads.Failure is not null && !isSlow))
        {
            return stall ?? reads.Failure;
        }

        if (stall is null && !isSlow)
        {
            return null;
        }

        TimeSpan best = await BestOtherDelayAsync(raft).ConfigureAwait(false);
        return best < CallDelay.Of(raft, reads) / BetterFactor ? stall ?? reads.Failure ?? Slow : null;
    }

    /// <summary>Starts a barrier, waits briefly for it, and returns what the barriers have shown.</summary>
    public async Task<FreshnessReading> RefreshAsync(CancellationToken cancellationToken)
    {
        // Without a confirmation the probe would fail anyway, so it may as well wait longer.
        await ConfirmAsync()
            .WaitAsync(isConfirmed ? StepTimeout : SlowBarrier, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Freshness.Reading;
    }

    private async Task ConfirmAsync()
    {
        ReplicaFreshness freshness = Freshness;
        await freshness.RefreshAsync().ConfigureAwait(false);
        if (freshness.Reading.Failure is null)
        {
            isConfirmed = true;
        }
    }

    /// <summary>Returns the shortest delay among the members that this one hears. Probes share one round.</summary>
    private Task<TimeSpan> BestOtherDelayAsync(RaftNodeStatus raft)
    {
        lock (gate)
        {
            asking = asking is { IsCompleted: false } ? asking : AskOthersAsync(raft);
            return asking;
        }
    }

    private async Task<TimeSpan> AskOthersAsync(RaftNodeStatus raft)
    {
        TimeSpan?[] delays = await Task.WhenAll(raft.Peers.Where(peer => peer.IsHeard).Select(AskAsync))
            .ConfigureAwait(false);

        // If there are others and none responds, the fault is probably in this member's own links.
        return delays.Min() ?? (raft.Peers.Count == 0 ? TimeSpan.MaxValue : TimeSpan.Zero);
    }

    private async Task<TimeSpan?> AskAsync(PeerStatus peer)
    {
        try
        {
            return CallDelay.Read(
                await store.Cluster.Rpc.CallAsync(peer.Id, CallDelay.Topic, default, StepTimeout).ConfigureAwait(false)
            );
        }
        catch (Exception exception) when (exception is LoomException or RaftException or ObjectDisposedException)
        {
            // The member was removed meanwhile, or the store closes.
            return null;
        }
    }
}
