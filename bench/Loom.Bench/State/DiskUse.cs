using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Loom.Bench.State;

/// <summary>What a directory takes on the disk.</summary>
internal static partial class DiskUse
{
    /// <summary>
    /// Sum of the files' lengths. Files may come and go meanwhile: those that are gone count nothing.
    /// </summary>
    public static long Bytes(string directory)
    {
        long total = 0;
        if (!Directory.Exists(directory))
        {
            return 0;
        }

        foreach (
            FileInfo file in new DirectoryInfo(directory).EnumerateFiles(
                "*",
                new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = true }
            )
        )
        {
            try
            {
                total += file.Length;
            }
            catch (FileNotFoundException)
            {
                // Deleted between the listing and the look.
            }
        }

        return total;
    }

    /// <summary>Takes the record files of a member out of the kernel's cache.</summary>
    public static void Uncache(string directory)
    {
        const int DontNeed = 4;
        foreach (
            string path in Directory.GetFiles(Path.Combine(directory, "records"), "*.*", SearchOption.AllDirectories)
        )
        {
            using SafeFileHandle file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            if (Advise(file, 0, 0, DontNeed) != 0)
            {
                throw new IOException($"posix_fadvise of {path} failed");
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);
}
