using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// A verified backup of the state that is to be restored or tested. The state of an archive is first replayed and
/// saved in a scratch file. So all later steps are the same for both, and only one index is in memory at a time.
/// </summary>
internal sealed class BackupState(
    BackupSource file,
    LoomBackupKeys? keys,
    InspectedBackup backup,
    ScratchBackup? scratch = null
) : IDisposable
{
    public InspectedBackup Backup => backup;

    public static async Task<BackupState> OpenAsync(
        BackupSource source,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        RestoreProgress progress = target.Progress ?? new RestoreProgress();
        if (!source.IsArchive)
        {
            ArchiveReader.RequireNewest(source, target);
            long size = target.Progress is null
                ? 0
                : await source.Storage.GetSizeAsync(source.Name, token).ConfigureAwait(false);
            progress.Begin("verifying the backup", size, until: 0.5);
            return new(
                source,
                keys,
                await BackupFile.InspectAsync(source, keys, progress.Advance, token).ConfigureAwait(false)
            );
        }

        ScratchBackup scratch = new(source.Path, target.ScratchDirectory);
        try
        {
            LoomBackupReport origin = await ReplayAsync(source, target, keys, scratch.Content, token)
                .ConfigureAwait(false);
            BackupSource saved = new GuardedStorage(scratch).SourceOf(ScratchBackup.Name);
            progress.Begin("verifying the replayed state", scratch.Content.Length, until: 0.8);
            InspectedBackup backup = await BackupFile
                .InspectAsync(saved, keys: null, progress.Advance, token)
                .ConfigureAwait(false);
            LoomBackupReport report = backup.Report with
            {
                Hash = origin.Hash,
                EncryptionKeyId = origin.EncryptionKeyId,
                CompleteUntil = origin.CompleteUntil,
            };
            return new(saved, keys: null, backup with { Report = report }, scratch);
        }
        catch
        {
            scratch.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="BackupFile.InstallAsync"/>
    public Task InstallAsync(IStateInstallation installation, Action<long>? read, CancellationToken token) =>
        BackupFile.InstallAsync(file, keys, backup, installation, read, token);

    public void Dispose() => scratch?.Dispose();

    private static async Task<LoomBackupReport> ReplayAsync(
        BackupSource source,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        Stream output,
        CancellationToken token
    )
    {
        using ArchiveReader reader = await ArchiveReader.OpenAsync(source, target, keys, token).ConfigureAwait(false);
        if (reader.Machine.Revision != reader.Revision)
        {
            throw ArchiveErrors.Refused(
                $"Revision {reader.Revision} shares its entry of the log with the revisions up to {reader.Machine.Revision}, and a restore takes whole entries. Name revision {reader.Machine.Revision}, or {reader.RevisionBefore} for the state before that entry."
            );
        }

        target.Progress?.Begin("saving the replayed state", 0, until: 0.75);
        await BackupWriter.CopyAsync(reader.Capture(), output, token).ConfigureAwait(false);
        return reader.Base with
        {
            Hash = Convert.ToHexStringLower(reader.Digest),
            CompleteUntil = target.IsNewest ? reader.CompleteUntil : target.Time,
        };
    }
}
