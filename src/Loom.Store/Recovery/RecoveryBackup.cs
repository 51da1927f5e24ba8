using Loom.Raft;
using Loom.Store.Backups;
using Loom.Store.Model;

namespace Loom.Administration;

/// <summary>The backup that a recovery writes, and from which all members of the new cluster are restored.</summary>
/// <param name="path">The path of the file.</param>
/// <param name="options">The options of the new member. Their key file encrypts the backup.</param>
/// <param name="best">The best of the surviving directories.</param>
internal sealed class RecoveryBackup(string path, LoomOptions options, LoomSurvivor best)
{
    private readonly LoomBackupKeys? keys = BackupSettings.Keys(options);

    /// <summary>Clears what an interrupted recovery has left in the new directory.</summary>
    /// <param name="term">The term of the last entry of the recovered state.</param>
    /// <param name="index">The index of that entry.</param>
    /// <param name="source">The member whose directory has the state, or null if it comes from the archive.</param>
    /// <param name="token">Cancels the work.</param>
    /// <returns>Whether that recovery has already completed the backup.</returns>
    /// <exception cref="LoomException">TargetExists: the file or the directory holds something else.</exception>
    public async Task<bool> PrepareAsync(long term, long index, MemberId? source, CancellationToken token)
    {
        LoomBackupReport? saved = File.Exists(path)
            ? await LoomBackup.VerifyAsync(path, keys, token).ConfigureAwait(false)
            : null;
        if (
            saved is not null
            && (saved.ClusterId, saved.Term, saved.Index, saved.Source)
                != (best.ClusterId, term, index, source ?? saved.Source)
        )
        {
            throw NodeErrors.TargetExists(path);
        }

        RaftRestoration.RemoveUnused(options.DataDirectory, saved is null ? [] : Convert.FromHexString(saved.Hash));
        if (!RaftRestoration.IsFree(options.DataDirectory))
        {
            throw NodeErrors.TargetExists(options.DataDirectory);
        }

        return saved is not null;
    }

    public async Task SaveAsync(RaftSnapshot state, CancellationToken token)
    {
        LoomBackupStream content = new(state);
        await using (content.ConfigureAwait(false))
        {
            _ = await LoomBackup
                .SaveAsync(content, path, new LoomBackupSaveOptions { EncryptionKeys = keys }, token)
                .ConfigureAwait(false);
        }
    }
}
