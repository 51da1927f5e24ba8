using System.Globalization;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Model;

namespace Loom.AspNetCore.Health;

/// <summary>
/// The answer to a load balancer: whether to send traffic to this member, and the reason in one line.
/// </summary>
internal readonly record struct BalancerResponse(bool IsWell, string Reason);

/// <summary>
/// Tells a load balancer whether this member should get reads, writes, or traffic that is meant for the leader.
/// </summary>
/// <remarks>Each positive answer rests on a confirmation by the quorum, which is a read barrier (rule R1). That writes
/// no log entry, and all probes that wait at the same time share one round. A probe takes at most
/// <see cref="Timeout"/>.</remarks>
internal sealed class BalancerProbe(ILoomReplica store, HealthProbe health)
{
    /// <summary>
    /// How long a probe waits for the quorum. It is short, because balancers ask every second or two, and treat a
    /// member that does not answer as dead.
    /// </summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private static readonly BalancerResponse Stopping = new(false, "stopping");

    // When the last confirmed read barrier started, or 0 if there was none. Every write that was acknowledged until
    // then can be read here. It is in nanoseconds of the clock that also runs during a suspension (rule T1).
    private long currentAt;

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

        string? reason = Age() > bound / 2 ? await ConfirmAsync(cancellationToken) : null;

        TimeSpan age = Age();
        return age <= bound
            ? new(
                true,
                string.Create(CultureInfo.InvariantCulture, $"reads are at most {age.TotalMilliseconds:0} ms old")
            )
            : new(
                false,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"reads may be older than {bound.TotalMilliseconds:0} ms: {reason ?? "not confirmed in time"}"
                )
            );
    }

    /// <summary>
    /// Answers whether a write would succeed here: this member reaches a leader that has a quorum, and no alarm refuses
    /// puts. Any member takes writes, even a standby.
    /// </summary>
    public async ValueTask<BalancerResponse> WritesAsync(CancellationToken cancellationToken)
    {
        if (Refusal() is { } refusal)
        {
            return refusal;
        }

        if (health.Alarm(_ => false) is { } alarm)
        {
            return new(false, $"alarm {alarm}: puts are refused");
        }

        return await ConfirmAsync(cancellationToken) is { } reason
            ? new(false, reason)
            : new(true, $"writes go through {Leader()}");
    }

    /// <summary>
    /// Answers whether this member is the leader, as confirmed by its quorum. That serves programs that should run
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
        string? reason = await ConfirmAsync(cancellationToken);
        return reason is not null ? new(false, reason)
            : Leads() ? new(true, "leads")
            : new(false, $"{Leader()} leads");
    }

    private BalancerResponse? Refusal() =>
        health.Stopping ? Stopping
        : (health.PortFault() ?? health.LocalRead()) is { } unwell ? new BalancerResponse(false, unwell)
        : null;

    private TimeSpan Age() =>
        Volatile.Read(ref currentAt) is > 0 and long at
            ? TimeSpan.FromMicroseconds((MonotonicClock.Nanoseconds - at) / 1000)
            : TimeSpan.MaxValue;

    private bool Leads()
    {
        RaftNodeStatus status = store.Status.Raft;
        return status.Leader == status.MemberId && !status.NoQuorum;
    }

    private string Leader()
    {
        LoomStatus status = store.Status;
        Raft.Member? leader = status.Configuration.Find(status.Raft.Leader);
        return leader is null ? "no known member" : leader.Name + PlaceText.In(leader.Datacenter);
    }

    private async ValueTask<string?> ConfirmAsync(CancellationToken cancellationToken)
    {
        long began = MonotonicClock.Nanoseconds;
        string? reason = await health.LinearizableReadAsync(Timeout, cancellationToken);
        if (reason is null)
        {
            // A race between two probes is harmless. The clock never goes back, so either time is true.
            Volatile.Write(ref currentAt, Math.Max(1, began));
        }

        return reason;
    }
}
