namespace Loom.Raft;

/// <summary>
/// One entry of the replicated log. The consensus core writes its header, and the proposer makes its body.
/// </summary>
/// <param name="Index">The position in the log. The first entry has index 1.</param>
/// <param name="Term">The term of the leader that appended the entry, set at the moment of the append.</param>
/// <param name="Kind">What the entry is for.</param>
/// <param name="ClusterTime">The cluster time of the append, in nanoseconds since the cluster was formed. It never
/// decreases along the log.</param>
/// <param name="Body">The proposer's bytes (see Proposals/Envelope). The garbage collector owns them, and they never
/// change after the append.</param>
internal readonly record struct Entry(
    long Index,
    long Term,
    EntryKind Kind,
    long ClusterTime,
    ReadOnlyMemory<byte> Body
);
