using Loom.Raft;

namespace Loom.Store;

/// <summary>What a restore did, or would do.</summary>
public sealed record LoomRestoreReport
{
    /// <summary>The backup.</summary>
    public required LoomBackupReport Backup { get; init; }

    /// <summary>Where the member's data is.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The member.</summary>
    public required string Name { get; init; }

    /// <summary>The members of the new cluster, as listed.</summary>
    public required Configuration Members { get; init; }

    /// <summary>Revision with which it begins.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Its compacted revision, -1: never compacted.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>Its epoch.</summary>
    public required long Epoch { get; init; }

    /// <summary>Records in it.</summary>
    public required long Records { get; init; }

    /// <summary>
    /// The new cluster has the token of the backup's cluster. Then the old members must stay stopped: a member that is
    /// started with an empty directory cannot always tell the two clusters apart.
    /// </summary>
    public bool HasOldToken { get; init; }

    /// <summary>
    /// The settings of the backup's cluster that differ from the options of this restore. A restore does not carry them
    /// over: the new cluster takes its settings from the options of its first start.
    /// </summary>
    public IReadOnlyList<ClusterSetting> OldSettings { get; init; } = [];
}
