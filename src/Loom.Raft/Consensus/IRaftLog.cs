using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>The log as the consensus core sees it, with all that was appended so far, whether flushed or not.</summary>
/// <remarks>
/// No call waits for the disk. Reads see each append at once, and a <see cref="LogFlushed"/> event later says that it
/// is durable. Log/DurableLog implements this interface, and tests of the core use a list.
/// </remarks>
internal interface IRaftLog : ILogTerms
{
    /// <summary>
    /// The index of the last entry, whether flushed or not. It equals <see cref="ILogTerms.BaseIndex"/> if the log is
    /// empty.
    /// </summary>
    long LastIndex { get; }

    /// <summary>
    /// The index up to which all entries are flushed here. An entry that was overwritten counts only once its latest
    /// write is flushed (rule L7).
    /// </summary>
    /// <remarks>
    /// Between an <see cref="Install"/> and its flush, the value may be below <see cref="ILogTerms.BaseIndex"/>. It
    /// then says how much of the same history the former log holds, as far as that is known to be committed.
    /// </remarks>
    long DurableIndex { get; }

    /// <summary>
    /// Returns consecutive entries from <paramref name="from"/> up to at most <paramref name="to"/>, inclusive. Their
    /// bodies take at most <paramref name="maxBytes"/>, except that the first entry may be larger.
    /// </summary>
    /// <remarks>
    /// The list ends before a damaged entry, so it may be empty. The caller then reads again later (rule L11).
    /// </remarks>
    IReadOnlyList<Entry> Read(long from, long to, long maxBytes);

    /// <summary>
    /// Appends consecutive entries, which go into the log writer's next batch. If the log already has the first index,
    /// its entries from there on are replaced (rule L7). So the caller must first skip the entries that the log already
    /// holds.
    /// </summary>
    void Append(ReadOnlySpan<Entry> entries);

    /// <summary>
    /// Makes the log start after a snapshot (rule S3). If the log holds the snapshot's last entry, the later entries
    /// stay. Otherwise all entries are dropped.
    /// </summary>
    /// <remarks>
    /// The change goes into the log writer's next batch, like an append. A crash before that flush brings the former
    /// log back. A crash after it brings back the new base, with its configuration and its cluster time.
    /// </remarks>
    /// <param name="index">The index of the snapshot's last entry. It must be above
    /// <see cref="ILogTerms.BaseIndex"/>.</param>
    /// <param name="term">The term of that entry.</param>
    /// <param name="configuration">The configuration in force at that entry, with its own index (rule E4).</param>
    /// <param name="clusterTime">The cluster time in that entry (rule T5).</param>
    void Install(long index, long term, ConfigurationAt configuration, long clusterTime);

    /// <summary>
    /// Drops the entries up to and including an index. They must be flushed here, and contained in a durable checkpoint
    /// (rule L9). Nothing waits for this change, so the entries may be back after a crash.
    /// </summary>
    void TruncateBelow(long index);

    /// <summary>
    /// Writes the term and the vote into the same stream as the entries, so they are flushed before any entry that is
    /// appended later (rule L8).
    /// </summary>
    void SaveHardState(HardState state);

    /// <summary>
    /// Records how far the log is known to be committed. It is only a hint for a restart, so nothing waits for its
    /// flush.
    /// </summary>
    void SaveCommitHint(long index);
}
