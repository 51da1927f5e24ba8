using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Reserves disk space in the file raft/rescue, so that a member can start on a full disk.</summary>
/// <remarks>
/// <para>A start may find a last batch whose flush is not proven, and must write that batch again into a fresh segment
/// (rule L5). If it finds no other space, it turns this file into the segment. The log then pauses until it has a new
/// rescue file (rule S6).</para>
/// <para>Invariant: a batch that a start may have to write again is written only while this file durably has room for
/// it.</para>
/// <para>The file's content does not matter, like that of a spare segment (rule L2). The log writer owns this
/// object.</para>
/// </remarks>
internal sealed class RescueFile(IFileSystem files, string directory, DurableLogOptions options, SegmentPool pool)
{
    public const string FileName = "rescue";

    private readonly string path = $"{directory}/{FileName}";

    // The file grows in steps of this size. With the default limits that is 2 MiB, which is enough for every batch.
    private readonly long step = Math.Max(
        4 * SegmentHeader.BlockBytes,
        LogRecordCodec.RoundUpToBlock(options.SegmentBytes / 8)
    );

    // The size that this process has flushed. Space that an earlier process allocated may be only in the page cache.
    private long heldBytes;

    /// <summary>
    /// Allocates the rescue file, which reserves disk space for a start on a full disk. That happens when the log
    /// opens, before the disk can fill up. If there is no space, the next batch tries again.
    /// </summary>
    public void Prepare()
    {
        try
        {
            Hold(step);
        }
        catch (NoSpaceException)
        {
            // The member can start without the file.
        }
    }

    /// <summary>Makes sure that the rescue file durably reserves at least this many bytes of disk space.</summary>
    /// <exception cref="NoSpaceException">The disk is full, and no spare segment can be used instead. The file is
    /// unchanged.</exception>
    public void Hold(long bytes)
    {
        if (bytes <= heldBytes)
        {
            return;
        }
        try
        {
            using IFile growing = files.Open(path, create: true);
            if (growing.Length < bytes)
            {
                growing.Allocate((bytes + step - 1) / step * step);
            }
        }
        catch (NoSpaceException) when (bytes <= options.SegmentBytes)
        {
            // Use a spare segment. Otherwise the log would pause while its reserve is unused.
            if (pool.TryTake() is not { } spare)
            {
                throw;
            }
            pool.Rename(spare, path);
        }

        using IFile file = files.Open(path, create: false);
        file.Flush();
        files.FlushDirectory(directory);
        heldBytes = file.Length;
    }

    /// <summary>
    /// Fills the rescue file, which reserves disk space, with zeros. After a full disk it may be a former segment, and
    /// still hold old entries.
    /// </summary>
    public void Wipe()
    {
        if (!files.FileExists(path))
        {
            heldBytes = 0;
            return;
        }

        using IFile file = files.Open(path, create: false);
        for (long at = 0, length = file.Length; at < length; at += ZeroBlock.Bytes.Length)
        {
            file.Write(at, ZeroBlock.Bytes.AsSpan(0, (int)Math.Min(ZeroBlock.Bytes.Length, length - at)));
        }
        file.Flush();
    }

    /// <summary>
    /// Turns the rescue file into a segment by renaming it, so that recovery can use its reserved disk space. Returns
    /// its length, which is at least <paramref name="bytes"/>.
    /// </summary>
    /// <exception cref="NoSpaceException">The file is missing or too short, and the disk is full.</exception>
    public long Become(string segment, long bytes)
    {
        Hold(bytes);
        files.Rename(path, segment);
        long length = heldBytes;
        heldBytes = 0;
        return length;
    }

    /// <summary>
    /// Renames an unfinished segment back to the rescue file that reserves disk space, after an earlier start was
    /// interrupted while using it. If the segment were deleted, another file could take its space.
    /// </summary>
    /// <returns>False if the rescue file exists, so that the segment is not needed.</returns>
    public static bool TryTakeBack(IFileSystem files, string directory, string segment)
    {
        string path = $"{directory}/{FileName}";
        if (files.FileExists(path))
        {
            using IFile file = files.Open(path, create: false);
            if (file.Length > 0)
            {
                return false;
            }
        }

        files.Rename(segment, path);
        return true;
    }
}
