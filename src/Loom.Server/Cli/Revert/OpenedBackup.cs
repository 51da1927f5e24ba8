using Loom.Server.Cli.Backups;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// A backup that is restored and opened as a store of its own, so that a revert can read it. The store opens no port,
/// and lives in a private temporary folder that is deleted on disposal.
/// </summary>
internal sealed class OpenedBackup(DirectoryInfo folder, LoomStore store) : IAsyncDisposable
{
    public LoomStore Store => store;

    /// <summary>Restores the backup into a temporary folder, and opens it.</summary>
    /// <param name="name">A file, a URL, or - for standard input.</param>
    /// <param name="keyFile">The key file for an encrypted backup, or null.</param>
    /// <param name="session">The session of the command.</param>
    public static async Task<OpenedBackup> OpenAsync(string name, string? keyFile, CommandSession session)
    {
        using BackupInput input = await BackupInput.OpenAsync(name, session);
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-revert-");
        LoomOptions options = new()
        {
            DataDirectory = Path.Combine(folder.FullName, "data"),
            BackupKeyFile = keyFile ?? "",
            AutoCompactionPeriod = TimeSpan.Zero,
            QuotaBytes = -1,
        };
        LoomRestoreOptions restore = new() { RevisionBump = 0, Progress = session.Progress.Of("Reading the backup") };
        try
        {
            return await LocalFiles.RunAsync(async () =>
            {
                await LoomBackup.RestoreAsync(input.Storage, input.Name, options, restore, session.CancellationToken);

                // Only the restore needs the key. A store refuses a key for which it has no scheduled backups.
                options.BackupKeyFile = "";
                return new OpenedBackup(folder, await LoomStore.OpenAsync(options, session.CancellationToken));
            });
        }
        catch
        {
            folder.Delete(recursive: true);
            throw;
        }
        finally
        {
            session.Progress.Clear();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await store.DisposeAsync();
        folder.Delete(recursive: true);
    }
}
