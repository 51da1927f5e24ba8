namespace Loom.Administration;

/// <summary>A setting that <see cref="ILoomCluster.ChangeSettingAsync"/> can change while the cluster runs.</summary>
public sealed record ClusterSetting
{
    internal ClusterSetting(string name, string value, bool isClusterWide, string allowedValues)
    {
        Name = name;
        Value = value;
        IsClusterWide = isClusterWide;
        AllowedValues = allowedValues;
    }

    /// <summary>
    /// The name of the setting: read-leases, placement-goal, quota, history, autopilot-failover-delay,
    /// autopilot-removal-delay, preferred-datacenters or feature-level.
    /// </summary>
    public string Name { get; }

    /// <summary>The value that this member uses, such as "8GiB", in the form that a change accepts.</summary>
    public string Value { get; }

    /// <summary>
    /// True if the cluster stores the value, and all members use it. False if each member uses its own options, because
    /// those differed.
    /// </summary>
    public bool IsClusterWide { get; }

    /// <summary>Which values a change accepts, as text for people.</summary>
    public string AllowedValues { get; }
}
