namespace Loom.Raft.Log;

/// <summary>
/// The entry after which a new log starts. For a cluster that starts from a backup, it is the backup's last entry. The
/// default value means an empty cluster.
/// </summary>
/// <param name="Index">The index of that entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="ClusterTime">The cluster time in that entry (rule T5).</param>
internal readonly record struct LogStart(long Index, long Term, long ClusterTime);
