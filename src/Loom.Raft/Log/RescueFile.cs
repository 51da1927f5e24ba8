using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The file raft/rescue: the space in which a start on a full disk writes the unproven batch once more (L5, S6).
/// Invariant: a batch that a start may find unproven is written only while this file, durably, has room for it.
/// A start that finds no other space makes a segment of the file. The log then pauses until it has a new one.
/// The content means nothing, like a spare's (L2). Owned by the log writer.
/// </summary>
internal sealed class RescueFile(IFileSystem files, string directory, DurableLogOptions options, SegmentPool pool)
{
    public const string FileName = "rescue";

    private readonly string path = $"{directory}/{FileName}";

    // The file grows in such steps: 2 MiB hold every batch of the default limits.
    private readonly long step = Math.Max(
        4 * SegmentHeader.BlockBytes,
        RecordCodec.RoundUpToBlock(options.SegmentBytes / 8)
    );

    // Flushed in this life of the process: what an earlier life took may be in the page cache only.
    private long heldBytes;

    /// <summary>At open: takes the space before the disk can run full. Where there is none, the next batch asks again.</summary>
    public void Prepare()
    {
        try
        {
            Hold(step);
        }
        catch (NoSpaceException)
        {
            // The member comes up all the same.
        }
    }

    /// <summary>Makes sure that the file has so many bytes, durably.</summary>
    /// <exception cref="NoSpaceException">Neither the disk nor a spare has them; the file is as before.</exception>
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
            // Without this the log would pause while its reserve is unused.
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

    /// <summary>Fills the file with zeros. After a full disk it may be a former segment, with that segment's entries.</summary>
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

    /// <summary>At open: makes a segment of the file. Returns its length, which is at least as asked.</summary>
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
    /// A start was cut off after it had made a segment of the file. If that segment were deleted, another file could
    /// take its space. False: the rescue file is there, and the segment is not needed.
    /// </summary>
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
