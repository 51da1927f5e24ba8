using System.Globalization;
using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Reads;

namespace Loom.AspNetCore.Health;

/// <summary>
/// The answer to a load balancer: whether to send traffic to this member, and the reason in one line.
/// </summary>
internal readonly record struct BalancerResponse(bool IsWell, string Reason);

/// <summary>
/// Tells a load balancer whether this member should get reads, writes, or traffic that is meant for the leader.
/// </summary>
internal sealed class BalancerProbe(ILoomReplica store, HealthProbe health)
{
    private static readonly BalancerResponse Stopping = new(false, "stopping");

    /// <summary>
    /// Answers whether local reads here are no older than <paramref name="bound"/>. It asks the quorum only when the
    /// last confirmation is older than half of that.
    /// </summary>
    public async ValueTask<BalancerResponse> ReadsAsync(TimeSpan bound, CancellationToken cancellationToken)
    {
        if (Refusal() is { } refusal)
        {
            return refusal;
        }

        FreshnessReading reads = health.Ready.Freshness.Reading;
        if (reads.Age is null || reads.Age > bound / 2)
        {
            reads = await health.Ready.RefreshAsync(cancellationToken);
        }

        TimeSpan age = reads.Age ?? TimeSpan.MaxValue;
        return age <= bound
            ? new(
                true,
                string.Create(CultureInfo.InvariantCulture, $"reads are at most {age.TotalMilliseconds:0} ms old")
            )
            : new(
                false,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"reads may be older than {bound.TotalMilliseconds:0} ms: {reads.Failure ?? "not confirmed in time"}"
                )
            );
    }

    /// <summary>
    /// Answers whether this member should get all kinds of calls. An alarm does not count, because it is active on
    /// every member, and the deletes that end it must get through. Any member takes writes, even a standby.
    /// </summary>
    public async ValueTask<BalancerResponse> WritesAsync(CancellationToken cancellationToken)
    {
        if (Refusal() is { } refusal)
        {
            return refusal;
        }

        return await health.RefusalAsync(cancellationToken) is { } reason
            ? new(false, reason)
            : new(true, $"writes go through {Leader()}");
    }

    /// <summary>
    /// Answers whether this member is the leader, and is ready. That serves programs that should run
    /// beside the leader, and traffic that should not be forwarded.
    /// </summary>
    public async ValueTask<BalancerResponse> LeadsAsync(CancellationToken cancellationToken)
    {
        if (Refusal() is { } refusal)
        {
            return refusal;
        }

        if (!Leads())
        {
            return new(false, $"{Leader()} leads");
        }

        // Check again after the confirmation, because another member may have given it as the new leader.
        string? reason = await health.RefusalAsync(cancellationToken);
        return reason is not null ? new(false, reason)
            : Leads() ? new(true, "leads")
            : new(false, $"{Leader()} leads");
    }

    private BalancerResponse? Refusal() =>
        health.Stopping ? Stopping
        : (health.PortFault() ?? health.LocalRead()) is { } unwell ? new BalancerResponse(false, unwell)
        : null;

    private bool Leads()
    {
        RaftNodeStatus status = store.Status.Raft;
        return status.Leader == status.MemberId && !status.NoQuorum;
    }

    private string Leader()
    {
        LoomStatus status = store.Status;
        Raft.Member? leader = status.Listed.Find(status.Raft.Leader);
        return leader is null ? "no known member" : leader.Name + PlaceText.In(leader.Datacenter);
    }
}
