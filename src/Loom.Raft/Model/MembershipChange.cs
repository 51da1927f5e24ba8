namespace Loom.Raft;

/// <summary>
/// A change of the members of a running cluster. All of its steps take effect together, or none does.
/// </summary>
/// <remarks>
/// Until the change is committed, each decision needs a majority of both the old and the new voters. A step that is
/// already done changes nothing, so it is safe to retry the same change.
/// </remarks>
/// <param name="Steps">The steps of the change. There must be at least one, and at most one for each member.</param>
public sealed record MembershipChange(IReadOnlyList<MemberStep> Steps)
{
    /// <summary>
    /// The <see cref="AcceptRisk"/> of calls through etcd's API, which has no field for a reason. It allows a change
    /// after which the cluster tolerates fewer failures, but never one after which a single datacenter could
    /// acknowledge writes alone.
    /// </summary>
    public const string EtcdReason = "a call of etcd's API";

    /// <summary>
    /// The caller's reason for accepting a risky change, which the leader logs. Without a reason, the cluster refuses a
    /// change after which it would survive the loss of fewer datacenters or members, or after which one datacenter
    /// could acknowledge writes alone. The default is null.
    /// </summary>
    public string? AcceptRisk { get; init; }

    /// <summary>
    /// The cluster-wide setting to change and its new value, or null if members change. A change of a setting has no
    /// steps (rule E13).
    /// </summary>
    internal (string Name, string Value)? Setting { get; init; }
}
