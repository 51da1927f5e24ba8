namespace Loom.Administration;

/// <summary>
/// Describes a single backup, or a period in which an archive can be restored to any time. It comes from names and
/// first bytes, and nothing has been verified.
/// </summary>
public sealed record LoomBackupFile
{
    /// <summary>
    /// The path of the file, or its URL in a storage. <see cref="LoomOptions.RestoreFrom"/> takes this text.
    /// </summary>
    public required string Path { get; init; }

    /// <summary>
    /// The name without its folder or prefix. The methods of <see cref="LoomBackup"/> take it together with a storage.
    /// It is empty for an archive.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The size of the file, in bytes.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>
    /// When a single backup was written, or until when this period of an archive is complete.
    /// </summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>When this period of an archive starts, or null for a single backup.</summary>
    public DateTimeOffset? RestorableFrom { get; init; }

    /// <summary>
    /// The id of the cluster from which the backup was taken. It is null if the start of a single backup
    /// is damaged or encrypted with a key that the listing did not get.
    /// </summary>
    public ulong? ClusterId { get; init; }

    /// <summary>The revision at which the backup was taken, or null if <see cref="ClusterId"/> is null.</summary>
    public Revision? Revision { get; init; }

    /// <summary>The number of keys in a single backup, or null if that is not known.</summary>
    public long? KeyCount { get; init; }

    /// <summary>
    /// The ids of the keys that the backup needs (see <see cref="LoomBackupKeys.Ids"/>), or none if it is not encrypted.
    /// A single backup has one key. A period of an archive has those of all its files.
    /// </summary>
    public IReadOnlyList<string> EncryptionKeyIds { get; init; } = [];
}
