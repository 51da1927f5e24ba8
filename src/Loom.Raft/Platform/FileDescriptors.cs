using System.Globalization;
using Loom.Platform;

namespace Loom.Raft.Platform;

/// <summary>
/// Reports how many files and sockets this process has open, and how many it may have. That matters because the runtime
/// ends the process at the next garbage collection if no descriptor is free.
/// </summary>
internal static class FileDescriptors
{
    /// <summary>
    /// The max number of open descriptors, which .NET has raised from the soft limit to the hard one. It is null if the
    /// system does not report it.
    /// </summary>
    public static long? Limit { get; } = ReadLimit();

    /// <summary>Returns the number of descriptors that are open now. It works only on Linux.</summary>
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
