namespace Loom.Raft;

/// <summary>A committed write that the state machine must apply.</summary>
/// <param name="Index">The index of the log entry. It grows from one write to the next, except that writes which share
/// an entry have the same index.</param>
/// <param name="Term">The term of the log entry.</param>
/// <param name="ClusterTime">The time that the leader wrote into the entry, in ns since the cluster was formed. It is
/// the only clock that apply may read.</param>
/// <param name="Kind">The kind of the entry. So far the state machine gets only commands.</param>
/// <param name="Payload">The application's bytes, whose checksum has been verified. They never change, and stay valid
/// for as long as they are referenced.</param>
/// <param name="WantsResult">True if a caller on this replica waits, so that <see cref="ApplyResult.Result"/> must be
/// filled. It differs between replicas, so it must not influence the state.</param>
public readonly record struct CommittedEntry(
    long Index,
    long Term,
    long ClusterTime,
    EntryKind Kind,
    ReadOnlyMemory<byte> Payload,
    bool WantsResult
)
{
    /// <summary>
    /// The number of this write among several that share one log entry, from 1 on, or 0 if the write has its entry to
    /// itself (rule P7).
    /// </summary>
    internal int Part { get; init; }
}
