using Loom.Store.Model;

namespace Loom.Administration;

/// <summary>
/// A place where backups lie. The package Loom.S3 has one for S3-compatible servers: <c>LoomS3Storage</c>. For a
/// folder, set <see cref="LoomOptions.BackupDirectory"/> instead. Applications cannot add other kinds.
/// </summary>
public abstract class LoomBackupStorage
{
    // Each call blocks its thread, as the readers and writers of archives do. A failure is an IOException or an
    // UnauthorizedAccessException, and its message holds no secret.
    private protected LoomBackupStorage() { }

    /// <summary>The path or URL, as logs and errors show it. It holds no credentials.</summary>
    public abstract string Location { get; }

    internal abstract string PathOf(string name);

    /// <summary>The files directly in it, also those that are no backups.</summary>
    internal abstract List<StoredFile> List(CancellationToken cancellationToken);

    /// <summary>The names for which a part was begun, and neither published nor removed.</summary>
    internal abstract List<string> ListParts(CancellationToken cancellationToken);

    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    internal abstract long LengthOf(string name, CancellationToken cancellationToken);

    /// <summary>Opens a file. The caller reads at most <paramref name="limit"/> bytes; null: all.</summary>
    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    internal abstract Stream OpenRead(string name, int? limit, CancellationToken cancellationToken);

    /// <summary>Begins a file, in place of any part that a killed backup of this name has left.</summary>
    /// <exception cref="LoomException">TargetExists: the name is taken, and may not be replaced.</exception>
    internal abstract BackupPart BeginPart(
        string name,
        bool overwrite,
        long expectedBytes,
        CancellationToken cancellationToken
    );

    internal abstract void RemovePart(string name, CancellationToken cancellationToken);

    internal abstract void Delete(string name, CancellationToken cancellationToken);

    internal BackupSource SourceOf(string name, CancellationToken cancellationToken) =>
        new(PathOf(name), () => OpenRead(name, null, cancellationToken), () => LengthOf(name, cancellationToken))
        {
            Name = Path.GetFileName(name),
        };
}
