using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>Writes and reads the file of a backup, encrypted or not. What has its name is whole and on the disk.</summary>
internal static class BackupFile
{
    public const int BufferBytes = 1 << 20;

    /// <summary>Writes NAME.part, makes it durable, has it checked, and only then gives it its name.</summary>
    /// <param name="storage">Where it is written.</param>
    /// <param name="name">The name.</param>
    /// <param name="keys">The newest one encrypts; null: no encryption.</param>
    /// <param name="overwrite">A file of that name may be replaced.</param>
    /// <param name="expectedBytes">About how long it will be; 0: not known.</param>
    /// <param name="fill">Writes the archive to the stream.</param>
    /// <param name="check">Reads the part back, and throws if it is no good.</param>
    /// <param name="cancellationToken">Ends it; what was written is removed.</param>
    public static Task<LoomBackupReport> WriteAsync(
        LoomBackupStorage storage,
        string name,
        LoomBackupKeys? keys,
        bool overwrite,
        long expectedBytes,
        Func<Stream, Task> fill,
        Func<BackupSource, LoomBackupReport> check,
        CancellationToken cancellationToken
    ) =>
        Task.Run(
            async () =>
            {
                using BackupPart part = storage.BeginPart(name, overwrite, expectedBytes, cancellationToken);
                using EncryptingStream? encrypting = keys?.Newest is var (id, key)
                    ? new EncryptingStream(part, key, SegmentCipher.NewHead(id))
                    : null;
                await fill(encrypting ?? (Stream)part).ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                encrypting?.Complete();
                LoomBackupReport report = check(part.Complete());
                part.Publish();
                return report with { Path = storage.PathOf(name) };
            },
            cancellationToken
        );

    /// <summary>Reads a backup to its end, and checks every byte and every record of it.</summary>
    /// <exception cref="LoomException">Corruption: it is damaged. CannotOpen: the keys do not fit, or a newer version
    /// made it.</exception>
    public static InspectedBackup Inspect(
        BackupSource source,
        LoomBackupKeys? keys,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using Stream archive = OpenArchive(source, keys, out string? keyId);
            InspectedBackup backup = BackupInspection.Run(source.Path, archive, read, cancellationToken);
            if (backup.Header.State.Import is not null)
            {
                // Only a recovery writes one. Its raised revision would keep the import from ever finishing.
                throw RaftException.CannotOpen(
                    "It holds only a part of an import from etcd. Import into a new cluster: etcd still has all data."
                );
            }

            RequireName(source, backup.Report);
            return keyId is null
                ? backup
                : backup with
                {
                    Report = backup.Report with { EncryptionKeyId = keyId, SizeBytes = source.Length() },
                };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(source.Path, exception);
        }
    }

    /// <summary>Reads a backup that was inspected once more, and completes an installation with it.</summary>
    /// <exception cref="RaftException">Corruption: it gives no state, or another one than it names.</exception>
    /// <exception cref="IOException">It is not the one that was inspected.</exception>
    public static void Install(
        BackupSource source,
        LoomBackupKeys? keys,
        InspectedBackup backup,
        IStateInstallation installation,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        using Stream archive = OpenArchive(source, keys, out _);
        using BackupReader reader = new(archive);
        while (reader.Next() is { } chunk)
        {
            cancellationToken.ThrowIfCancellationRequested();
            read?.Invoke(reader.Position);
            installation.Write(chunk);
        }

        if (!reader.Digest.AsSpan().SequenceEqual(backup.Digest))
        {
            throw new IOException($"{source.Path} has changed since it was verified. Try again.");
        }

        installation.Complete();
    }

    /// <summary>What a backup says of itself at its start. The rest is not read, and not checked.</summary>
    /// <exception cref="RaftException">CannotOpen: the keys do not fit, or a newer version made it. Corruption: the start
    /// is damaged.</exception>
    public static (ulong Cluster, long Revision, long Keys) ReadStart(BackupSource source, LoomBackupKeys? keys)
    {
        using Stream archive = OpenArchive(source, keys, out _);
        using BackupReader reader = new(archive);
        return (reader.Description.ClusterId, reader.Header.State.Revision, reader.Header.LiveKeys);
    }

    /// <summary>The archive in a file, decrypted while it is read.</summary>
    /// <exception cref="RaftException">CannotOpen: the keys do not fit. Corruption: the head is damaged.</exception>
    public static Stream OpenArchive(BackupSource source, LoomBackupKeys? keys, out string? keyId)
    {
        Stream file = source.Open();
        try
        {
            byte[] head = ReadHead(file);
            keyId = head.StartsWith(SegmentCipher.Magic) ? SegmentCipher.KeyIdOf(head) : null;
            if (keyId is not null)
            {
                return new DecryptingStream(file, new SegmentCipher(KeyFor(keyId, keys), head));
            }

            // With keys the caller expects a file that only a holder of a key can have made.
            if (keys is not null)
            {
                throw head.StartsWith(BackupArchive.MagicBytes)
                    ? Refused(
                        "The backup is not encrypted, so no key proves who made it. If you trust it, leave the key file out of loom backup restore (LoomBackup.Restore). Then start the member with its key, and without --restore-from (LoomOptions.RestoreFrom)."
                    )
                    : BackupArchive.Damaged(0, "it does not begin as an encrypted backup of Loom does");
            }

            return new HeadFirstStream(head, file);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Whether a file begins as a backup does. Reads a few bytes only.</summary>
    /// <remarks><paramref name="keyId"/> is the key that it names; null: it is not encrypted, or its head cannot be read.</remarks>
    public static bool BeginsAsBackup(
        LoomBackupStorage storage,
        string name,
        out string? keyId,
        CancellationToken cancellationToken
    )
    {
        using Stream file = storage.OpenRead(name, SegmentCipher.HeadBytes, cancellationToken);
        ReadOnlySpan<byte> head = ReadHead(file);
        try
        {
            keyId = head.StartsWith(SegmentCipher.Magic) ? SegmentCipher.KeyIdOf(head) : null;
            return keyId is not null || head.StartsWith(BackupArchive.MagicBytes);
        }
        catch (RaftException)
        {
            keyId = null;
            return false;
        }
    }

    /// <summary>Whether the other files are worth a try. After a timeout, each of them would take as long.</summary>
    public static bool IsOfOneFile(Exception exception) =>
        exception is IOException { InnerException: not TimeoutException } or UnauthorizedAccessException;

    /// <summary>A new file for its owner only, without a buffer.</summary>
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

    /// <summary>Lists and retention believe the name. So a wrong one makes an old backup look like the newest.</summary>
    private static void RequireName(BackupSource source, LoomBackupReport found)
    {
        if (
            BackupName.Parse(source.Name) is { } name
            && name with { Cluster = found.ClusterId, Revision = found.Revision.Number, Keys = found.KeyCount } is var right
            && right != name
        )
        {
            throw RaftException.Corruption(
                $"The backup is not what its name says: it has revision {right.Revision} of the cluster {right.Cluster:x}, with {right.Keys} keys. Use another backup, or rename it to {right}."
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

    private static byte[] ReadHead(Stream file)
    {
        byte[] head = new byte[SegmentCipher.HeadBytes];
        return head[..file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)];
    }

    /// <summary>A pipe or a download cannot go back to its start, so this gives the head again.</summary>
    private sealed class HeadFirstStream(byte[] head, Stream rest) : ForwardOnlyStream
    {
        private int given;

        public override bool CanRead => true;

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            if (given == head.Length)
            {
                return rest.Read(buffer);
            }

            int count = Math.Min(head.Length - given, buffer.Length);
            head.AsSpan(given, count).CopyTo(buffer);
            given += count;
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                rest.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
