using System.Globalization;
using System.Runtime.InteropServices;
using Loom.Core.Diagnostics;
using Loom.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Detects that this process watches its own data directory for changes, so that Loom can warn about it. A host that
/// reloads its configuration files watches its content root with all folders below it, and then each write to the log
/// wakes one of its threads. Loom cannot end that watch, because it belongs to the application.
/// </summary>
internal static class WatchedDirectory
{
    private const int CurrentDirectory = -100;
    private const int Inode = 0x100;

    public static void Warn(string directory, ILogger log)
    {
        if (NativeCalls.IsLinux && IsWatched(directory))
        {
            log.LogWarning(
                StoreEvents.DirectoryWatched,
                "This process watches its data directory {Directory} for changes, so each write wakes one of its threads. The cause is usually the reload of appsettings.json. "
                    + "Set DataDirectory to a place outside the application's folder, or start the application with DOTNET_hostBuilder__reloadConfigOnChange=false.",
                Path.GetFullPath(directory)
            );
        }
    }

    /// <summary>
    /// Returns whether this process has an inotify watch on the directory. The kernel lists watches by device and
    /// inode. On btrfs the device numbers do not match, so the result is false there.
    /// </summary>
    internal static unsafe bool IsWatched(string directory)
    {
        Description found;
        if (NativeCalls.StatX(CurrentDirectory, directory, 0, Inode, &found) != 0)
        {
            return false;
        }

        string watch = string.Create(
            CultureInfo.InvariantCulture,
            $" ino:{found.Inode:x} sdev:{(found.DeviceMajor << 20) | found.DeviceMinor:x} "
        );
        foreach (FileInfo descriptor in new DirectoryInfo(NativeCalls.OfThisProcess("fd")).EnumerateFiles())
        {
            try
            {
                if (
                    descriptor.LinkTarget == "anon_inode:inotify"
                    && File.ReadLines(NativeCalls.OfThisProcess("fdinfo/" + descriptor.Name))
                        .Any(line => line.Contains(watch, StringComparison.Ordinal))
                )
                {
                    return true;
                }
            }
            catch (IOException)
            {
                // The descriptor was closed meanwhile.
            }
        }

        return false;
    }

    /// <summary>
    /// The fields that are needed of Linux's <c>struct statx</c>, whose layout is the same on every architecture.
    /// </summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Description
    {
        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(136)]
        public uint DeviceMajor;

        [FieldOffset(140)]
        public uint DeviceMinor;
    }
}
