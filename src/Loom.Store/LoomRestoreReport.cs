using Loom.Raft;
using Loom.Raft.Model;

namespace Loom.Administration;

/// <summary>Describes what a restore did or, in a dry run, would do.</summary>
public sealed record LoomRestoreReport
{
    /// <summary>The backup that was restored.</summary>
    public required LoomBackupReport Backup { get; init; }

    /// <summary>The id of the cluster that the new one replaces, or null if the new one is a copy.</summary>
    public ulong? ReplacedCluster { get; init; }

    /// <summary>The data directory of the restored member.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The name of the restored member.</summary>
    public required string MemberName { get; init; }

    /// <summary>The members of the new cluster, as the options of the restore list them.</summary>
    public IReadOnlyList<LoomMember> Members
    {
        get => field ?? LoomMember.AllOf(Configuration);
        init;
    }

    internal Configuration Configuration { get; init; } = Configuration.Empty;

    /// <summary>The revision at which the new cluster starts: the backup's revision plus the revision bump.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The revision up to which the new cluster's history is compacted, or -1 if it is not.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>The epoch of the new cluster, which is higher than the backup's.</summary>
    public required long Epoch { get; init; }

    /// <summary>
    /// The number of versions of keys that the new cluster stores. After a revision bump, that is one for each key.
    /// </summary>
    public required long RecordCount { get; init; }

    /// <summary>
    /// Whether the new cluster has the same cluster token as the backup's cluster. If so, the old members must stay
    /// stopped: a member that is started with an empty directory cannot always tell the two clusters apart.
    /// </summary>
    public bool ReusesClusterToken { get; init; }

    /// <summary>
    /// The settings that the new cluster keeps of the backup. At its first start, a value on which the options of all
    /// voters agree replaces one, unless it is the default. The placement goal is "majority" if all voters are in one
    /// datacenter.
    /// </summary>
    public IReadOnlyList<ClusterSetting> Settings { get; init; } = [];

    /// <summary>Whether the archive of the replaced cluster has later writes than the restored state.</summary>
    internal bool LeavesOutWrites { get; init; }

    /// <summary>Whether the operator has allowed a state from before an erase.</summary>
    internal bool MayHaveErasedValues { get; init; }

    internal string SettingsText => string.Join(", ", Settings.Select(one => $"{one.Name} '{one.Value}'"));

    /// <summary>Returns a warning for each way in which the new cluster may surprise the operator.</summary>
    internal IEnumerable<string> Warnings()
    {
        if (ReplacedCluster is null)
        {
            yield return $"the new cluster is a copy: observers and clients of the cluster {Backup.ClusterId:x} refuse it. If that cluster is lost, name it (LoomOptions.ReplacesCluster): restore into an empty directory with --replaces {Backup.ClusterId:x}";
        }

        if (
            ReplacedCluster is null
            && ReusesClusterToken
            && Configuration.Members.Any(member => member.PeerUrls.Count > 0)
        )
        {
            yield return $"the new cluster is {RestoreOrigin.SameTokenAdvice}";
        }

        if (LeavesOutWrites)
        {
            yield return "the archive has later writes, which the new cluster lacks, and NextIdAsync will return their ids again. If you want them, restore again without a time (--at, --restore-at, LoomOptions.RestoreAt)";
        }

        if (MayHaveErasedValues)
        {
            yield return "erased values may be back. Delete them again, and then run: loom erase";
        }

        if (Backup.KeyCount == 0)
        {
            yield return "the backup holds no key, so the new cluster is empty";
        }

        if (Backup.LostValueCount > 0)
        {
            yield return $"{Backup.LostValueCount} keys have no value, because no member had a good copy. Run loom doctor, which names them. An older backup may have them";
        }

        if (Backup.Configuration.Goal == PlacementGoal.TwoDatacenters && Configuration.Goal == PlacementGoal.Majority)
        {
            yield return "the placement goal is majority now. Once voters are in two datacenters, run: loom config set placement-goal two-datacenters";
        }
    }
}
