namespace Loom.Administration;

/// <summary>
/// How <c>LoomBackup.SaveAsync</c> saves a backup. By default it does not encrypt, and replaces no file.
/// </summary>
public sealed class LoomBackupSaveOptions
{
    /// <summary>
    /// The keys of which the newest encrypts the backup, so that only encrypted bytes reach the disk or the storage. If
    /// this is null, the backup is not encrypted, although it contains every value and the hashes of passwords.
    /// </summary>
    public LoomBackupKeys? EncryptionKeys { get; init; }

    /// <summary>
    /// Whether an existing file of that name is replaced, once the new backup is verified. The default is false.
    /// </summary>
    public bool Overwrite { get; init; }
}
