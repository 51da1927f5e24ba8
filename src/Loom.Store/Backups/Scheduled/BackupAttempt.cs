using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Replica;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>One scheduled backup: captures the state, writes the file, and restores it as a test.</summary>
internal sealed class BackupAttempt(StoreReplica replica, OwnBackups own)
{
    // Unflushed pages are bounded, so the member's log never waits behind a large flush on the same disk.
    private const long FlushBytes = 8 << 20;

    private readonly LoomOptions options = replica.Options;
    private string hash = "";

    /// <summary>For tests: gets the path of the written file before its test restore.</summary>
    public Action<string>? BeforeTest { get; init; }

    /// <summary>For tests: stands in for the file system.</summary>
    public Func<string, long> FreeBytes { get; init; } = Posix.FreeBytes;

    /// <summary>Takes the backup, and then deletes what retention does not keep. After a failure it deletes no backup.</summary>
    /// <param name="now">The time in the name of the file.</param>
    /// <param name="cancellationToken">Ends it; what was written is removed.</param>
    public async Task<LoomBackupReport> RunAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        LoomBackupKeys? keys = BackupSettings.Keys(options);
        cancellationToken.ThrowIfCancellationRequested();
        CreateFolder();
        own.RemoveParts();

        using RaftSnapshot snapshot = await replica.CaptureAsync(cancellationToken).ConfigureAwait(false);
        BackupName name = own.NameOf(now, StateHeader.Decode(snapshot.State.Header.Span).State.Revision);
        RequireRoom(snapshot.State.EstimatedBytes);
        cancellationToken.ThrowIfCancellationRequested();
        LoomBackupReport report = await BackupFile
            .WriteAsync(
                own.PathOf(name),
                keys,
                overwrite: false,
                (target, file) => Task.Run(() => Copy(snapshot, target, file, cancellationToken), cancellationToken),
                part => Test(part, keys, name.Revision, cancellationToken),
                cancellationToken
            )
            .ConfigureAwait(false);
        own.Prune(name);
        return report;
    }

    /// <summary>A missing parent is the sign of a share that is not mounted. Backups would lie on the local disk then.</summary>
    private void CreateFolder()
    {
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.BackupDirectory));
        if (Directory.Exists(folder))
        {
            return;
        }

        string parent = Path.GetDirectoryName(folder)!;
        if (!Directory.Exists(parent))
        {
            throw new DirectoryNotFoundException(
                $"The folder {parent} does not exist, and this member makes only the last part of the path. Mount it, or make it."
            );
        }

        Posix.CreatePrivateDirectory(folder);
        Posix.FlushDirectory(parent);
    }

    /// <summary>Ends the capture when it is read, so compaction does not wait for the test restore.</summary>
    private void Copy(RaftSnapshot snapshot, Stream target, FileStream file, CancellationToken cancellationToken)
    {
        using BackupWriter writer = new(snapshot);
        ReadOnlyMemory<byte> last = default;
        long flushed = 0;
        while (writer.Next() is { IsEmpty: false } piece)
        {
            cancellationToken.ThrowIfCancellationRequested();
            target.Write(piece.Span);
            last = piece;
            if (file.Position - flushed >= FlushBytes)
            {
                Posix.FlushData(file.Name, file.SafeFileHandle);
                flushed = file.Position;
                RequireRoom(Math.Max(0, snapshot.State.EstimatedBytes - flushed));
            }
        }

        // The last piece of an archive is its hash.
        hash = Convert.ToHexStringLower(last.Span);
    }

    private LoomBackupReport Test(string part, LoomBackupKeys? keys, long revision, CancellationToken cancellationToken)
    {
        BeforeTest?.Invoke(part);
        LoomBackupReport report = BackupRehearsal.Run(part, keys, cancellationToken);
        return (report.Revision.Number, report.Hash) == (revision, hash)
            ? report
            : throw new IOException(
                $"The test restore of {part} gave revision {report.Revision} and hash {report.Hash}. This member wrote revision {revision} and hash {hash}. Check the disk."
            );
    }

    /// <summary>
    /// The folder may be on a disk that a member needs. So a backup stops well above the level at which a member counts
    /// as short of disk.
    /// </summary>
    private void RequireRoom(long bytes)
    {
        if (options.MinFreeDiskBytes == 0)
        {
            return;
        }

        long reserve = 2 * Math.Min(options.MinFreeDiskBytes, long.MaxValue / 4);
        long free = FreeBytes(options.BackupDirectory);
        if (free < bytes + reserve)
        {
            throw new NoSpaceException(
                $"The disk of {options.BackupDirectory} has {free >> 20} MiB free. The backup needs {(bytes >> 20) + 1} MiB, and leaves {reserve >> 20} MiB free. Make room there."
            );
        }
    }
}
