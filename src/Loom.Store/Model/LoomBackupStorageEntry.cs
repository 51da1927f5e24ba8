namespace Loom.Administration;

/// <summary>
/// One file or blob that <see cref="LoomBackupStorage.ListAsync"/> has found. It need not be a backup.
/// </summary>
public sealed record LoomBackupStorageEntry
{
    /// <summary>
    /// The name without any folder or prefix, as <see cref="LoomBackupStorage.OpenReadAsync"/> takes it.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The exact length of the file, in bytes.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>When the file was last written. It orders the backups that were saved by hand.</summary>
    public required DateTimeOffset LastModified { get; init; }
}
