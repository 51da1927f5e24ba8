using Loom.Store.Backups;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Administration;

/// <summary>
/// Saves, lists, checks and restores backups. A backup is one file with the whole state of a cluster at one revision.
/// Each operation takes either a local path, or a <see cref="LoomBackupStorage"/> and a name in it. For continuous backups,
/// set <see cref="LoomOptions.BackupDirectory"/>. To test or restore their archive, pass its folder as the path, or its
/// storage with an empty name.
/// </summary>
public static partial class LoomBackup
{
    /// <summary>
    /// The number that a restore adds to the revision by default: one billion. That is more than a cluster writes
    /// after its last backup, so the restored cluster repeats no revision that a client has seen.
    /// </summary>
    public const long DefaultRevisionBump = 1_000_000_000;

    /// <summary>
    /// Saves a backup as a file. It writes and flushes PATH.part, reads that back and verifies it, and only then
    /// renames it. So a failed save leaves no new file, and an existing file as it was.
    /// </summary>
    /// <param name="source">The backup, usually from <see cref="ILoomMaintenance.OpenBackupAsync"/>. It is read to its
    /// end, and stays open.</param>
    /// <param name="path">The path of the new file. Its folder must exist.</param>
    /// <param name="options">Whether to encrypt, and whether to replace an existing file. By default, neither is
    /// done.</param>
    /// <param name="cancellationToken">Cancels the save, and removes what was written.</param>
    /// <returns>What the saved backup contains, and its hash.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.TargetExists"/> if the name is taken and may not be replaced.
    /// <see cref="LoomErrorCode.Corruption"/> if what was stored is not a whole backup.
    /// </exception>
    /// <exception cref="IOException">The source broke off, or the backup cannot be written or read back.</exception>
    /// <example>
    /// <code>
    /// // using Loom.Administration;
    /// await using LoomStore store = await LoomStore.OpenAsync();
    /// await using Stream backup = await store.Maintenance.OpenBackupAsync();
    /// LoomBackupReport report = await LoomBackup.SaveAsync(backup, "monday.backup");
    /// Console.WriteLine($"Saved {report.KeyCount} keys at revision {report.Revision}.");
    /// </code>
    /// </example>
    public static Task<LoomBackupReport> SaveAsync(
        Stream source,
        string path,
        LoomBackupSaveOptions? options = null,
        CancellationToken cancellationToken = default
    ) => SaveAsync(source, BackupFolder.Anywhere, path, options, cancellationToken);

    /// <summary>
    /// Saves a backup in a storage. It uploads NAME.part, downloads and verifies that, publishes it, and checks the
    /// published file. A failed save leaves no new file, and an existing file as it was, unless the error says
    /// otherwise.
    /// </summary>
    /// <param name="source">The backup, usually from <see cref="ILoomMaintenance.OpenBackupAsync"/>. It is read to its
    /// end, and stays open.</param>
    /// <param name="storage">The storage that gets the backup.</param>
    /// <param name="name">The name of the new backup, without a slash.</param>
    /// <param name="options">Whether to encrypt, and whether to replace an existing file. By default, neither is
    /// done.</param>
    /// <param name="cancellationToken">Cancels the save, and removes what was written.</param>
    /// <returns>What the saved backup contains, and its hash.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.TargetExists"/> if the name is taken and may not be replaced.
    /// <see cref="LoomErrorCode.Corruption"/> if what was stored is not a whole backup.
    /// </exception>
    /// <exception cref="IOException">The source broke off, or the backup cannot be written or read back.</exception>
    public static Task<LoomBackupReport> SaveAsync(
        Stream source,
        LoomBackupStorage storage,
        string name,
        LoomBackupSaveOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        BackupSource target = Locate(storage, name);
        LoomBackupKeys? keys = options?.EncryptionKeys;
        BackupSave save = new(target.Storage, name)
        {
            Keys = keys,
            Overwrite = options?.Overwrite ?? false,
            Fill = stream => source.CopyToAsync(stream, BackupFile.BufferBytes, cancellationToken),
        };
        return save.RunAsync(cancellationToken);
    }

    /// <summary>
    /// Copies a backup to a stream, such as a pipe or an HTTP response, and verifies it on the way. It writes no file.
    /// If it throws, discard what the destination has received.
    /// </summary>
    /// <param name="source">The backup, usually from <see cref="ILoomMaintenance.OpenBackupAsync"/>. It is read to its
    /// end, and stays open.</param>
    /// <param name="destination">Receives the backup. It is flushed and stays open; making it durable is up to the
    /// caller.</param>
    /// <param name="keys">The keys of which the newest encrypts the copy, or null for a copy that is not
    /// encrypted.</param>
    /// <param name="cancellationToken">Cancels the copy.</param>
    /// <returns>What the backup contains. The report's path is "-".</returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.Corruption"/> if the source is not a whole
    /// backup.</exception>
    /// <exception cref="IOException">The source broke off, or the destination cannot be written.</exception>
    public static Task<LoomBackupReport> CopyAsync(
        Stream source,
        Stream destination,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(destination);

        // With streams that never wait, all checksums would otherwise be computed on the caller's thread.
        return Task.Run(() => BackupCopy.RunAsync(source, destination, keys, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Lists the backups in a folder, oldest first. It reads only the start of each file, and verifies none.
    /// </summary>
    /// <param name="directory">The path of the folder.</param>
    /// <param name="keys">Optional. With them, the list also has cluster, revision and key count of encrypted backups
    /// that were saved by hand.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <returns>The single backups, and after them the periods that the archive covers.</returns>
    /// <exception cref="IOException">The place, or a backup in it, cannot be read.</exception>
    public static Task<IReadOnlyList<LoomBackupFile>> ListAsync(
        string directory,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        return ListAsync(new BackupFolder(directory), keys, cancellationToken);
    }

    /// <summary>
    /// Lists the backups in a storage, oldest first. It reads only the start of each file, and verifies none.
    /// </summary>
    /// <param name="storage">The storage to list.</param>
    /// <param name="keys">Optional. With them, the list also has cluster, revision and key count of encrypted backups
    /// that were saved by hand.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <returns>The single backups, and after them the periods that the archive covers.</returns>
    /// <exception cref="IOException">The place, or a backup in it, cannot be read.</exception>
    public static async Task<IReadOnlyList<LoomBackupFile>> ListAsync(
        LoomBackupStorage storage,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(storage);
        return await BackupListing
            .OfAsync(new GuardedStorage(storage), keys, cancellationToken, readsAllFiles: true)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Reads a backup file once, and checks every checksum and every record in it. It writes nothing.
    /// </summary>
    /// <param name="path">The path of the backup file.</param>
    /// <param name="keys">The keys of which one has encrypted the backup, or null for a backup that is not
    /// encrypted.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <returns>What the backup contains.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.Corruption"/> if the backup is damaged or was changed.
    /// <see cref="LoomErrorCode.CannotOpen"/> if the keys do not fit, if keys are given for a backup that is not
    /// encrypted, or if a newer version of Loom made it.
    /// </exception>
    /// <exception cref="IOException">The backup cannot be read.</exception>
    public static Task<LoomBackupReport> VerifyAsync(
        string path,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    ) => VerifyAsync(BackupFolder.Anywhere, path, keys, cancellationToken);

    /// <summary>Downloads a backup once, and checks every checksum and every record in it. It writes nothing.</summary>
    /// <param name="storage">The storage that has the backup.</param>
    /// <param name="name">The backup's name in the storage (<see cref="LoomBackupFile.Name"/>).</param>
    /// <param name="keys">The keys of which one has encrypted the backup, or null for a backup that is not
    /// encrypted.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <returns>What the backup contains.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.Corruption"/> if the backup is damaged or was changed.
    /// <see cref="LoomErrorCode.CannotOpen"/> if the keys do not fit, if keys are given for a backup that is not
    /// encrypted, or if a newer version of Loom made it.
    /// </exception>
    /// <exception cref="IOException">The backup cannot be read.</exception>
    public static async Task<LoomBackupReport> VerifyAsync(
        LoomBackupStorage storage,
        string name,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        InspectedBackup backup = await BackupFile
            .InspectAsync(Locate(storage, name), keys, read: null, cancellationToken)
            .ConfigureAwait(false);
        return backup.Report;
    }

    /// <summary>
    /// Verifies a backup file, and then restores it in memory to prove that a restore would work. It reads the file
    /// twice, writes nothing, and needs the memory of one index of all keys. The path may also be the folder of an
    /// archive, whose newest state is then replayed in the temporary folder.
    /// </summary>
    /// <param name="path">The path of the backup file.</param>
    /// <param name="keys">The keys of which one has encrypted the backup, or null for a backup that is not
    /// encrypted.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <returns>What the backup contains.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.Corruption"/> if the backup is damaged or was changed.
    /// <see cref="LoomErrorCode.CannotOpen"/> if the keys do not fit, if keys are given for a backup that is not
    /// encrypted, or if a newer version of Loom made it. <see cref="LoomErrorCode.EmptyBackup"/> if the backup is
    /// intact but contains no key.
    /// </exception>
    /// <exception cref="IOException">The backup cannot be read.</exception>
    public static Task<LoomBackupReport> TestRestoreAsync(
        string path,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    ) => TestRestoreAsync(BackupFolder.Anywhere, path, keys, cancellationToken);

    /// <summary>
    /// Verifies a backup in a storage, and then restores it in memory to prove that a restore would work. It downloads
    /// the backup twice, writes nothing, and needs the memory of one index of all keys.
    /// </summary>
    /// <param name="storage">The storage that has the backup.</param>
    /// <param name="name">The backup's name in the storage (<see cref="LoomBackupFile.Name"/>).</param>
    /// <param name="keys">The keys of which one has encrypted the backup, or null for a backup that is not
    /// encrypted.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <returns>What the backup contains.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.Corruption"/> if the backup is damaged or was changed.
    /// <see cref="LoomErrorCode.CannotOpen"/> if the keys do not fit, if keys are given for a backup that is not
    /// encrypted, or if a newer version of Loom made it. <see cref="LoomErrorCode.EmptyBackup"/> if the backup is
    /// intact but contains no key.
    /// </exception>
    /// <exception cref="IOException">The backup cannot be read.</exception>
    public static async Task<LoomBackupReport> TestRestoreAsync(
        LoomBackupStorage storage,
        string name,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        LoomBackupReport report = await BackupRehearsal
            .RunAsync(LocateState(storage, name), new ArchiveTarget(), keys, cancellationToken)
            .ConfigureAwait(false);
        return report.KeyCount > 0 ? report : throw NodeErrors.EmptyBackup(report);
    }

    /// <summary>Returns the archive if the name is empty or that of a folder, and otherwise a single backup.</summary>
    internal static BackupSource LocateState(LoomBackupStorage storage, string name)
    {
        ArgumentNullException.ThrowIfNull(storage);
        if (storage == BackupFolder.Anywhere)
        {
            return Directory.Exists(name)
                ? new GuardedStorage(new BackupFolder(name)).SourceOf("")
                : Locate(storage, name);
        }

        return name is "" ? new GuardedStorage(storage).SourceOf("") : Locate(storage, name);
    }

    private static BackupSource Locate(LoomBackupStorage storage, string name)
    {
        ArgumentNullException.ThrowIfNull(storage);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (storage is not BackupFolder && LoomBackupStorage.IsPath(name))
        {
            // The message does not quote the name: it may be a URL with a key.
            throw new ArgumentException(
                "The name of a backup in a storage contains no slash. Pass LoomBackupFile.Name, and not its Path.",
                nameof(name)
            );
        }

        return new GuardedStorage(storage).SourceOf(name);
    }
}
