using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// A test restore. It takes a backup through the steps of a restore, up to the finished key index and lease table. Only
/// the records go nowhere after their check: so no decrypted byte reaches a disk, and the test needs no disk space.
/// </summary>
internal static class BackupRehearsal
{
    /// <exception cref="LoomException">Corruption: the backup gives no state, or another one than it names. CannotOpen:
    /// the keys do not fit, or a newer version made it.</exception>
    public static async Task<LoomBackupReport> RunAsync(
        BackupSource source,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        InspectedBackup backup = await BackupFile
            .InspectAsync(source, keys, read: null, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            using Nowhere records = new();
            using StateInstallation installation = new(backup.Description.At, backup.Header, records, static () => { });
            await BackupFile
                .InstallAsync(source, keys, backup, installation, read: null, cancellationToken)
                .ConfigureAwait(false);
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
