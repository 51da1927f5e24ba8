using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Tests a backup by restoring it without storing it. It runs the steps of a real restore, up to the finished key index
/// and lease table, but discards each record after verifying it. So the test of a single backup needs no disk space.
/// </summary>
internal static class BackupRehearsal
{
    /// <summary>Runs the test restore, and returns the description of the backup.</summary>
    /// <exception cref="LoomException">Corruption: the backup yields no state, or another one than its header
    /// describes. CannotOpen: the keys do not fit, or a newer version made the backup.</exception>
    public static async Task<LoomBackupReport> RunAsync(
        BackupSource source,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        using BackupState state = await BackupState
            .OpenAsync(source, target, keys, cancellationToken)
            .ConfigureAwait(false);
        InspectedBackup backup = state.Backup;
        try
        {
            using Nowhere records = new();
            using StateInstallation installation = new(
                backup.Description.At,
                backup.Header,
                records,
                new InstallPlan(),
                static () => { }
            );
            RestoreProgress progress = target.Progress ?? new RestoreProgress();
            progress.Begin("building the state", backup.Report.SizeBytes, until: 1);
            await state.InstallAsync(installation, progress.Advance, cancellationToken).ConfigureAwait(false);
            return backup.Report;
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(source.Path, exception);
        }
    }

    private sealed class Nowhere : IRecordInstallation, IRecordStore
    {
        public IRecordStore Records => this;

        public long SizeBytes => 0;

        public void Append(RecordKey key, ReadOnlySpan<byte> record) { }

        public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => throw new NotSupportedException();

        public void Complete(StoredState state) { }

        public void Adopt() { }

        public void DeleteReplaced() { }

        public void Dispose() { }
    }
}
