using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace LoomSamples;

/// <summary>
/// Durable writes. .NET cannot flush a directory, so on Linux this class calls fsync for that. Other systems get what
/// .NET has, which is enough for development.
/// </summary>
internal static class Disk
{
    public static void Write(string path, byte[] bytes)
    {
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.Write);
        RandomAccess.Write(file, bytes, 0);
        RandomAccess.FlushToDisk(file);
    }

    public static void FlushDirectory(string path)
    {
        if (OperatingSystem.IsLinux())
        {
            const int readOnly = 0;
            int descriptor = Open(Encoding.UTF8.GetBytes(path + '\0'), readOnly);
            using SafeFileHandle directory = descriptor >= 0 ? new(descriptor, ownsHandle: true) : throw Failure(path);
            if (Fsync(directory) != 0)
            {
                throw Failure(path);
            }
        }
    }

    private static IOException Failure(string path) =>
        new($"Cannot flush {path}: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Fsync(SafeFileHandle file);
}
