namespace Loom.Raft;

/// <summary>An entry that the machine must apply.</summary>
/// <param name="Index">Its index. It grows strictly, but for writes that share an entry (<see cref="Part"/>).</param>
/// <param name="Term">Its term.</param>
/// <param name="ClusterTime">Cluster time, ns since formation: the only clock that apply may read.</param>
/// <param name="Kind">Command: no other kind is the machine's yet.</param>
/// <param name="Payload">The application's bytes, checksum verified. Valid as long as referenced; never
/// changed.</param>
/// <param name="WantsResult">A caller on this replica waits, so fill <see cref="ApplyResult.Result"/>. Must not
/// influence the state.</param>
public readonly record struct CommittedEntry(
    long Index,
    long Term,
    long ClusterTime,
    EntryKind Kind,
    ReadOnlyMemory<byte> Payload,
    bool WantsResult
)
{
    /// <summary>0: it is the whole entry. Else it is one write of a shared entry, and this is its number, from 1 on (P7).</summary>
    internal int Part { get; init; }
}
