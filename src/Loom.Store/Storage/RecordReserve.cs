using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Takes disk space for record files before anything is written there (S6), so that no write of an accepted entry finds
/// the disk full.
/// </summary>
/// <param name="path">Of the files, without the number.</param>
/// <param name="files">They.</param>
/// <param name="options">Sizes, and how much is held in reserve.</param>
internal sealed class RecordReserve(string path, RecordFiles files, RecordStoreOptions options)
{
    private readonly long pageBytes = options.PageBytes;
    private readonly long segmentBytes = options.SegmentBytes;
    private readonly long reserveBytes = options.ReserveBytes;
    private readonly Lock allocating = new();
    private long allocatedEnd;

    /// <summary>For tests: throws in place of the disk.</summary>
    internal Action<long>? BeforeAllocate { get; set; } = options.BeforeAllocate;

    /// <summary>
    /// At open: everything below the page of this address is written, and the rest counts as not allocated.
    /// </summary>
    public void BeginAt(long address) => allocatedEnd = address - (address % pageBytes);

    /// <summary>
    /// Takes the space of the files up to an address, and some in reserve, so that no write below it finds the disk
    /// full. False: it is not there.
    /// Where the file system cannot set space aside, it is taken for granted, and a write that finds none waits.
    /// </summary>
    public bool TryAllocate(long end, out string? obstacle)
    {
        obstacle = null;
        end += pageBytes - 1 - ((end + pageBytes - 1) % pageBytes);
        using Lock.Scope one = allocating.EnterScope();

        // In steps: a call for each batch would cost more than the batch.
        if (allocatedEnd < end + (reserveBytes / 2) && !TryTake(end + reserveBytes, ref obstacle) && allocatedEnd < end)
        {
            TryTake(end, ref obstacle);
        }

        obstacle = allocatedEnd < end ? obstacle : null;
        return obstacle is null;
    }

    private bool TryTake(long end, ref string? obstacle)
    {
        try
        {
            BeforeAllocate?.Invoke(end);
            while (allocatedEnd < end)
            {
                int segment = (int)(allocatedEnd / segmentBytes);
                long at = allocatedEnd % segmentBytes;
                long length = Math.Min(segmentBytes - at, end - allocatedEnd);
                Posix.TryAllocate($"{path}.{segment}", files.Open(segment), at, length, keepsLength: true);
                allocatedEnd += length;
            }

            return true;
        }
        catch (IOException e) when (e is NoSpaceException || Posix.IsOutOfSpace(e.HResult))
        {
            obstacle = e.Message;
            return false;
        }
    }
}
