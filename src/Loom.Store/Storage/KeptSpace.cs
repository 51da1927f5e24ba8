using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Keeps the space of record files from a life (a run of this member) that left no checkpoint (S6). They become the
/// first, empty files of the next life. What the earlier life had applied is applied again from the log, and their
/// space lets that work on a full disk. If the files were deleted, another file could take the space first, such as the
/// log's own reserve.
/// </summary>
internal static class KeptSpace
{
    // A life that left no checkpoint has written little (one is taken after 32 MiB); of more, the rest of the disk has
    // the use.
    private const int MostFiles = 8;

    /// <summary>Empties <c>FILE.0, FILE.1, …</c>: they read as zeros. What cannot be kept is deleted.</summary>
    public static void Empty(string file, long segmentBytes)
    {
        int kept = 0;
        foreach (int segment in RecordFiles.SegmentsOf(file))
        {
            string path = string.Create(CultureInfo.InvariantCulture, $"{file}.{segment}");
            if (kept < MostFiles && TryEmpty(path, segmentBytes))
            {
                // Ascending, and never above its own number: the name is free.
                string name = string.Create(CultureInfo.InvariantCulture, $"{file}.{kept++}");
                if (name != path)
                {
                    File.Move(path, name);
                }
            }
            else
            {
                File.Delete(path);
            }
        }
    }

    private static bool TryEmpty(string path, long segmentBytes)
    {
        try
        {
            using SafeFileHandle handle = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite);
            long length = RandomAccess.GetLength(handle);
            if (length > segmentBytes)
            {
                return false;
            }

            if (!Posix.TryZero(path, handle, 0, length))
            {
                // A file system without the call, such as tmpfs.
                byte[] zeros = new byte[64 * 1024];
                for (long at = 0; at < length; at += zeros.Length)
                {
                    RandomAccess.Write(handle, zeros.AsSpan(0, (int)Math.Min(zeros.Length, length - at)), at);
                }
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
