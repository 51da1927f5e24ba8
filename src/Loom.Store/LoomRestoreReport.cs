using Loom.Raft;

namespace Loom.Administration;

/// <summary>What a restore did, or would do.</summary>
public sealed record LoomRestoreReport
{
    /// <summary>The backup.</summary>
    public required LoomBackupReport Backup { get; init; }

    /// <summary>Where the member's data is.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The member.</summary>
    public required string MemberName { get; init; }

    /// <summary>The members of the new cluster, as listed.</summary>
    public required Configuration Members { get; init; }

    /// <summary>Revision with which it begins.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Its compacted revision, -1: never compacted.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>Its epoch.</summary>
    public required long Epoch { get; init; }

    /// <summary>Records in it.</summary>
    public required long RecordCount { get; init; }

    /// <summary>
    /// The new cluster has the token of the backup's cluster. Then the old members must stay stopped: a member that is
    /// started with an empty directory cannot always tell the two clusters apart.
    /// </summary>
    public bool ReusesClusterToken { get; init; }

    /// <summary>
    /// The settings that the new cluster keeps of the backup. At its first start, a value on which the options of all voters
    /// agree replaces one, unless it is the default. The placement goal is "majority" if all voters are in one datacenter.
    /// </summary>
    public IReadOnlyList<ClusterSetting> Settings { get; init; } = [];

    internal string SettingsText => string.Join(", ", Settings.Select(one => $"{one.Name} '{one.Value}'"));

    /// <summary>What the operator may not expect of the new cluster.</summary>
    internal IEnumerable<string> Warnings()
    {
        if (Backup.KeyCount == 0)
        {
            yield return "the backup holds no key, so the new cluster is empty";
        }

        if (Backup.LostValueCount > 0)
        {
            yield return $"{Backup.LostValueCount} keys have no value, because no member had a good copy. Run loom doctor, which names them. An older backup may have them";
        }

        if (Backup.Configuration.Goal == PlacementGoal.TwoDatacenters && Members.Goal == PlacementGoal.Majority)
        {
            yield return "the placement goal is majority now. Once voters are in two datacenters, run: loom config set placement-goal two-datacenters";
        }
    }
}
