namespace Loom.Administration;

/// <summary>A setting of the cluster, which can change while the cluster runs.</summary>
/// <param name="Name">read-leases, placement-goal, quota, history, autopilot-failover-delay, autopilot-removal-delay,
/// preferred-datacenters or feature-level.</param>
/// <param name="Value">What this member goes by, such as "8GiB". It can be given to a change as it is.</param>
/// <param name="IsShared">The cluster keeps the value, and all members go by it. False: each member goes by its own
/// options, because they differed.</param>
/// <param name="Allowed">Which values a change takes, in words for people.</param>
public sealed record ClusterSetting(string Name, string Value, bool IsShared, string Allowed);
