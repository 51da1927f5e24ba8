using Loom.Raft;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.Store.Hosting;

/// <summary>What a health check asks.</summary>
internal enum LoomHealthProbe
{
    /// <summary>This member has not failed: restarting it would not help.</summary>
    Live,

    /// <summary>
    /// This member knows a leader, has passed a read barrier, and has applied nearly all that it knows to be committed:
    /// send it traffic.
    /// </summary>
    Ready,

    /// <summary>A quorum was heard lately: writes work.</summary>
    Quorum,
}

/// <summary>Health of this replica, with role, term, lag and datacenters as data.</summary>
internal sealed class LoomHealthCheck(StoreStart start, LoomHealthProbe request) : IHealthCheck
{
    /// <summary>Entries that a replica may be behind and still be ready.</summary>
    public const long ReadyLag = 1000;

    private static readonly byte[] AnyKey = [0];

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        LoomStatus? status = start.Status;
        HealthCheckResult result = Check(status, request);
        if (request != LoomHealthProbe.Ready)
        {
            return result;
        }

        if (result.Status != HealthStatus.Healthy)
        {
            start.Freshness.Forget();
            return status is null && start.Awaited is { } awaited ? HealthCheckResult.Unhealthy(awaited) : result;
        }

        return (Refusal() ?? await start.Freshness.CheckAsync(cancellationToken).ConfigureAwait(false)) is { } refusal
            ? HealthCheckResult.Unhealthy(refusal, null, result.Data)
            : result;
    }

    /// <summary>
    /// The host's configuration may not be there yet. And a member that waits for another one's state, or whose own was
    /// found to differ, knows its leader well and serves nothing.
    /// </summary>
    private string? Refusal()
    {
        if (start.Awaited is { } awaited)
        {
            return awaited;
        }

        try
        {
            _ = start.Store.Get(AnyKey);
            return null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return exception.Message;
        }
    }

    internal static HealthCheckResult Check(LoomStatus? status, LoomHealthProbe request)
    {
        if (status is null)
        {
            return request == LoomHealthProbe.Live
                ? HealthCheckResult.Healthy("The store is being opened.")
                : HealthCheckResult.Unhealthy("The store is not open yet.");
        }

        string? error = Error(status, request);
        IReadOnlyDictionary<string, object> data = Data(status);
        return error is null
            ? HealthCheckResult.Healthy(status.Placement, data)
            : HealthCheckResult.Unhealthy(error, null, data);
    }

    private static string? Error(LoomStatus status, LoomHealthProbe request)
    {
        if (status.Raft.Failure is { } failure)
        {
            return $"This member failed: {failure}";
        }

        if (request == LoomHealthProbe.Live)
        {
            return null;
        }

        if (status.Raft.Role is NodeRole.Stopped or NodeRole.Forming)
        {
            return status.Raft.Problem ?? $"This member is {NodeRoleText.Of(status.Raft.Role)}.";
        }

        if (status.Raft.NoQuorum || status.Raft.Leader.IsNone)
        {
            return "No leader with a quorum is known: writes and linearizable reads wait; local reads work.";
        }

        long lag = Lag(status);
        return request == LoomHealthProbe.Ready && lag > ReadyLag
            ? $"This replica is {lag} entries behind what it knows to be committed."
            : null;
    }

    private static long Lag(LoomStatus status) => Math.Max(0, status.Raft.CommitIndex - status.Raft.AppliedIndex);

    private static SortedDictionary<string, object> Data(LoomStatus status)
    {
        Member? self = status.Configuration.Find(status.Raft.MemberId);
        return new SortedDictionary<string, object>(StringComparer.Ordinal)
        {
            ["role"] = NodeRoleText.Of(status.Raft.Role),
            ["term"] = status.Raft.Term,
            ["leader"] = status.Raft.Leader.ToString(),
            ["lag"] = Lag(status),
            ["revision"] = status.Revision.Number,
            ["datacenter"] = self?.Datacenter ?? status.Raft.ObserverDatacenter ?? "",
            ["datacenters"] = string.Join(
                ",",
                status
                    .Configuration.Members.Select(member => member.Datacenter)
                    .Distinct()
                    .Order(StringComparer.Ordinal)
            ),
            ["placement"] = status.Placement,
        };
    }
}
