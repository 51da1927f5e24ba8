using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>A program of the user, with its arguments.</summary>
/// <param name="Name">The program's name, as the user wrote it.</param>
/// <param name="File">The file that is started.</param>
/// <param name="Arguments">The arguments, which are passed on unchanged.</param>
internal sealed record Executable(string Name, string File, string[] Arguments)
{
    private const UnixFileMode Runnable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>
    /// Finds the program that the first word names, as a shell does. .NET would look beside loom and in the current
    /// directory before it searches PATH.
    /// </summary>
    /// <exception cref="CommandException">There is no such program.</exception>
    public static Executable Find(string[] words)
    {
        string name = words[0];
        string? file =
            OperatingSystem.IsWindows() ? name
            : name.Contains('/', StringComparison.Ordinal) ? (Path.Exists(name) ? Path.GetFullPath(name) : null)
            : (Environment.GetEnvironmentVariable("PATH") ?? "/usr/bin:/bin")
                .Split(':', StringSplitOptions.RemoveEmptyEntries)
                .Select(directory => Path.GetFullPath(Path.Combine(directory, name)))
                .FirstOrDefault(IsRunnable);
        return file is null
            ? throw new CommandException(
                ExitCode.ProgramNotFound,
                $"there is no program '{name}'",
                "write its path; for a line of shell code, write: -- sh -c 'LINE'"
            )
            : new Executable(name, file, words[1..]);
    }

    private static bool IsRunnable(string file) =>
        new FileInfo(file) is { Exists: true } found && (found.UnixFileMode & Runnable) != 0;
}
