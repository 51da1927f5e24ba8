using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// The cluster lacks entries that this member knows to be committed. No fault that Loom tolerates leads there: a quorum
/// has forgotten them, as after old copies of its directories were put back. This member may be the last that has them.
/// </summary>
internal static class LostWrites
{
    /// <param name="first">The first entry that is known to differ.</param>
    /// <param name="commit">This member's commit index.</param>
    public static RaftException From(long first, long commit) =>
        new LostWritesException(
            $"The cluster lacks writes that this member holds as committed: its entry {first} differs, and entries up to {commit} are committed here. "
                + "Other members may have been started from old copies of their directories. "
                + "Keep this data directory: it may hold the only copy of acknowledged writes, and loom recover can read it. "
                + "To join the cluster without them, start this member with another, empty directory."
        );
}
