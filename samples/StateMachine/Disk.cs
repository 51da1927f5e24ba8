using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace LoomSamples;

/// <summary>
/// Flushes for Linux. .NET cannot flush a directory, and its flush of a file hides errors. Other systems get what .NET
/// has, which is enough for development.
/// </summary>
internal static class Disk
{
    public static void Write(string path, byte[] bytes)
    {
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.Write);
        RandomAccess.Write(file, bytes, 0);
        Flush(file, path);
    }

    public static void FlushDirectory(string path)
    {
        if (OperatingSystem.IsLinux())
        {
            const int readOnly = 0;
            int descriptor = Open(Encoding.UTF8.GetBytes(path + '\0'), readOnly);
            using SafeFileHandle directory = descriptor >= 0 ? new(descriptor, ownsHandle: true) : throw Failure(path);
            Flush(directory, path);
        }
    }

    private static void Flush(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
        }
        else if (Fsync(file) != 0)
        {
            throw Failure(path);
        }
    }

    private static IOException Failure(string path) =>
        new($"Cannot flush {path}: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Fsync(SafeFileHandle file);
}
