namespace Loom.Server.Cli.Backups;

/// <summary>
/// A backup as a file or an object that can be read twice: a restore verifies all of it before it writes. What comes from a pipe is
/// copied as it is into a private temporary folder, which is removed with this.
/// </summary>
internal sealed class BackupInput((LoomBackupStorage Storage, string Name) place, DirectoryInfo? temporary)
    : IDisposable
{
    public LoomBackupStorage Storage => place.Storage;

    public string Name => place.Name;

    /// <param name="name">A file, a URL, a pipe, or - for standard input.</param>
    /// <param name="session">Has standard input.</param>
    /// <exception cref="CommandException">It cannot be read, or the temporary folder has no space.</exception>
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

            // A read of a silent pipe cannot be cancelled.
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
