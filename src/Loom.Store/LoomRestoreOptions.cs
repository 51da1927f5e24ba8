using Loom.Store.Backups;

namespace Loom.Administration;

/// <summary>
/// How <c>LoomBackup.RestoreAsync</c> restores a backup. By default it makes a copy of the newest state.
/// </summary>
public sealed class LoomRestoreOptions
{
    /// <summary>
    /// The id of the lost cluster that the new one replaces (<see cref="LoomBackupFile.ClusterId"/>). The new cluster then
    /// takes over its observers, its clients and its archive, and stops its members. If this is null,
    /// <see cref="LoomOptions.ReplacesCluster"/> counts. Without both, the new cluster is a copy, which does none of that.
    /// </summary>
    public ulong? ReplacesCluster { get; init; }

    /// <summary>
    /// The time whose state is restored from an archive. If this is null, <see cref="LoomOptions.RestoreAt"/> counts.
    /// Without both, the newest state is restored.
    /// </summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The revision whose state is restored from an archive, in place of <see cref="Time"/>.</summary>
    public Revision? Revision { get; init; }

    /// <summary>
    /// Whether a state may be restored although the archive shows a later erase, so that erased values may come back.
    /// <see cref="LoomOptions.RestoreWithErased"/> allows that too.
    /// </summary>
    public bool WithErased { get; init; }

    /// <summary>Gets the steps of the restore, in place of <see cref="Progress"/>.</summary>
    internal RestoreProgress? Steps { get; init; }

    /// <summary>Whether the caller has just found that the cluster can be replaced.</summary>
    internal bool IsObstacleChecked { get; init; }

    /// <summary>Further paths on this machine that hold the restored values, which a later erase should name.</summary>
    internal IReadOnlyList<string> OtherCopies { get; init; } = [];

    /// <summary>
    /// The number that is added to the backup's revision; all earlier history then counts as compacted. Clients of the
    /// old cluster may have seen revisions above the backup's, and must not meet the same numbers with other content.
    /// Give all members the same value. The default is <see cref="LoomBackup.DefaultRevisionBump"/>.
    /// </summary>
    /// <remarks>
    /// Zero keeps the revision and the history. Only a copy may have it.
    /// </remarks>
    public long RevisionBump { get; init; } = LoomBackup.DefaultRevisionBump;

    /// <summary>
    /// Whether to only verify the backup and the options, and report what would be done, without writing anything.
    /// </summary>
    public bool DryRun { get; init; }

    /// <summary>
    /// Receives the share of the work that is done, from 0 to 1, on threads of the pool. That work is to verify
    /// the backup, to replay the log of an archive, and to write the data directory.
    /// </summary>
    public IProgress<double>? Progress { get; init; }
}
