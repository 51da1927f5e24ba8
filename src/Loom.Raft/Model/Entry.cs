namespace Loom.Raft;

/// <summary>
/// One entry of the replicated log: a header written by the core and a body made by the proposer.
/// </summary>
/// <param name="Index">Position in the log; the first entry has index 1.</param>
/// <param name="Term">Term of the leader that appended it, stamped in the step that appends.</param>
/// <param name="Kind">What it is for.</param>
/// <param name="ClusterTime">Cluster time in nanoseconds since the cluster was formed; never decreases along the
/// log.</param>
/// <param name="Body">The proposer's bytes (see Proposals/Envelope). GC-owned and never changed after the
/// append.</param>
internal readonly record struct Entry(
    long Index,
    long Term,
    EntryKind Kind,
    long ClusterTime,
    ReadOnlyMemory<byte> Body
);
