namespace Loom.Raft;

/// <summary>
/// A change of the members of a running cluster. All steps take effect together, or none does: the cluster decides with
/// the majorities of the voters before and after until the change is committed.
/// A step that is done already changes nothing, so the same change may be asked for again.
/// </summary>
/// <param name="Steps">What to do; at least one step, and one for each member.</param>
public sealed record MembershipChange(IReadOnlyList<MemberStep> Steps)
{
    /// <summary>
    /// The reason that calls of etcd's API give, since they have no field for one. It accepts that less may be lost. It
    /// never accepts that one datacenter acknowledges writes alone.
    /// </summary>
    public const string EtcdReason = "a call of etcd's API";

    /// <summary>
    /// A change after which fewer datacenters or members may be lost is refused without a reason. So is one after
    /// which one datacenter could acknowledge writes alone. The reason goes into the log of the leader. Default null.
    /// </summary>
    public string? AcceptRisk { get; init; }

    /// <summary>A setting of the cluster and its new value (E13). Such a change has no steps. Null: none.</summary>
    internal (string Name, string Value)? Setting { get; init; }
}
