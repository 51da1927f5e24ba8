using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Replica;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>One scheduled backup: captures the state, writes the file, and restores it as a test.</summary>
internal sealed class BackupAttempt(StoreReplica replica, OwnBackups own)
{
    private readonly LoomOptions options = replica.Options;
    private string hash = "";

    /// <summary>For tests: gets the path of the written file before its test restore.</summary>
    public Action<string>? BeforeTest { get; init; }

    /// <summary>Takes the backup, and then deletes what retention does not keep. After a failure it deletes no backup.</summary>
    /// <param name="now">The time in the name of the file.</param>
    /// <param name="cancellationToken">Ends it; what was written is removed.</param>
    public async Task<LoomBackupReport> RunAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        LoomBackupKeys? keys = BackupSettings.Keys(options);
        cancellationToken.ThrowIfCancellationRequested();
        own.RemoveParts(cancellationToken);

        using RaftSnapshot snapshot = await replica.CaptureAsync(cancellationToken).ConfigureAwait(false);
        StateHeader header = StateHeader.Decode(snapshot.State.Header.Span);
        BackupName name = own.NameOf(now, header.State.Revision, header.LiveKeys);
        LoomBackupReport report = await BackupFile
            .WriteAsync(
                own.Storage,
                name.ToString(),
                keys,
                overwrite: false,
                snapshot.State.EstimatedBytes,
                target => Task.Run(() => Copy(snapshot, target, cancellationToken), cancellationToken),
                part => Test(part, keys, name.Revision, cancellationToken),
                cancellationToken
            )
            .ConfigureAwait(false);
        own.Prune(name, cancellationToken);
        return report;
    }

    /// <summary>Ends the capture when it is read, so compaction does not wait for the test restore.</summary>
    private void Copy(RaftSnapshot snapshot, Stream target, CancellationToken cancellationToken)
    {
        using BackupWriter writer = new(snapshot);
        ReadOnlyMemory<byte> last = default;
        while (writer.Next() is { IsEmpty: false } piece)
        {
            cancellationToken.ThrowIfCancellationRequested();
            target.Write(piece.Span);
            last = piece;
        }

        // The last piece of an archive is its hash.
        hash = Convert.ToHexStringLower(last.Span);
    }

    private LoomBackupReport Test(
        BackupSource part,
        LoomBackupKeys? keys,
        long revision,
        CancellationToken cancellationToken
    )
    {
        BeforeTest?.Invoke(part.Path);
        LoomBackupReport report = BackupRehearsal.Run(part, keys, cancellationToken);
        return (report.Revision.Number, report.Hash) == (revision, hash)
            ? report
            : throw new IOException(
                $"The test restore of {part.Path} gave revision {report.Revision} and hash {report.Hash}. This member wrote revision {revision} and hash {hash}. Check the disk."
            );
    }
}
