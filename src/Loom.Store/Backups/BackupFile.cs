using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>Writes and reads the file of a backup, encrypted or not. What has its name is whole and on the disk.</summary>
internal static class BackupFile
{
    /// <summary>The end of the name of a file that is being written.</summary>
    public const string PartSuffix = ".part";

    public const int BufferBytes = 1 << 20;

    /// <summary>Writes PATH.part, flushes it, has it checked, and only then gives it its name, durably.</summary>
    /// <param name="path">The name.</param>
    /// <param name="keys">The newest one encrypts; null: no encryption.</param>
    /// <param name="overwrite">A file of that name may be replaced.</param>
    /// <param name="fill">Writes the archive to the stream. It also gets the file below the stream, to flush it.</param>
    /// <param name="check">Reads the file at that path back, and throws if it is no good.</param>
    /// <param name="cancellationToken">Ends it; what was written is removed.</param>
    public static async Task<LoomBackupReport> WriteAsync(
        string path,
        LoomBackupKeys? keys,
        bool overwrite,
        Func<Stream, FileStream, Task> fill,
        Func<string, LoomBackupReport> check,
        CancellationToken cancellationToken
    )
    {
        RequireFree(path, overwrite);
        string beside = path + PartSuffix;
        bool mine = false;
        try
        {
            // Opened exclusively: two backups into one file would leave none.
            using (FileStream file = CreateBeside(beside))
            {
                mine = true;
                using EncryptingStream? encrypting = keys?.Newest is var (id, key)
                    ? new EncryptingStream(file, key, SegmentCipher.NewHead(id))
                    : null;
                await fill(encrypting ?? (Stream)file, file).ConfigureAwait(false);
                await Task.Run(() => Complete(beside, file, encrypting), cancellationToken).ConfigureAwait(false);
            }

            LoomBackupReport report = await Task.Run(() => check(beside), cancellationToken).ConfigureAwait(false);
            RequireFree(path, overwrite);
            File.Move(beside, path, overwrite);
            Posix.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            return report with { Path = path };
        }
        catch when (mine)
        {
            File.Delete(beside);
            throw;
        }
    }

    /// <summary>Reads a backup to its end, and checks every byte and every record of it.</summary>
    /// <exception cref="LoomException">Corruption: it is damaged. CannotOpen: the keys do not fit, or a newer version
    /// made it.</exception>
    public static InspectedBackup Inspect(
        string path,
        LoomBackupKeys? keys,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using Stream archive = OpenArchive(path, keys, out string? keyId);
            InspectedBackup backup = BackupInspection.Run(path, archive, read, cancellationToken);
            return keyId is null
                ? backup
                : backup with
                {
                    Report = backup.Report with { KeyId = keyId, Bytes = new FileInfo(path).Length },
                };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(path, exception);
        }
    }

    /// <summary>The archive in a file, decrypted while it is read.</summary>
    /// <exception cref="RaftException">CannotOpen: the keys do not fit. Corruption: the head is damaged.</exception>
    public static Stream OpenArchive(string path, LoomBackupKeys? keys, out string? keyId)
    {
        FileStream file = OpenToRead(path, BufferBytes);
        try
        {
            // A pipe cannot go back to its start. Without keys it is read as an archive, and no head is taken from it.
            ReadOnlySpan<byte> head = keys is null && !file.CanSeek ? [] : ReadHead(file);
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
                        "The backup is not encrypted, so no key proves who made it. If you trust it, leave the key file out."
                    )
                    : BackupArchive.Damaged(0, "it does not begin as an encrypted backup of Loom does");
            }

            if (file.CanSeek)
            {
                file.Position = 0;
            }

            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Whether a file begins as a backup does. Reads a few bytes only.</summary>
    /// <param name="path">The file.</param>
    /// <param name="keyId">The key that it names; null: it is not encrypted, or its head cannot be read.</param>
    public static bool BeginsAsBackup(string path, out string? keyId)
    {
        using FileStream file = OpenToRead(path, bufferBytes: 0);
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

    /// <summary>Removes what a killed backup has left.</summary>
    /// <exception cref="IOException">Another backup writes it, or it cannot be removed.</exception>
    public static void RemovePart(string path)
    {
        if (new FileInfo(path) is { LinkTarget: null, Exists: true })
        {
            // A backup that still runs holds its lock.
            new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
        }

        File.Delete(path);
    }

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

    public static void RequireFree(string path, bool overwrite)
    {
        if (Directory.Exists(path) || (!overwrite && File.Exists(path)))
        {
            throw NodeErrors.TargetExists(path);
        }
    }

    /// <summary>
    /// For its owner only: it holds every value, and hashes of passwords. It is always a new file. One that is there
    /// may be another user's, who could read what is written into it, or a link to somewhere else.
    /// </summary>
    private static FileStream CreateBeside(string path)
    {
        RemovePart(path);
        return CreatePrivate(path);
    }

    private static void Complete(string path, FileStream file, EncryptingStream? encrypting)
    {
        encrypting?.Complete();
        Posix.FlushData(path, file.SafeFileHandle);
        Posix.ForgetCached(file.SafeFileHandle);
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

    private static FileStream OpenToRead(string path, int bufferBytes) =>
        new(
            path,
            FileMode.Open,
            FileAccess.Read,
            FileShare.Read | FileShare.Delete,
            bufferBytes,
            FileOptions.SequentialScan
        );
}
