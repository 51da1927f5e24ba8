using Loom.Raft.Consensus;
using Loom.Raft.Replica;

namespace Loom.Raft.Observers;

/// <summary>
/// A message from a source to its observer, with entries that the source has applied. A batch without entries is a
/// heartbeat.
/// </summary>
/// <param name="Entries">Consecutive entries. The observer may already have the first ones.</param>
/// <param name="Hash">The source's rolling hash after the last entry (rule S5). It is zero if there are no
/// entries.</param>
/// <param name="Source">What the source knows of its cluster.</param>
internal sealed record FeedBatch(IReadOnlyList<Entry> Entries, UInt128 Hash, SourceView Source) : ReplicaEvent
{
    public long Bytes { get; } = FeedTail.SizeOf(Entries);
}

/// <summary>What a source knows of its cluster when it sends a batch.</summary>
/// <param name="Term">The source's current term.</param>
/// <param name="Leader">The leader that the source follows or is. It is None during an election.</param>
/// <param name="Applied">The index of the last entry that the source has applied.</param>
/// <param name="LogTime">The source's <see cref="RaftNodeStatus.LogTime"/>.</param>
internal readonly record struct SourceView(long Term, MemberId Leader, long Applied, long LogTime);

/// <summary>
/// The event that the observer is now connected to this source. The id is None if the observer has lost its source.
/// </summary>
internal sealed record SourceChanged(MemberId Source) : ReplicaEvent;

/// <summary>The event that the source has responded to the observer's request for a read index.</summary>
internal sealed record ReadIndexReceived(ReadResponse Response) : ReplicaEvent;
