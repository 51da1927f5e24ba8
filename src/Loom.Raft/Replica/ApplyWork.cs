using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Replica;

/// <summary>
/// A batch of consecutive entries that the loop hands to the applier. They are committed and flushed here (rule L9),
/// and never change, so the batch can cross threads.
/// </summary>
/// <param name="Entries">The entries, of which there is at least one.</param>
/// <param name="Local">The entries that this process has proposed, ascending by <see cref="LocalEntry.Position"/>. Only
/// their outcomes come back in <see cref="AppliedBatch.Local"/>.</param>
internal sealed record ApplyWork(IReadOnlyList<Entry> Entries, IReadOnlyList<LocalEntry> Local)
{
    public long FirstIndex => Entries[0].Index;

    /// <summary>
    /// Splits the batch after its first <paramref name="count"/> entries. Each half must get at least one entry.
    /// </summary>
    public (ApplyWork First, ApplyWork Second) SplitAt(int count) =>
        (
            new([.. Entries.Take(count)], [.. Local.Where(one => one.Position < count)]),
            new(
                [.. Entries.Skip(count)],
                [
                    .. Local
                        .Where(one => one.Position >= count)
                        .Select(one => one with { Position = one.Position - count }),
                ]
            )
        );
}

/// <summary>
/// Tells the applier to switch to a complete snapshot, after the batches that it already has (rule S3). The log's
/// record of the snapshot is flushed by now, so after a crash the next start finishes the switch.
/// </summary>
/// <param name="Manifest">The description of the snapshot.</param>
/// <param name="Installation">The new state, which is durable beside the present one. The applier owns it from now
/// on.</param>
/// <param name="Inquiry">The proposals to look up in the snapshot's session table (rule P3).</param>
internal sealed record InstallWork(SnapshotManifest Manifest, IStateInstallation Installation, SessionInquiry Inquiry);

/// <summary>Points to an entry that this process has proposed, within a batch of entries for the applier.</summary>
/// <param name="Position">The entry's position in <see cref="ApplyWork.Entries"/>.</param>
/// <param name="WantsResult">True if a caller still waits for the state machine's full response.</param>
internal readonly record struct LocalEntry(int Position, bool WantsResult);

/// <summary>The result of an <see cref="ApplyWork"/>, which the applier hands back to the loop.</summary>
/// <param name="LastIndex">The index of the last entry. All entries up to it are applied, and visible to
/// readers.</param>
/// <param name="LastTerm">The term of the last entry.</param>
/// <param name="ClusterTime">The cluster time in the last entry, in ns (rule T5).</param>
/// <param name="ApplyHash">The rolling hash up to the last entry (rule S5).</param>
/// <param name="Local">One outcome for each item of <see cref="ApplyWork.Local"/>, in the same order.</param>
/// <param name="Marks">The rolling hash at each index of the batch at which members compare their hashes, ascending
/// (rule S5).</param>
internal sealed record AppliedBatch(
    long LastIndex,
    long LastTerm,
    long ClusterTime,
    UInt128 ApplyHash,
    IReadOnlyList<LocalOutcome> Local,
    IReadOnlyList<StateMark> Marks
)
{
    /// <summary>
    /// True if the whole <see cref="ApplyWork"/> is now applied. It is false if the work was split, and another part
    /// follows.
    /// </summary>
    public bool EndsWork { get; init; } = true;
}
