using System.Globalization;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Moves a data directory that must not be used any more to DIRECTORY.damaged-N, so that the operator can examine it.
/// Only the newest one is kept, because a disk that keeps damaging directories would fill up with them.
/// </summary>
internal static class DamagedDirectory
{
    /// <summary>
    /// Renames the directory durably, and then deletes those that were set aside earlier. Returns the new path.
    /// </summary>
    /// <exception cref="IOException">The directory cannot be renamed, for example because it is a mount
    /// point.</exception>
    public static string SetAside(string directory)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        string parent = Path.GetDirectoryName(full)
            ?? throw new IOException($"{full} has no parent directory to be moved in");
        string prefix = Path.GetFileName(full) + ".damaged-";
        (int Number, string Path)[] before =
        [
            .. Directory
                .GetDirectories(parent, prefix + "*")
                .Select(path => (Number(Path.GetFileName(path)[prefix.Length..]), path))
                .Where(d => d.Item1 > 0)
                .OrderBy(d => d.Item1),
        ];
        string aside = string.Create(
            CultureInfo.InvariantCulture,
            $"{full}.damaged-{(before.Length == 0 ? 1 : before[^1].Number + 1)}"
        );
        try
        {
            Directory.Move(full, aside);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException($"Cannot rename {full} to {aside}: {e.Message}", e);
        }
        PosixFileSystem.Instance.FlushDirectory(parent);
        foreach ((_, string old) in before)
        {
            Delete(old);
        }
        return aside;
    }

    private static int Number(string digits) =>
        int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;

    private static void Delete(string old)
    {
        try
        {
            Directory.Delete(old, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The old directory only wastes space. The next call of SetAside tries again.
        }
    }
}
