namespace Loom.Administration;

/// <summary>Describes a listed backup from its name and its first bytes. The backup has not been verified.</summary>
public sealed record LoomBackupFile
{
    /// <summary>
    /// The path of the file, or its URL in a storage. <see cref="LoomOptions.RestoreFrom"/> takes this text.
    /// </summary>
    public required string Path { get; init; }

    /// <summary>
    /// The name without its folder or prefix. The methods of <see cref="LoomBackup"/> take it together with a storage.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The size of the file, in bytes.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>
    /// When the backup was started, if it is a scheduled one. For any other backup, it is when the file was last
    /// written.
    /// </summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>
    /// The name of the member that took this scheduled backup, or null if the backup was saved by hand or renamed.
    /// </summary>
    public string? MemberName { get; init; }

    /// <summary>
    /// The id of the cluster from which the backup was taken. It is null if the backup was saved by hand or renamed,
    /// and its start is damaged or encrypted with a key that the listing did not get.
    /// </summary>
    public ulong? ClusterId { get; init; }

    /// <summary>The revision at which the backup was taken, or null if <see cref="ClusterId"/> is null.</summary>
    public Revision? Revision { get; init; }

    /// <summary>The number of keys in the backup, or null if <see cref="ClusterId"/> is null.</summary>
    public long? KeyCount { get; init; }

    /// <summary>
    /// The id of the key that encrypts the backup (one of <see cref="LoomBackupKeys.Ids"/>), or null if the file names
    /// no key.
    /// </summary>
    public string? EncryptionKeyId { get; init; }
}
