namespace Loom.Raft;

/// <summary>Tells a state machine which member it is opened for, and which entries that member's log has.</summary>
/// <param name="ClusterId">The id of the cluster. The state of another cluster or member must be refused, with an error
/// that names it.</param>
/// <param name="Member">The id of this member.</param>
/// <param name="LogBase">The index before the first entry of the log. A complete installation at this index that is
/// newer than the newest checkpoint was interrupted just before its switch, and must be finished. Any other
/// installation that was not switched to must be deleted.</param>
/// <param name="LogLast">The index of the last entry of the log. A checkpoint beyond it shows that the log has lost its
/// end, so the member is damaged.</param>
/// <param name="StartOver">True to discard the stored state and open an empty one, because a snapshot will replace it.
/// It is set only after a <see cref="SnapshotNeededException"/>.</param>
public readonly record struct StateOrigin(
    ulong ClusterId,
    MemberId Member,
    long LogBase,
    long LogLast,
    bool StartOver = false
);
