using Loom.Raft.Consensus;
using Loom.Raft.Replica;

namespace Loom.Raft.Observers;

/// <summary>What a source sends an observer: entries that it has applied, or none as a heartbeat.</summary>
/// <param name="Entries">Consecutive. The first ones may be known to the observer already.</param>
/// <param name="Hash">The source's rolling hash behind the last entry (S5). Zero without entries.</param>
/// <param name="Source">What the source knows of its cluster.</param>
internal sealed record FeedBatch(IReadOnlyList<Entry> Entries, UInt128 Hash, SourceView Source) : ReplicaEvent
{
    public long Bytes { get; } = FeedTail.SizeOf(Entries);
}

/// <summary>What a source knows of its cluster when it sends a batch.</summary>
/// <param name="Term">Its term.</param>
/// <param name="Leader">The leader that it follows or is; none during an election.</param>
/// <param name="Applied">The last entry that it has applied.</param>
/// <param name="LogTime">See <see cref="RaftNodeStatus.LogTime"/>.</param>
internal readonly record struct SourceView(long Term, MemberId Leader, long Applied, long LogTime);

/// <summary>The observer has a connection to this member now. None: it has lost its source.</summary>
internal sealed record SourceChanged(MemberId Source) : ReplicaEvent;

/// <summary>The observer has left its history. Its next snapshot is of another one (H3).</summary>
internal sealed record HistoryLeft : ReplicaEvent;

/// <summary>The source has responded to a round of reads.</summary>
internal sealed record ReadIndexReceived(ReadResponse Response) : ReplicaEvent;
