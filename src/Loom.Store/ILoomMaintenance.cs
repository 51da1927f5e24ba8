using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// An operator's calls: compaction, hashes, alarms and backups. "This replica" is the member that serves the call.
/// </summary>
/// <remarks>Errors are those of <see cref="ILoomStore"/>. Later versions may add members to this interface.</remarks>
public interface ILoomMaintenance
{
    /// <summary>
    /// Discards history up to a revision, as etcd's Compact. With <paramref name="physical"/> it waits until this
    /// replica's index has let go of it, so that its memory is free. Disk space comes back later, in the background.
    /// Returns the current revision.
    /// </summary>
    ValueTask<Revision> CompactAsync(
        Revision revision,
        bool physical = false,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// etcd's HashKV over the history at a revision (0 = current), bit-identical to etcd's for the same history. It
    /// reads every record of this replica: one is computed at a time, others wait. Cancelling stops it, waiting or
    /// under way.
    /// </summary>
    ValueTask<HashResult> HashAsync(Revision revision = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Raises an alarm of a member, as an operator does: it stays until <see cref="DisarmAlarmAsync"/>, whatever
    /// becomes of its cause. One that is active already stays as it is.
    /// The active ones are in <see cref="LoomStatus.Alarms"/>. Admitted whatever alarm is active.
    /// </summary>
    /// <returns>The alarm as it is active now.</returns>
    ValueTask<Alarm?> RaiseAlarmAsync(AlarmKind kind, MemberId member, CancellationToken cancellationToken = default);

    /// <summary>Disarms an alarm. If its cause is still there, the member raises it again.</summary>
    /// <returns>The alarm that was active; null if there was none.</returns>
    ValueTask<Alarm?> DisarmAlarmAsync(AlarmKind kind, MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Opens a backup of everything that this member has applied, at one revision, while the member keeps serving. Pass the
    /// stream to <c>LoomBackup.SaveAsync</c>, which stores and verifies it.
    /// </summary>
    /// <remarks>
    /// It works without a quorum, so the backup may lack the newest writes. To include every acknowledged write, call
    /// <see cref="ILoomStore.ReadBarrierAsync"/> first.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the opening, and not the later reads.</param>
    /// <returns>
    /// A forward-only stream that produces the backup while it is read. Read it to its end within ten minutes and dispose of
    /// it, because it keeps compaction from freeing history.
    /// </returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.Overloaded"/> if two backups of this member are open already.</exception>
    ValueTask<Stream> OpenBackupAsync(CancellationToken cancellationToken = default);
}
