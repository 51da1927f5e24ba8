using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Builds the error for a member that finds that the cluster lacks entries which it knows to be committed (rule E16).
/// </summary>
/// <remarks>
/// No fault that Loom tolerates leads there. A quorum must have forgotten the entries, for example because old copies
/// of its data directories were put back. This member may be the last one that has them.
/// </remarks>
internal static class LostWrites
{
    /// <summary>
    /// Returns the error that stops this member because the cluster lacks entries that are committed here. It tells the
    /// operator to keep its data directory.
    /// </summary>
    /// <param name="first">The index of the first entry that is known to differ.</param>
    /// <param name="commit">This member's commit index.</param>
    public static RaftException From(long first, long commit) =>
        new LostWritesException(
            $"The cluster lacks writes that this member holds as committed: its entry {first} differs, and entries up to {commit} are committed here. "
                + "Other members may have been started from old copies of their directories. "
                + "Keep this data directory: it may hold the only copy of acknowledged writes, and loom recover can read it. "
                + "To join the cluster without them, start this member with another, empty directory."
        );
}
