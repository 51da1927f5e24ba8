using Loom.Server.Cli.Backups;

namespace Loom.Server.Cli.Revert;

/// <summary>A backup as a store of its own, in a private temporary folder that is removed with this. It opens no port.</summary>
internal sealed class OpenedBackup(DirectoryInfo folder, LoomStore store) : IAsyncDisposable
{
    public LoomStore Store => store;

    /// <param name="name">A file, a URL, or - for standard input.</param>
    /// <param name="keyFile">For an encrypted backup, or null.</param>
    /// <param name="session">The command.</param>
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
