using Loom.Raft;
using Loom.Store.Replica;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>One scheduled backup: captures the state, writes the file, and restores it as a test.</summary>
internal sealed class BackupAttempt(StoreReplica replica, OwnBackups own)
{
    private readonly LoomOptions options = replica.Options;

    /// <summary>For tests: gets the path of the written file before its test restore.</summary>
    public Action<string>? BeforeTest { get; init; }

    /// <summary>Takes the backup, and then deletes what retention does not keep. After a failure it deletes no backup.</summary>
    /// <param name="now">The time in the name of the file.</param>
    /// <param name="cancellationToken">Ends it; what was written is removed.</param>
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

    /// <summary>Ends the capture when it is read, so compaction does not wait for the test restore.</summary>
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
