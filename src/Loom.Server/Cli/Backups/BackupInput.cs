using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Provides an archive, or a single backup that can be read twice, because a restore verifies all of it before it
/// writes. A backup from a pipe is copied unchanged into a temporary file, which <see cref="Dispose"/>
/// deletes.
/// </summary>
internal sealed class BackupInput((LoomBackupStorage Storage, string Name) place, ScratchBackup? temporary)
    : IDisposable
{
    public LoomBackupStorage Storage => place.Storage;

    public string Name => place.Name;

    public BackupSource Source => new GuardedStorage(Storage).SourceOf(Name);

    /// <summary>Opens the backup that the user has named, and copies it first if it is a pipe.</summary>
    /// <param name="name">A file, a folder, a URL, a pipe, or - for standard input.</param>
    /// <param name="session">The session, which supplies standard input.</param>
    /// <exception cref="CommandException">The backup cannot be read, or the temporary folder has no space.</exception>
    public static Task<BackupInput> OpenAsync(string name, CommandSession session) =>
        LocalFiles.RunAsync(async () =>
        {
            if (name == "-")
            {
                return await CopyAsync(session.Context.Input, session.CancellationToken);
            }

            BackupInput input = new(await BackupPlace.OfStateAsync(name, session.CancellationToken), null);
            if (BackupPlace.IsUrl(name) || input.Source.IsArchive)
            {
                return input;
            }

            await using FileStream file = new(name, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
            return file.CanSeek ? input : await CopyAsync(file, session.CancellationToken);
        });

    public void Dispose() => temporary?.Dispose();

    private static async Task<BackupInput> CopyAsync(Stream pipe, CancellationToken cancellationToken)
    {
        ScratchBackup copy = new("-", Path.GetTempPath());
        BackupInput input = new((copy, ScratchBackup.Name), copy);
        try
        {
            // A read of a silent pipe cannot be cancelled, so we cancel our wait for it instead.
            await pipe.CopyToAsync(copy.Content, cancellationToken).WaitAsync(cancellationToken);
            return input;
        }
        catch
        {
            input.Dispose();
            throw;
        }
    }
}
