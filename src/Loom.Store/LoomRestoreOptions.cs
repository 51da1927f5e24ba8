namespace Loom.Administration;

/// <summary>
/// How <c>LoomBackup.RestoreAsync</c> restores a backup. The defaults are right for recovering a lost cluster.
/// </summary>
public sealed class LoomRestoreOptions
{
    /// <summary>
    /// The number that is added to the backup's revision; all earlier history then counts as compacted. Clients of the
    /// old cluster may have seen revisions above the backup's, and must not meet the same numbers with other content.
    /// Give all members the same value. The default is <see cref="LoomBackup.DefaultRevisionBump"/>.
    /// </summary>
    /// <remarks>
    /// Zero keeps the revision and the history. Use it only for a copy, such as one for tests: no observer or client of
    /// the old cluster follows such a copy.
    /// </remarks>
    public long RevisionBump { get; init; } = LoomBackup.DefaultRevisionBump;

    /// <summary>
    /// Whether to only verify the backup and the options, and report what would be done, without writing anything.
    /// </summary>
    public bool DryRun { get; init; }

    /// <summary>
    /// Receives the share of the work that is done, from 0 to 1, on threads of the pool. The first half verifies the
    /// backup, and the second half writes the data directory.
    /// </summary>
    public IProgress<double>? Progress { get; init; }
}
