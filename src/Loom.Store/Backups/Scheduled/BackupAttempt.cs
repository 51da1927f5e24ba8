using Loom.Raft;
using Loom.Store.Replica;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>Takes one scheduled backup: it captures the state, writes the file, and restores it as a test.</summary>
internal sealed class BackupAttempt(StoreReplica replica, OwnBackups own)
{
    private readonly LoomOptions options = replica.Options;

    /// <summary>For tests: is called with the path of the written file before its test restore.</summary>
    public Action<string>? BeforeTest { get; init; }

    /// <summary>
    /// Takes the backup, and then deletes what retention does not keep. After a failure it deletes no backup.
    /// </summary>
    /// <param name="now">The time to put into the name of the file.</param>
    /// <param name="cancellationToken">Cancels the backup, and what was written is then removed.</param>
    public async Task<LoomBackupReport> RunAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        LoomBackupKeys? keys = BackupSettings.Keys(options);
        cancellationToken.ThrowIfCancellationRequested();
        await own.RemovePartsAsync(cancellationToken).ConfigureAwait(false);

        using RaftSnapshot snapshot = await replica.CaptureAsync(cancellationToken).ConfigureAwait(false);
        StateHeader header = StateHeader.Decode(snapshot.State.Header.Span);
        BackupName name = own.NameOf(now, header.State.Revision, header.LiveKeys);
        BackupSave save = new(own.Storage, name.ToString())
        {
            Keys = keys,
            IsNameUnique = true,
            ExpectedBytes = snapshot.State.EstimatedBytes,
            Fill = target => CopyAsync(snapshot, target, cancellationToken),
            Test = (part, hash) => TestAsync(part, keys, name.Revision, hash, cancellationToken),
        };
        LoomBackupReport report = await save.RunAsync(cancellationToken).ConfigureAwait(false);
        await own.PruneAsync(name, cancellationToken).ConfigureAwait(false);
        return report;
    }

    /// <summary>
    /// Writes the captured state to a stream as an archive. It releases the capture as soon as that is read, so that
    /// compaction need not wait for the test restore.
    /// </summary>
    private static async Task CopyAsync(RaftSnapshot snapshot, Stream target, CancellationToken cancellationToken)
    {
        using BackupWriter writer = new(snapshot);
        while (writer.Next() is { IsEmpty: false } piece)
        {
            await target.WriteAsync(piece, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<LoomBackupReport> TestAsync(
        BackupSource part,
        LoomBackupKeys? keys,
        long revision,
        string hash,
        CancellationToken cancellationToken
    )
    {
        BeforeTest?.Invoke(part.Path);
        LoomBackupReport report = await BackupRehearsal.RunAsync(part, keys, cancellationToken).ConfigureAwait(false);
        return (report.Revision.Number, report.Hash) == (revision, hash)
            ? report
            : throw new IOException(
                $"The test restore of {part.Path} gave revision {report.Revision} and hash {report.Hash}. This member wrote revision {revision} and hash {hash}. Check the disk."
            );
    }
}
