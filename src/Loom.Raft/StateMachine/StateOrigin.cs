namespace Loom.Raft;

/// <summary>Whose state is opened, and how far back the log reaches.</summary>
/// <param name="ClusterId">State of another cluster or member is refused by name.</param>
/// <param name="Member">This member.</param>
/// <param name="LogBase">
/// Index before the first entry of the log. A whole installation whose index is this and which is newer than the newest
/// checkpoint was interrupted after the log's base record had been flushed: it is finished. Any other installation that
/// was not switched to is deleted.
/// </param>
/// <param name="LogLast">Index of the last entry of the log: a checkpoint beyond it shows that the log lost its tail,
/// so the member is damaged.</param>
/// <param name="StartOver">Gives up whatever is there and opens an empty state, because a snapshot will replace it:
/// only after <see cref="SnapshotNeededException"/>.</param>
public readonly record struct StateOrigin(
    ulong ClusterId,
    MemberId Member,
    long LogBase,
    long LogLast,
    bool StartOver = false
);
