using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reuses the disk space of record files from a run of this member that left no checkpoint (rule S6). They become the
/// first, empty files of the next run.
/// </summary>
/// <remarks>
/// The new run replays from the Raft log what the earlier one had applied, and the old space lets it do so on a full
/// disk. If the files were deleted, another file could take the space first, such as the Raft log's own reserve.
/// </remarks>
internal static class KeptSpace
{
    // A run without a checkpoint has written little, because one is taken after 32 MiB. Further files are deleted, so
    // that other users of the disk get their space.
    private const int MostFiles = 8;

    /// <summary>
    /// Fills the files <c>FILE.0</c>, <c>FILE.1</c> and so on with zeros, and renumbers them from 0. Files that cannot
    /// be kept are deleted.
    /// </summary>
    public static void Empty(string file, long segmentBytes)
    {
        int kept = 0;
        foreach (int segment in RecordFiles.SegmentsOf(file))
        {
            string path = string.Create(CultureInfo.InvariantCulture, $"{file}.{segment}");
            if (kept < MostFiles && TryEmpty(path, segmentBytes))
            {
                // The new name is free, because the files come in ascending order and no number ever grows.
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
                // The file system cannot zero a range (tmpfs, for example), so write the zeros.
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
