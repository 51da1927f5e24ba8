using Loom.Raft.Platform;
using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>Backups as files in a directory.</summary>
internal sealed class BackupFolder(string directory) : LoomBackupStorage
{
    /// <summary>Its names are whole paths.</summary>
    public static BackupFolder Anywhere { get; } = new("");

    public override string Location => directory;

    /// <summary>The directory may be missing. The first backup then makes it.</summary>
    public bool IsMadeOnDemand { get; init; }

    /// <summary>How much of the disk a backup leaves free; 0: it does not look.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>For tests: stands in for the file system.</summary>
    public Func<string, long> FreeBytes { get; init; } = Posix.FreeBytes;

    internal override string PathOf(string name) => Path.Combine(directory, name);

    internal override List<StoredFile> List(CancellationToken cancellationToken) =>
        IsMadeOnDemand && ParentIfMissing() is not null
            ? []
            :
            [
                .. from file in new DirectoryInfo(directory).EnumerateFiles()
                // Retention may have deleted it a moment ago.
                where file.Exists
                select new StoredFile(file.Name, file.Length, file.LastWriteTimeUtc, file.LinkTarget is not null),
            ];

    internal override List<string> ListParts(CancellationToken cancellationToken) =>
        [
            .. from file in List(cancellationToken)
            where !file.IsLink && file.Name.EndsWith(BackupPart.Suffix, StringComparison.Ordinal)
            select file.Name[..^BackupPart.Suffix.Length],
        ];

    internal override long LengthOf(string name, CancellationToken cancellationToken) =>
        new FileInfo(PathOf(name)).Length;

    internal override Stream OpenRead(string name, int? limit, CancellationToken cancellationToken) =>
        new FileStream(
            PathOf(name),
            FileMode.Open,
            FileAccess.Read,
            FileShare.Read | FileShare.Delete,
            limit is null ? BackupFile.BufferBytes : 0,
            FileOptions.SequentialScan
        );

    internal override BackupPart BeginPart(
        string name,
        bool overwrite,
        long expectedBytes,
        CancellationToken cancellationToken
    )
    {
        if (IsMadeOnDemand)
        {
            CreateFolder();
        }

        RequireFree(PathOf(name), overwrite);
        RequireSpace(expectedBytes);

        // It is always a new file. One that is there may be another user's, who could read what is written into it, or
        // a link to somewhere else.
        RemovePart(name, cancellationToken);
        return new Part(this, PathOf(name), overwrite, expectedBytes);
    }

    internal override void RemovePart(string name, CancellationToken cancellationToken)
    {
        string path = PathOf(name) + BackupPart.Suffix;
        if (new FileInfo(path) is { LinkTarget: null, Exists: true })
        {
            // A backup that still runs holds its lock.
            new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
        }

        File.Delete(path);
    }

    internal override void Delete(string name, CancellationToken cancellationToken) => File.Delete(PathOf(name));

    public static void RequireFree(string path, bool overwrite)
    {
        if (Directory.Exists(path) || (!overwrite && File.Exists(path)))
        {
            throw NodeErrors.TargetExists(path);
        }
    }

    /// <summary>
    /// Null: the folder exists. A missing parent is the sign of a share that is not mounted. It may hold backups, and new
    /// ones would lie on the local disk.
    /// </summary>
    private string? ParentIfMissing()
    {
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        string? parent = Directory.Exists(folder) ? null : Path.GetDirectoryName(folder);
        return parent is null || Directory.Exists(parent)
            ? parent
            : throw new DirectoryNotFoundException(
                $"The folder {parent} does not exist, and this member makes only the last part of the path. Mount it, or make it."
            );
    }

    private void CreateFolder()
    {
        if (ParentIfMissing() is { } parent)
        {
            Posix.CreatePrivateDirectory(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)));
            Posix.FlushDirectory(parent);
        }
    }

    private void RequireSpace(long bytes)
    {
        if (ReserveBytes > 0 && FreeBytes(directory) is long free && free < bytes + ReserveBytes)
        {
            throw new NoSpaceException(
                $"The disk of {directory} has {free >> 20} MiB free. The backup needs {(bytes >> 20) + 1} MiB, and leaves {ReserveBytes >> 20} MiB free. Make room there."
            );
        }
    }

    private sealed class Part(BackupFolder folder, string path, bool overwrite, long expectedBytes) : BackupPart
    {
        // Unflushed pages are bounded, so the member's log never waits behind a large flush on the same disk.
        private const long FlushBytes = 8 << 20;

        // For its owner only: it holds every value, and hashes of passwords. Opened exclusively: two backups into one
        // file would leave none.
        private readonly FileStream file = BackupFile.CreatePrivate(path + Suffix);
        private long flushed;
        private bool isGone;

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            file.Write(buffer);
            if (file.Position - flushed >= FlushBytes)
            {
                Posix.FlushData(path + Suffix, file.SafeFileHandle);
                flushed = file.Position;
                folder.RequireSpace(Math.Max(0, expectedBytes - flushed));
            }
        }

        public override BackupSource Complete()
        {
            Posix.FlushData(path + Suffix, file.SafeFileHandle);
            Posix.ForgetCached(file.SafeFileHandle);
            file.Dispose();
            return Anywhere.SourceOf(path + Suffix, CancellationToken.None);
        }

        public override void Publish()
        {
            RequireFree(path, overwrite);
            File.Move(path + Suffix, path, overwrite);
            isGone = true;
            Posix.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing && !isGone)
            {
                isGone = true;
                file.Dispose();
                File.Delete(path + Suffix);
            }

            base.Dispose(disposing);
        }
    }
}
