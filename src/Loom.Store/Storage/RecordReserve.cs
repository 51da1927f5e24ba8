using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Allocates disk space for the record files before anything is written there, so that the records of an accepted entry
/// never find the disk full (rule S6).
/// </summary>
/// <param name="path">The path of the files, without the number.</param>
/// <param name="files">Opens the files.</param>
/// <param name="options">Has the sizes of pages and files, and the size of the reserve.</param>
internal sealed class RecordReserve(string path, RecordFiles files, RecordStoreOptions options)
{
    private readonly long pageBytes = options.PageBytes;
    private readonly long segmentBytes = options.SegmentBytes;
    private readonly long reserveBytes = options.ReserveBytes;
    private readonly Lock allocating = new();
    private long allocatedEnd;

    /// <summary>For tests: is called before space is allocated, and may throw to simulate a full disk.</summary>
    internal Action<long>? BeforeAllocate { get; set; } = options.BeforeAllocate;

    /// <summary>
    /// Sets the address of the record log from which disk space must be allocated, when the store opens. All below the
    /// page of this address is already written, and the rest counts as not allocated.
    /// </summary>
    public void BeginAt(long address) => allocatedEnd = address - (address % pageBytes);

    /// <summary>
    /// Allocates the files up to an address, and a reserve beyond it if possible, so that no write below the address
    /// finds the disk full. If the file system cannot allocate in advance, the space is assumed to exist, and a write
    /// that finds none waits.
    /// </summary>
    /// <returns>False if the disk has too little space. <paramref name="obstacle"/> then has the reason.</returns>
    public bool TryAllocate(long end, out string? obstacle)
    {
        obstacle = null;
        end += pageBytes - 1 - ((end + pageBytes - 1) % pageBytes);
        using Lock.Scope one = allocating.EnterScope();

        // Allocate in large steps, because a system call for each batch would cost more than the batch.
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
