using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Reads, verifies and installs backup files, whether encrypted or not. <see cref="BackupSave"/> writes them.
/// </summary>
internal static class BackupFile
{
    public const int BufferBytes = 1 << 20;

    /// <summary>Reads a backup to its end, and checks every byte and every record of it.</summary>
    /// <exception cref="LoomException">Corruption: it is damaged. CannotOpen: the keys do not fit, or a newer version
    /// made it.</exception>
    public static async Task<InspectedBackup> InspectAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        try
        {
            InspectedBackup backup = await ReadAsync(
                    source,
                    keys,
                    async opened =>
                    {
                        InspectedBackup found = await BackupInspection
                            .RunAsync(source.Path, opened.Content, read, cancellationToken)
                            .ConfigureAwait(false);
                        return found with
                        {
                            Report = found.Report with
                            {
                                EncryptionKeyId = opened.KeyId,
                                SizeBytes = opened.File.ReceivedBytes,
                            },
                        };
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
            if (backup.Header.State.Import is not null)
            {
                // Only a recovery writes such a backup. The revision that a restore raises would keep the import from
                // ever finishing.
                throw RaftException.CannotOpen(
                    "It holds only a part of an import from etcd. Import into a new cluster: etcd still has all data."
                );
            }

            RequireName(source, backup.Report);
            return backup;
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(source.Path, exception);
        }
    }

    /// <summary>
    /// Reads a backup that was already verified a second time, and builds the state that it holds in
    /// <paramref name="installation"/>.
    /// </summary>
    /// <exception cref="RaftException">Corruption: the backup yields no state, or another one than its header
    /// describes.</exception>
    /// <exception cref="IOException">The file has changed since it was inspected.</exception>
    public static async Task InstallAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        InspectedBackup backup,
        IStateInstallation installation,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        byte[] digest = await ReadChunksAsync(
                source,
                keys,
                (chunk, position) =>
                {
                    read?.Invoke(position);
                    installation.Write(chunk);
                },
                cancellationToken
            )
            .ConfigureAwait(false);
        if (!digest.AsSpan().SequenceEqual(backup.Digest))
        {
            throw new IOException($"{source.Path} has changed since it was verified. Try again.");
        }

        installation.Complete();
    }

    /// <summary>
    /// Reads a backup to its end, and returns its hash. It checks every byte, but does not decode the records.
    /// </summary>
    /// <exception cref="RaftException">Corruption: it is damaged. CannotOpen: the keys do not fit.</exception>
    public static async Task<string> ReadHashAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    ) =>
        Convert.ToHexStringLower(
            await ReadChunksAsync(source, keys, static (_, _) => { }, cancellationToken).ConfigureAwait(false)
        );

    /// <summary>Returns the description at the start of a backup, without reading or verifying the rest.</summary>
    /// <exception cref="RaftException">CannotOpen: the keys do not fit, or a newer version made it. Corruption: the
    /// start is damaged.</exception>
    public static Task<SnapshotManifest> ReadStartAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            source,
            keys,
            async opened =>
            {
                using BackupReader reader = await BackupReader
                    .OpenAsync(opened.Content, cancellationToken)
                    .ConfigureAwait(false);
                return reader.Description;
            },
            cancellationToken
        );

    /// <summary>
    /// Reads the first bytes of a file in a storage, to find out whether it is a backup and which key encrypts it.
    /// </summary>
    /// <returns>Whether the file starts like a backup, and the id of its key if it is encrypted.</returns>
    public static async Task<(bool IsBackup, string? KeyId)> IdentifyAsync(
        GuardedStorage storage,
        string name,
        CancellationToken cancellationToken
    )
    {
        ReadOnlyMemory<byte> head = await storage
            .ReadHeaderAsync(name, SegmentCipher.HeadBytes, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            string? keyId = KeyIdOf(head.Span);
            return (keyId is not null || head.Span.StartsWith(BackupFormat.MagicBytes), keyId);
        }
        catch (RaftException)
        {
            return (false, null);
        }
    }

    /// <summary>
    /// Returns whether an error concerns only one file, so that other files are still worth trying. A timeout does not,
    /// because each further file would take as long.
    /// </summary>
    public static bool IsOfOneFile(Exception exception) =>
        exception is IOException { InnerException: not TimeoutException } or UnauthorizedAccessException;

    /// <summary>Creates a new, unbuffered file that only its owner may read and write.</summary>
    public static FileStream CreatePrivate(string path)
    {
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Share = FileShare.None,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    /// <summary>Throws if a base's name does not match its content. A reader chooses a base by its name.</summary>
    private static void RequireName(BackupSource source, LoomBackupReport found)
    {
        if (
            ArchiveFile.Parse(Path.GetFileName(source.Name)) is { } name
            && (name.Cluster, name.Last, name.Revision) != (found.ClusterId, found.Index, found.Revision.Number)
        )
        {
            throw RaftException.Corruption(
                $"The backup is not what its name says: it has revision {found.Revision} of the cluster {found.ClusterId:x}. Move it out of the archive."
            );
        }
    }

    private static byte[] KeyFor(string id, LoomBackupKeys? keys) =>
        keys is null
            ? throw Refused(
                $"The backup is encrypted with the key {id}. Name the file with that key (--backup-key-file, LoomOptions.BackupKeyFile, LoomBackupKeys)."
            )
            : keys.Find(id)
                ?? throw Refused(
                    $"The backup is encrypted with the key {id}, and {keys.Source} has only these keys: {string.Join(", ", keys.Ids)}. Use the key file that was in use when the backup was made."
                );

    private static RaftException Refused(string message) => RaftException.CannotOpen(message);

    private static string? KeyIdOf(ReadOnlySpan<byte> head) =>
        head.StartsWith(SegmentCipher.Magic) ? SegmentCipher.KeyIdOf(head) : null;

    /// <summary>
    /// Passes each chunk to <paramref name="take"/>, with the number of bytes read. Returns the backup's digest.
    /// </summary>
    private static Task<byte[]> ReadChunksAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        Action<StateChunk, long> take,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            source,
            keys,
            async opened =>
            {
                using BackupReader reader = await BackupReader
                    .OpenAsync(opened.Content, cancellationToken)
                    .ConfigureAwait(false);
                while (await reader.NextAsync().ConfigureAwait(false) is { } chunk)
                {
                    take(chunk, reader.Position);
                }

                return reader.Digest;
            },
            cancellationToken
        );

    /// <summary>
    /// Opens a backup file, decrypts it if it is encrypted, passes its content to <paramref name="read"/>, and closes
    /// the file.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the keys do not fit. Corruption: the head is damaged.</exception>
    public static async Task<T> ReadAsync<T>(
        BackupSource source,
        LoomBackupKeys? keys,
        Func<OpenBackup, Task<T>> read,
        CancellationToken cancellationToken
    )
    {
        StorageDownload file = await source.Storage.OpenReadAsync(source.Name, cancellationToken).ConfigureAwait(false);
        await using (file.ConfigureAwait(false))
        {
            ReadOnlyMemory<byte> start = await file.PeekAsync(cancellationToken).ConfigureAwait(false);
            byte[] head = start[..Math.Min(start.Length, SegmentCipher.HeadBytes)].ToArray();
            if (KeyIdOf(head) is { } keyId)
            {
                file.Skip(head.Length);
                using DecryptingStream decrypted = new(file, new SegmentCipher(KeyFor(keyId, keys), head));
                return await read(new OpenBackup(decrypted, keyId, file)).ConfigureAwait(false);
            }

            // A caller that passes keys expects a file that only a holder of a key can have made, so refuse a plain
            // one.
            if (keys is not null)
            {
                throw head.StartsWith(BackupFormat.MagicBytes)
                    ? Refused(
                        "The backup is not encrypted, so no key proves who made it. If you trust it, leave the key file out of loom backup restore (LoomBackup.RestoreAsync). Then start the member with its key, and without --restore-from (LoomOptions.RestoreFrom)."
                    )
                    : BackupFormat.Damaged(0, "it does not begin as an encrypted backup of Loom does");
            }

            return await read(new OpenBackup(file, KeyId: null, file)).ConfigureAwait(false);
        }
    }

    /// <summary>A backup file that is open for reading.</summary>
    /// <param name="Content">The backup, which is decrypted while it is read.</param>
    /// <param name="KeyId">The id of the key that decrypts it, or null if it is not encrypted.</param>
    /// <param name="File">The bytes as the storage has them.</param>
    public sealed record OpenBackup(Stream Content, string? KeyId, StorageDownload File);
}
