namespace Loom.Administration;

/// <summary>
/// Compacts history, compares copies of the data, manages alarms and takes backups. Get it from
/// <see cref="ILoomReplica.Maintenance"/>.
/// </summary>
/// <remarks>The calls fail with a <see cref="LoomException"/>, as those of <see cref="ILoomStore"/> do. Once
/// authentication is enabled, only root may make them. Only Loom implements this interface. In tests, use the package
/// Loom.Testing.</remarks>
public interface ILoomMaintenance
{
    /// <summary>
    /// Discards the history before a revision on all members, to free memory and disk space. Current values stay. Reads
    /// and watches at an earlier revision fail afterwards. By default Loom compacts by itself, so few applications need
    /// this call.
    /// </summary>
    /// <param name="revision">The oldest revision that stays readable.</param>
    /// <param name="waitUntilFreed">Whether to wait until this replica has freed the memory (etcd's <c>physical</c>).
    /// Disk space is reclaimed later in either case.</param>
    /// <param name="cancellationToken">Stops the waiting. The compaction may still take place.</param>
    /// <returns>The current revision of the store. </returns>
    Task<Revision> CompactAsync(
        Revision revision,
        bool waitUntilFreed = false,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Removes deleted and replaced values from the files of every member and observer, for example a customer's data
    /// that must be forgotten. Delete the keys first. A delete only hides a value, and a compaction leaves its bytes on
    /// the disks.
    /// </summary>
    /// <remarks>
    /// It first compacts the history up to <paramref name="revision"/>, so nothing before it can be read or reverted
    /// any more. Each replica then rewrites its files while it keeps serving. That takes about ten seconds, and the
    /// time to copy the data twice. A replica that is down does so when it returns. The call writes its date to the key
    /// <c>loom/erased</c>. It does not change backups, and it cannot reach the blocks that a file system or an SSD has
    /// given up.
    /// </remarks>
    /// <param name="revision">The oldest revision that stays readable. By default it is the current one. If that
    /// revision deletes keys, the first later one that does not is taken.</param>
    /// <param name="timeout">How long to wait for the replicas that respond. The default is ten minutes.</param>
    /// <param name="cancellationToken">Stops the waiting. An erase that has begun goes on.</param>
    /// <returns>The state of each replica. Check <see cref="EraseReport.IsComplete"/>: a member that is down is no
    /// error.</returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.InvalidRequest"/> while a map has records that are not
    /// indexed yet, because its indexes may still hold their old values.</exception>
    Task<EraseReport> EraseAsync(
        Revision revision = default,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Starts an erase, and returns the revision that is erased and the current revision of the store.
    /// </summary>
    internal Task<(long Erased, long Began)> BeginEraseAsync(Revision revision, CancellationToken cancellationToken);

    /// <summary>
    /// Computes a checksum of this replica's keys and their history, to compare with that of another member or with
    /// etcd's HashKV. It reads all data, so a replica computes one at a time and further calls wait.
    /// </summary>
    /// <param name="revision">The newest revision to include. By default it is the current one.</param>
    /// <param name="cancellationToken">Stops the waiting and the computation. </param>
    Task<HashResult> ComputeHashAsync(Revision revision = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Raises an alarm by hand, for example <see cref="AlarmKind.NoSpace"/> to stop all puts. It stays in
    /// <see cref="LoomStatus.Alarms"/> until <see cref="DisarmAlarmAsync"/>. If that alarm is already active, nothing
    /// changes.
    /// </summary>
    /// <returns>The alarm that is now active. </returns>
    Task<Alarm> RaiseAlarmAsync(AlarmKind kind, MemberId member, CancellationToken cancellationToken = default);

    /// <summary>Clears an alarm. If its cause is still there, the member raises it again.</summary>
    /// <returns>The alarm that was cleared, or null if it was not active. </returns>
    Task<Alarm?> DisarmAlarmAsync(AlarmKind kind, MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Resumes the queues, schedules and subscriptions that a restore or a recovery has paused, on all servers. Those
    /// that were paused by hand stay paused. First cancel queued work that was done since the backup, or it runs again.
    /// </summary>
    /// <returns>True if this call has ended the pause, and false if there was none.</returns>
    Task<bool> ResumeAfterRestoreAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Opens a backup of everything that this member has applied, at one revision, while the member keeps serving. Pass
    /// the stream to <c>LoomBackup.SaveAsync</c>, which stores and verifies it.
    /// </summary>
    /// <remarks>
    /// It works without a quorum, so the backup may lack the newest writes. To include every acknowledged write, call
    /// <see cref="ILoomStore.ReadBarrierAsync"/> first.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the opening, and not the later reads.</param>
    /// <returns>
    /// A forward-only stream that produces the backup while it is read. Read it to its end within ten minutes and
    /// dispose of it, because it keeps compaction from freeing history.
    /// </returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.Overloaded"/> if two backups of this member are open
    /// already.</exception>
    Task<Stream> OpenBackupAsync(CancellationToken cancellationToken = default);

    /// <summary>Raises or disarms an alarm, as the one call of etcd's API does.</summary>
    /// <returns>The alarm that is now active, or the one that was disarmed, or null if there was none to disarm.
    /// </returns>
    internal Task<Alarm?> SetAlarmAsync(
        AlarmKind kind,
        MemberId member,
        bool isActive,
        CancellationToken cancellationToken
    );
}
