using System.Buffers;
using System.Runtime.CompilerServices;
using Loom.Raft.Platform;
using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>
/// The backup storage for a directory in the file system. Its methods may block, because <see cref="GuardedStorage"/>
/// calls them on the thread pool.
/// </summary>
internal sealed class BackupFolder : LoomBackupStorage
{
    // Flush after this many bytes, so that the member's log never waits behind a large flush on the same disk.
    private const long FlushBytes = 8 << 20;

    public BackupFolder(string directory)
        : base(directory) => Timeout = System.Threading.Timeout.InfiniteTimeSpan;

    /// <summary>A storage without a directory of its own, whose file names are whole paths.</summary>
    public static BackupFolder Anywhere { get; } = new("");

    /// <summary>Whether the directory may be missing, in which case the first backup creates it.</summary>
    public bool IsMadeOnDemand { get; init; }

    /// <summary>The bytes that a backup must leave free on the disk. With 0, free space is not checked.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>Returns the free bytes of the disk at a path. Tests replace it.</summary>
    public Func<string, long> FreeBytes { get; init; } = Posix.FreeBytes;

    public override async IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        if (IsMadeOnDemand && ParentIfMissing() is not null)
        {
            yield break;
        }

        // Retention may have deleted a file a moment ago.
        foreach (FileInfo file in new DirectoryInfo(Location).EnumerateFiles().Where(file => file.Exists))
        {
            yield return new LoomBackupStorageEntry
            {
                Name = file.Name,
                SizeBytes = file.Length,
                LastModified = file.LastWriteTimeUtc,
            };
        }
    }

    public override Task<long> GetSizeAsync(string name, CancellationToken cancellationToken) =>
        Task.FromResult(new FileInfo(PathOf(name)).Length);

    public override Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken) =>
        Task.FromResult<Stream>(
            new FileStream(
                PathOf(name),
                FileMode.Open,
                FileAccess.Read,
                FileShare.Read | FileShare.Delete,
                bufferSize: 0,
                FileOptions.SequentialScan
            )
        );

    public override Task WriteAsync(string name, Stream content, CancellationToken cancellationToken) =>
        WriteAsync(name, content, expectedBytes: 0, cancellationToken);

    public override Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    )
    {
        string path = PathOf(name);
        RequireFree(path, overwrite);
        File.Move(PathOf(temporaryName), path, overwrite);
        Posix.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return Task.CompletedTask;
    }

    public override Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        string path = PathOf(name);
        bool isPart = name.EndsWith(TemporarySuffix, StringComparison.Ordinal);
        if (isPart && new FileInfo(path) is { LinkTarget: null, Exists: true })
        {
            // A backup that is still running holds the file's lock, and then this throws.
            new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
        }

        File.Delete(path);
        return Task.CompletedTask;
    }

    internal override string PathOf(string name) => Path.Combine(Location, name);

    internal override async Task WriteAsync(
        string name,
        Stream content,
        long expectedBytes,
        CancellationToken cancellationToken
    )
    {
        if (IsMadeOnDemand)
        {
            CreateFolder();
        }

        RequireSpace(expectedBytes);

        // Always create a new file. An existing one may belong to another user, who could read what is written into it,
        // or it may be a link to somewhere else.
        await DeleteAsync(name, cancellationToken).ConfigureAwait(false);

        // Only the owner may read the file, because it holds every value and the hashes of passwords. It is opened
        // exclusively, because two backups into one file would ruin both.
        string path = PathOf(name);
        FileStream file = BackupFile.CreatePrivate(path);
        try
        {
            await using (file.ConfigureAwait(false))
            {
                await CopyDurablyAsync(content, file, path, expectedBytes, cancellationToken).ConfigureAwait(false);
            }
        }
        catch
        {
            // On a slow disk, the caller may have stopped waiting, and its cleanup has then found the file locked.
            File.Delete(path);
            throw;
        }
    }

    public static void RequireFree(string path, bool overwrite)
    {
        if (Directory.Exists(path) || (!overwrite && File.Exists(path)))
        {
            throw NodeErrors.TargetExists(path);
        }
    }

    /// <summary>
    /// Returns the path of the parent if the folder is missing, or null if the folder exists. It throws if the parent
    /// is missing too, which suggests a share that is not mounted. That share may hold backups, and new ones would end
    /// up on the local disk.
    /// </summary>
    private string? ParentIfMissing()
    {
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Location));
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
            Posix.CreatePrivateDirectory(Path.TrimEndingDirectorySeparator(Path.GetFullPath(Location)));
            Posix.FlushDirectory(parent);
        }
    }

    private void RequireSpace(long bytes)
    {
        if (ReserveBytes > 0 && FreeBytes(Location) is long free && free < bytes + ReserveBytes)
        {
            throw new NoSpaceException(
                $"The disk of {Location} has {free >> 20} MiB free. The backup needs {(bytes >> 20) + 1} MiB, and leaves {ReserveBytes >> 20} MiB free. Make room there."
            );
        }
    }

    private async Task CopyDurablyAsync(
        Stream content,
        FileStream file,
        string path,
        long expectedBytes,
        CancellationToken cancellationToken
    )
    {
        using IMemoryOwner<byte> rented = MemoryPool<byte>.Shared.Rent(BackupFile.BufferBytes);
        Memory<byte> buffer = rented.Memory;
        long flushed = 0;
        while (await content.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and int count)
        {
            await file.WriteAsync(buffer[..count], cancellationToken).ConfigureAwait(false);
            if (file.Position - flushed >= FlushBytes)
            {
                Posix.FlushData(path, file.SafeFileHandle);
                flushed = file.Position;
                RequireSpace(Math.Max(0, expectedBytes - flushed));
            }
        }

        Posix.FlushData(path, file.SafeFileHandle);
        Posix.ForgetCached(file.SafeFileHandle);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
