namespace Loom.Raft;

/// <summary>
/// The memory that a replica needs to load a snapshot, as the sender has measured it in its own state (rule S13). It is
/// 0 if the sender does not say.
/// </summary>
/// <param name="Bytes">The memory at the peak of the load, without the caches of the receiver.</param>
/// <param name="HistoryBytes">The part of it that a compaction would free.</param>
/// <param name="SkippableBytes">The part of that history which an observer can leave out (rule S10).</param>
internal readonly record struct LoadMemory(long Bytes, long HistoryBytes, long SkippableBytes);
