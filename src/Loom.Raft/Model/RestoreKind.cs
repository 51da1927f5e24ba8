namespace Loom.Raft.Model;

/// <summary>How a restored cluster relates to the cluster that made the backup, its original (rule H5).</summary>
/// <remarks>The values are stored and sent as a part of the origin, so never renumber them.</remarks>
internal enum RestoreKind : byte
{
    /// <summary>The cluster replaces its original, or was not restored at all.</summary>
    NoCopy = 0,

    /// <summary>A copy whose own token keeps the members and observers of the original out.</summary>
    Copy = 1,

    /// <summary>A copy that has kept a token of its original, so that the token cannot tell the two apart.</summary>
    CopyWithSameToken = 2,
}

/// <summary>
/// Builds and reads an <i>origin</i>, the number that identifies the restore from which a cluster started. Its two
/// highest bits are the <see cref="RestoreKind"/>, so each hello shows a copy, even before that copy has formed.
/// </summary>
internal static class RestoreOrigin
{
    /// <summary>What a <see cref="RestoreKind.CopyWithSameToken"/> tells a member or an observer that it refuses.</summary>
    public const string SameTokenAdvice =
        "a restored copy that has kept the token of its original, so it takes no observer and no empty data directory, which may be the original's. "
        + "For a cluster of its own, restore it with a new --initial-cluster-token (LoomOptions.ClusterToken). To take the original's place, restore it with --replaces (LoomOptions.ReplacesCluster)";

    private const int HashBits = 62;

    /// <summary>Returns the origin for a hash of the restored state. It is never 0, which means "not restored".</summary>
    public static ulong Of(ulong hash, RestoreKind kind) =>
        ((ulong)kind << HashBits) | Math.Max(1, hash & ((1UL << HashBits) - 1));

    public static RestoreKind KindOf(ulong origin) => (RestoreKind)(origin >> HashBits);

    public static bool IsCopy(ulong origin) => KindOf(origin) != RestoreKind.NoCopy;
}
