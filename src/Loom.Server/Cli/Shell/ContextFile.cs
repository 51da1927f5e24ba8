using System.Collections;
using System.Text.Json;
using Loom.Raft.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Reads and changes <c>loom/contexts.json</c> in the user's configuration folder. Only the given variables say where
/// that is, so a test with its own variables never finds the user's file.
/// </summary>
internal sealed class ContextFile(IDictionary environment)
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OthersWrite = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private const UnixFileMode OthersRead = UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private const int LockTries = 500;

    /// <summary>
    /// The path of <c>contexts.json</c>, where <c>loom context</c> saves connection settings, or null if the
    /// environment variables name no home or configuration folder.
    /// </summary>
    public string? Location { get; } =
        Folder(environment) is { } folder ? Path.Combine(folder, "loom", "contexts.json") : null;

    /// <summary>
    /// Reads the named connection settings (contexts) that <c>loom context</c> has saved. Returns an empty list if
    /// their file does not exist.
    /// </summary>
    /// <exception cref="CommandException">The file cannot be read, is damaged, or is open to other users.</exception>
    public ContextList Read()
    {
        if (!File.Exists(Location))
        {
            return new ContextList();
        }

        try
        {
            using FileStream file = new(Location, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
            ContextList? list = JsonSerializer.Deserialize(file, ContextJson.Default.ContextList);
            if (list is not { Format: ContextList.KnownFormat } || list.Contexts.Values.Any(c => c?.Endpoints is null))
            {
                throw Unusable("it has another format, or a context without endpoints");
            }

            UnixFileMode forbidden =
                OthersWrite | (list.Contexts.Values.Any(c => c.Password is not null) ? OthersRead : 0);
            return !OperatingSystem.IsWindows() && (File.GetUnixFileMode(file.SafeFileHandle) & forbidden) != 0
                ? throw CommandException.Failure(
                    $"other users can change {Location}, or read a password in it",
                    $"check its content, then run: chmod 600 {Location}"
                )
                : list;
        }
        catch (JsonException exception)
        {
            // Do not show the parser's message, which may quote a password.
            throw Unusable($"line {exception.LineNumber + 1} is not valid");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw Unusable(exception.Message);
        }
    }

    /// <summary>
    /// Applies a change to the saved connection settings in <c>contexts.json</c>, and replaces that file atomically. A
    /// lock file makes commands that change it at the same time wait for each other.
    /// </summary>
    public Task ChangeAsync(Action<ContextList> change) =>
        LocalFiles.RunAsync(async () =>
        {
            string path = Location
                ?? throw CommandException.Failure(
                    "there is no folder for the contexts",
                    "set HOME or XDG_CONFIG_HOME to an absolute path"
                );
            Posix.CreatePrivateDirectory(Path.GetDirectoryName(path)!);
            using FileStream turn = await TakeTurnAsync(path + ".lock");
            ContextList list = Read();
            change(list);
            File.Delete(path + ".part");
            using (FileStream file = Open(path + ".part", FileMode.CreateNew))
            {
                JsonSerializer.Serialize(file, list, ContextJson.Default.ContextList);
                file.Flush(flushToDisk: true);
            }

            File.Move(path + ".part", path, overwrite: true);
            return list;
        });

    private static string? Folder(IDictionary environment)
    {
        string? Absolute(string name) =>
            environment[name] is string path && Path.IsPathFullyQualified(path) ? path : null;
        return Absolute("XDG_CONFIG_HOME")
            ?? (OperatingSystem.IsWindows() ? Absolute("APPDATA") : null)
            ?? (Absolute("HOME") is { } home ? Path.Combine(home, ".config") : null);
    }

    /// <summary>
    /// Opens the lock file that guards changes of <c>contexts.json</c> exclusively, and retries while another command
    /// holds it. After five seconds or more, the error of the last attempt ends the command.
    /// </summary>
    private static async Task<FileStream> TakeTurnAsync(string path)
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                return Open(path, FileMode.OpenOrCreate);
            }
            catch (IOException) when (tries < LockTries && File.Exists(path))
            {
                await Task.Delay(10);
            }
        }
    }

    private static FileStream Open(string path, FileMode mode)
    {
        FileStreamOptions options = new()
        {
            Mode = mode,
            Access = FileAccess.Write,
            Share = mode == FileMode.CreateNew ? FileShare.Read : FileShare.None,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = Private;
        }

        return new FileStream(path, options);
    }

    private CommandException Unusable(string why) =>
        CommandException.Failure(
            $"{Location} cannot be used: {why}",
            "repair or remove the file, or write --endpoints"
        );
}
