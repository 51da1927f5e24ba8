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
    public static LoomBackupReport Run(BackupSource source, LoomBackupKeys? keys, CancellationToken cancellationToken)
    {
        InspectedBackup backup = BackupFile.Inspect(source, keys, read: null, cancellationToken);
        try
        {
            InstalledState state = Rebuild(source, keys, backup, cancellationToken);
            return state.Index.LiveKeys == backup.Header.LiveKeys && state.Content.Sums == backup.Header.Content
                ? backup.Report
                : throw RaftException.Corruption(
                    $"The test restore gave {state.Index.LiveKeys} keys and {state.Content.Sums}. The backup names {backup.Header.LiveKeys} keys and {backup.Header.Content}. Use another backup."
                );
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(source.Path, exception);
        }
    }

    private static InstalledState Rebuild(
        BackupSource source,
        LoomBackupKeys? keys,
        InspectedBackup backup,
        CancellationToken cancellationToken
    )
    {
        using Stream archive = BackupFile.OpenArchive(source, keys, out _);
        using BackupReader reader = new(archive);
        using Nowhere records = new();
        using StateInstallation installation = new(reader.Description.At, reader.Header, records, static () => { });
        while (reader.Next() is { } chunk)
        {
            cancellationToken.ThrowIfCancellationRequested();
            installation.Write(chunk);
        }

        installation.Complete();
        return reader.Digest.AsSpan().SequenceEqual(backup.Digest)
            ? installation.Take()
            : throw new IOException($"{source.Path} has changed while it was tested");
    }

    private sealed class Nowhere : IRecordInstallation, IRecordStore
    {
        public IRecordStore Records => this;

        public long SizeBytes => 0;

        public void Append(RecordKey key, ReadOnlySpan<byte> record) { }

        public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => throw new NotSupportedException();

        public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results) =>
            throw new NotSupportedException();

        public void Remove(RecordKey key) { }

        public void Complete(StoredState state) { }

        public void Adopt() { }

        public void DeleteReplaced() { }

        public void Dispose() { }
    }
}
