using Loom.Raft;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Loom.Store.Hosting;

/// <summary>The question that a health check asks about a replica.</summary>
internal enum LoomHealthProbe
{
    /// <summary>
    /// The liveness probe, which passes unless this member has failed. While it passes, a restart would not help.
    /// </summary>
    Live,

    /// <summary>
    /// The readiness probe, which passes if this member should get traffic (<see cref="ReadinessProbe"/>).
    /// </summary>
    Ready,

    /// <summary>The probe that passes if a quorum was heard recently, so that writes should work.</summary>
    Quorum,
}

/// <summary>
/// Runs one health probe against this replica, and adds its role, term, lag and datacenters to the result's data.
/// </summary>
internal sealed class LoomHealthCheck(StoreStart start, LoomHealthProbe request, IHostApplicationLifetime? lifetime)
    : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        LoomStatus? status = start.Status;
        bool isStopping = lifetime?.ApplicationStopping.IsCancellationRequested == true;
        string? refusal = request switch
        {
            LoomHealthProbe.Live => status?.Raft.Failure is { } failure ? $"This member failed: {failure}" : null,
            LoomHealthProbe.Quorum => status is null ? start.Replica.Reason : WriteRefusal(status.Raft),
            _ => await start.Probe.RefusalAsync(isStopping, cancellationToken).ConfigureAwait(false),
        };
        SortedDictionary<string, object>? data = status is null ? null : Data(status);
        return refusal is null
            ? HealthCheckResult.Healthy(status?.FaultTolerance ?? start.Replica.Reason, data)
            : HealthCheckResult.Unhealthy(refusal, null, data);
    }

    private static string? WriteRefusal(RaftNodeStatus raft) =>
        Readiness.QuorumRefusal(raft) ?? (raft.ExpectsLeader ? null : Readiness.NoLeader);

    private static SortedDictionary<string, object> Data(LoomStatus status)
    {
        Member? self = status.Listed.Find(status.Raft.MemberId);
        return new SortedDictionary<string, object>(StringComparer.Ordinal)
        {
            ["role"] = ReplicaRoleText.Of(status.Raft.Role),
            ["term"] = status.Raft.Term,
            ["leader"] = status.Raft.Leader.ToString(),
            ["lag"] = Math.Max(0, status.Raft.CommitIndex - status.Raft.AppliedIndex),
            ["revision"] = status.Revision.Number,
            ["datacenter"] = self?.Datacenter ?? status.Raft.ObserverDatacenter ?? "",
            ["datacenters"] = string.Join(
                ",",
                status
                    .Configuration.Members.Select(member => member.Datacenter)
                    .Distinct()
                    .Order(StringComparer.Ordinal)
            ),
            ["placement"] = status.FaultTolerance,
        };
    }
}
