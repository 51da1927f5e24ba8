using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Loom.Raft.Platform;
using Loom.Store.Backups;

namespace Loom.Administration;

/// <summary>
/// The encryption keys for backups, read from a key file. The last key of the file encrypts, and every key decrypts.
/// Keep a copy of the file away from the members and the backups: without its key, an encrypted backup cannot be
/// restored.
/// </summary>
public sealed class LoomBackupKeys
{
    private const string Prefix = "LOOM-BACKUP-KEY-1-";
    private const int MaxFileBytes = 64 * 1024;
    private const string Introduction =
        "# Keys for backups of Loom. The last key encrypts, and every key decrypts.\n"
        + "# Keep a copy of this file in a safe place. Without its key, a backup cannot be restored.\n";

    private readonly List<(string Id, byte[] Key)> keys;

    private LoomBackupKeys(string path, List<(string Id, byte[] Key)> keys)
    {
        Source = path;
        this.keys = keys;
    }

    /// <summary>
    /// The ids of the keys, oldest first: 16 hexadecimal digits each. An id is no secret. Each backup names the id of
    /// its key.
    /// </summary>
    public IReadOnlyList<string> Ids => [.. keys.Select(key => key.Id)];

    /// <summary>The path of the file from which the keys were read.</summary>
    internal string Source { get; }

    /// <summary>The last key in the key file, which encrypts new backups, and its id.</summary>
    internal (string Id, byte[] Key) Newest => keys[^1];

    /// <summary>Reads the keys from a key file that <see cref="Create"/> or <c>loom backup key</c> has made.</summary>
    /// <param name="path">The path of the key file.</param>
    /// <returns>The keys as the file has them now. They do not change if the file is rotated later.</returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.CannotOpen"/> if it is not a key file. The message
    /// quotes nothing from the file.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static LoomBackupKeys Load(string path)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return Read(path, file);
    }

    /// <summary>
    /// Creates a key file with one random 256-bit key, and flushes it to the disk. Only the file's owner may read it.
    /// </summary>
    /// <param name="path">The path of the key file.</param>
    /// <returns>The keys of the new file.</returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.TargetExists"/> if the file exists. It is never
    /// replaced.</exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static LoomBackupKeys Create(string path)
    {
        BackupFolder.RequireFree(path, overwrite: false);
        using (FileStream file = BackupFile.CreatePrivate(path))
        {
            Append(path, file, Introduction + NewKey());
        }

        Posix.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return Load(path);
    }

    /// <summary>
    /// Appends a new key to a key file. The new key encrypts from now on, and the older keys stay so that older backups
    /// can still be read. A member uses the new key for its next backup, without a restart.
    /// </summary>
    /// <param name="path">The path of the key file.</param>
    /// <returns>All keys of the file, including the new one.</returns>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.CannotOpen"/> if it is not a key file, or would exceed
    /// 64 KiB. The file is unchanged.</exception>
    /// <exception cref="IOException">The file cannot be read or written.</exception>
    public static LoomBackupKeys Rotate(string path)
    {
        // Append in place, so that the file keeps its owner and mode, and no crash can lose an older key.
        using (FileStream file = new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Read, bufferSize: 0))
        {
            _ = Read(path, file);
            string key = NewKey();
            if (file.Length + key.Length > MaxFileBytes)
            {
                throw Unusable(path, "is full", "Remove the keys that no backup needs any more");
            }

            Append(path, file, key);
        }

        return Load(path);
    }

    /// <summary>Returns the encryption key with this id, or null if the key file has no such key.</summary>
    internal byte[]? Find(string id) => keys.Find(key => key.Id == id).Key;

    private static LoomBackupKeys Read(string path, Stream file)
    {
        const string MakeOne = "Name a file that loom backup key, or LoomBackupKeys.Create, has made";
        byte[] bytes = new byte[MaxFileBytes + 1];
        int length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        if (length > MaxFileBytes)
        {
            throw Unusable(path, "is larger than 64 KiB", MakeOne);
        }

        // An editor on Windows may have put a byte order mark first.
        string[] lines = Encoding.UTF8.GetString(bytes, 0, length).TrimStart('\uFEFF').Split('\n');
        List<(string, byte[])> keys = [];
        for (int i = 0; i < lines.Length; i++)
        {
            if (lines[i].Trim() is [not '#', ..] line)
            {
                byte[] key = Parse(line)
                    ?? throw Unusable(
                        path,
                        $"has neither a key nor a comment in line {i + 1}",
                        $"A key is {Prefix} and 64 hexadecimal digits. {MakeOne}"
                    );
                keys.Add((IdOf(key), key));
            }
        }

        return keys.Count > 0 ? new LoomBackupKeys(path, keys) : throw Unusable(path, "holds no key", MakeOne);
    }

    private static byte[]? Parse(string line)
    {
        byte[] key = new byte[SegmentCipher.KeyBytes];
        return
            line.StartsWith(Prefix, StringComparison.Ordinal)
            && line.Length == Prefix.Length + (2 * key.Length)
            && Convert.FromHexString(line.AsSpan(Prefix.Length), key, out _, out _) == OperationStatus.Done
            ? key
            : null;
    }

    private static string IdOf(byte[] key) =>
        Convert.ToHexStringLower(
            HKDF.DeriveKey(HashAlgorithmName.SHA256, key, SegmentCipher.KeyIdBytes, info: [.. "loom backup key id"u8])
        );

    private static string NewKey()
    {
        byte[] key = RandomNumberGenerator.GetBytes(SegmentCipher.KeyBytes);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"\n# key {IdOf(key)}, made {DateTimeOffset.UtcNow:yyyy-MM-dd}\n{Prefix}{Convert.ToHexString(key)}\n"
        );
    }

    private static void Append(string path, FileStream file, string text)
    {
        long before = file.Length;
        try
        {
            file.Write(Encoding.ASCII.GetBytes(text));
            Posix.FlushData(path, file.SafeFileHandle);
        }
        catch (IOException)
        {
            // Half a key would make the whole file unusable.
            file.SetLength(before);
            throw;
        }
    }

    private static LoomException Unusable(string path, string what, string fix) =>
        new(LoomErrorCode.CannotOpen, $"The key file {path} {what}. Nothing was changed. {fix}.");
}
