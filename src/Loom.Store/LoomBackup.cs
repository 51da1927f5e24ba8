using Loom.Store.Backups;
using Loom.Store.Model;

namespace Loom.Administration;

/// <summary>Backups as files: written so that what has the name is whole and on the disk, and verified.</summary>
public static partial class LoomBackup
{
    /// <summary>
    /// How far a restore raises the revision unless told otherwise: more than a cluster writes in the time since its
    /// last backup; etcd's documentation names the same number.
    /// </summary>
    public const long DefaultRevisionBump = 1_000_000_000;

    /// <summary>Reads a backup to its end and checks every byte and every record of it. Nothing is changed.</summary>
    /// <exception cref="LoomException">Corruption: it is damaged; names the offset. CannotOpen: a newer version made
    /// it, or it is encrypted.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static LoomBackupReport Verify(string path, CancellationToken cancellationToken = default) =>
        Verify(path, keys: null, cancellationToken);

    /// <summary>Decrypts a backup in memory, and checks every byte and every record of it. Nothing is changed.</summary>
    /// <param name="path">The backup.</param>
    /// <param name="keys">One of them must have encrypted the backup. Null: the backup must not be encrypted.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="LoomException">Corruption: it is damaged, or was changed; names the offset. CannotOpen: the keys
    /// do not fit, or a newer version made it.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static LoomBackupReport Verify(
        string path,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken = default
    ) => Verify(BackupFolder.Anywhere.SourceOf(path, cancellationToken), keys, cancellationToken);

    /// <summary>
    /// Verifies a backup, and rebuilds its state as a restore does: every record, the key index and the leases. Then it
    /// compares keys and content hash with what the backup names. It writes nothing, and needs the memory of one key
    /// index. Every scheduled backup is rebuilt like this before it gets its name. A backup without any key fails the test
    /// with <see cref="LoomErrorCode.EmptyBackup"/>.
    /// </summary>
    /// <inheritdoc cref="Verify(string, LoomBackupKeys, CancellationToken)"/>
    public static LoomBackupReport TestRestore(
        string path,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    ) => TestRestore(BackupFolder.Anywhere, path, keys, cancellationToken);

    /// <summary>Tests a backup that lies in a storage. It reads the backup twice, and writes no file.</summary>
    /// <param name="storage">Where it lies.</param>
    /// <param name="name">Its <see cref="LoomBackupFile.Name"/>.</param>
    /// <param name="keys">One of them must have encrypted the backup. Null: the backup must not be encrypted.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="LoomException">As the overload with a path.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static LoomBackupReport TestRestore(
        LoomBackupStorage storage,
        string name,
        LoomBackupKeys? keys = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(storage);
        LoomBackupReport report = BackupRehearsal.Run(
            storage.SourceOf(name, cancellationToken),
            keys,
            cancellationToken
        );
        return report.KeyCount > 0 ? report : throw NodeErrors.EmptyBackup(report);
    }

    /// <summary>
    /// The backups in a folder, oldest first: scheduled ones of all members, and other files that begin as a backup does.
    /// It reads only the start of each file, and needs no key.
    /// </summary>
    /// <exception cref="IOException">The folder, or a scheduled backup in it, cannot be read.</exception>
    public static IReadOnlyList<LoomBackupFile> List(string directory) => List(new BackupFolder(directory));

    /// <summary>The backups in a storage, as the overload with a folder lists them.</summary>
    /// <exception cref="IOException">The storage, or a scheduled backup in it, cannot be read.</exception>
    public static IReadOnlyList<LoomBackupFile> List(
        LoomBackupStorage storage,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(storage);
        return BackupListing.Of(storage, keys: null, cancellationToken);
    }

    /// <summary>
    /// Writes a backup (<see cref="ILoomMaintenance.OpenBackupAsync"/>, or what came of one) to PATH.part, flushes it, reads
    /// it back whole and verifies it, and only then gives it its name, durably.
    /// If anything fails there is no new file of that name, and an old one is still there. Otherwise the error says so.
    /// </summary>
    /// <exception cref="LoomException">TargetExists: there is such a file, and it may not be replaced. Corruption: what
    /// arrived is no whole backup.</exception>
    /// <exception cref="IOException">The source broke off, or the file cannot be written.</exception>
    public static Task<LoomBackupReport> SaveAsync(
        Stream source,
        string path,
        bool overwrite = false,
        CancellationToken cancellationToken = default
    ) => SaveAsync(source, path, keys: null, overwrite, cancellationToken);

    /// <summary>
    /// Saves a backup in the same steps, encrypted with the newest of <paramref name="keys"/>. Only encrypted bytes
    /// reach the disk. Null keys: the backup is not encrypted.
    /// </summary>
    /// <inheritdoc cref="SaveAsync(Stream, string, bool, CancellationToken)"/>
    public static Task<LoomBackupReport> SaveAsync(
        Stream source,
        string path,
        LoomBackupKeys? keys,
        bool overwrite = false,
        CancellationToken cancellationToken = default
    ) => SaveAsync(source, BackupFolder.Anywhere, path, keys, overwrite, cancellationToken);

    /// <summary>Saves a backup in the same steps, under a name in a storage.</summary>
    /// <inheritdoc cref="SaveAsync(Stream, string, bool, CancellationToken)"/>
    public static async Task<LoomBackupReport> SaveAsync(
        Stream source,
        LoomBackupStorage storage,
        string name,
        LoomBackupKeys? keys = null,
        bool overwrite = false,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(storage);
        return await BackupFile
            .WriteAsync(
                storage,
                name,
                keys,
                overwrite,
                expectedBytes: 0,
                target => source.CopyToAsync(target, BackupFile.BufferBytes, cancellationToken),
                part => Verify(part, keys, cancellationToken),
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Copies a backup to a stream, such as a pipe, and verifies it on the way. It holds one chunk in memory, and writes
    /// no file. The report's path is "-". If it throws, the caller must discard what the destination has got.
    /// </summary>
    /// <param name="source"><see cref="ILoomMaintenance.OpenBackupAsync"/>, or what came of one.</param>
    /// <param name="destination">It is flushed and stays open. Making it durable is up to the caller.</param>
    /// <param name="keys">The newest one encrypts. Null: the copy is not encrypted.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="LoomException">Corruption: what arrived is no whole backup.</exception>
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

        // The copy waits for its source, which may be the network. So it has a thread of its own.
        return Task.Factory.StartNew(
            () => BackupCopy.Run(source, destination, keys, cancellationToken),
            cancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
    }

    internal static LoomBackupReport Verify(
        BackupSource source,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    ) => BackupFile.Inspect(source, keys, read: null, cancellationToken).Report;
}
