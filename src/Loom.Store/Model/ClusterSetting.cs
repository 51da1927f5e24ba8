namespace Loom.Administration;

/// <summary>A setting that <see cref="ILoomCluster.ChangeSettingAsync"/> can change while the cluster runs.</summary>
public sealed record ClusterSetting
{
    /// <summary>
    /// The name of the setting: read-leases, read-lease-floor, placement-goal, quota, write-budget, history,
    /// autopilot-failover-delay, autopilot-removal-delay, preferred-datacenters or feature-level.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The value that this member uses, such as "8GiB", in the form that a change accepts.</summary>
    public required string Value { get; init; }

    /// <summary>
    /// True if the cluster stores the value, and all members use it. False if each member uses its own options, because
    /// those differed.
    /// </summary>
    public required bool IsClusterWide { get; init; }

    /// <summary>Which values a change accepts, as text for people.</summary>
    public required string AllowedValues { get; init; }
}
