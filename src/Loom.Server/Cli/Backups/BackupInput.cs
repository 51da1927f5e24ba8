namespace Loom.Server.Cli.Backups;

/// <summary>
/// Provides a backup as a file or an S3 object that can be read twice, because a restore verifies all of it before it
/// writes. A backup from a pipe is copied unchanged into a private temporary folder, which <see cref="Dispose"/>
/// deletes.
/// </summary>
internal sealed class BackupInput((LoomBackupStorage Storage, string Name) place, DirectoryInfo? temporary)
    : IDisposable
{
    public LoomBackupStorage Storage => place.Storage;

    public string Name => place.Name;

    /// <summary>Opens the backup that the user has named, and copies it first if it is a pipe.</summary>
    /// <param name="name">A file, a URL, a pipe, or - for standard input.</param>
    /// <param name="session">The session, which supplies standard input.</param>
    /// <exception cref="CommandException">The backup cannot be read, or the temporary folder has no space.</exception>
    public static Task<BackupInput> OpenAsync(string name, CommandSession session) =>
        LocalFiles.RunAsync(async () =>
        {
            if (name == "-")
            {
                return await CopyAsync(session.Context.Input, session.CancellationToken);
            }

            BackupInput input = new(BackupPlace.OfOne(name), null);
            if (BackupPlace.IsUrl(name))
            {
                return input;
            }

            await using FileStream file = new(name, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
            return file.CanSeek ? input : await CopyAsync(file, session.CancellationToken);
        });

    public void Dispose() => temporary?.Delete(recursive: true);

    private static async Task<BackupInput> CopyAsync(Stream pipe, CancellationToken cancellationToken)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-pipe-");
        BackupInput input = new(BackupPlace.OfOne(Path.Combine(folder.FullName, "piped.backup")), folder);
        try
        {
            await using FileStream copy = File.Create(input.Name);

            // A read of a silent pipe cannot be cancelled, so we cancel our wait for it instead.
            await pipe.CopyToAsync(copy, cancellationToken).WaitAsync(cancellationToken);
            return input;
        }
        catch
        {
            input.Dispose();
            throw;
        }
    }
}
