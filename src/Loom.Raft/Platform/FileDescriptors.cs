using System.Globalization;
using Loom.Platform;

namespace Loom.Raft.Platform;

/// <summary>
/// The files and sockets that this process has open, and how many it may. Without a free one the runtime ends the
/// process at the next garbage collection.
/// </summary>
internal static class FileDescriptors
{
    /// <summary>
    /// The limit, which .NET has raised from the soft to the hard one; null: not known on this system.
    /// </summary>
    public static long? Limit { get; } = ReadLimit();

    /// <summary>How many are open now. On Linux only.</summary>
    public static int CountOpen() => Directory.EnumerateFileSystemEntries(NativeCalls.OfThisProcess("fd")).Count();

    private static long? ReadLimit()
    {
        if (!NativeCalls.IsLinux)
        {
            return null;
        }

        string? line = File.ReadLines(NativeCalls.OfThisProcess("limits"))
            .FirstOrDefault(one => one.StartsWith("Max open files", StringComparison.Ordinal));
        string[] words = line?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];
        return
            words.Length > 3 && long.TryParse(words[3], NumberStyles.None, CultureInfo.InvariantCulture, out long most)
            ? most
            : null;
    }
}
