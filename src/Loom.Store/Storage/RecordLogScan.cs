using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Receives an intact item of the log: a whole record, the head or a piece of a large one, or a stub. Its bytes are
/// valid only until the scan reads the next page.
/// </summary>
internal delegate void StoredVisitor(long address, RecordKey at, ReadOnlyMemory<byte> stored);

/// <summary>
/// Scans record files page by page, and passes each intact record to a visitor (see <see cref="LoggedRecord"/>). It
/// continues after damage, so one bad record hides no other. It is not thread-safe.
/// </summary>
/// <param name="path">The path of the files, without the number.</param>
/// <param name="pageBytes">The size of a page.</param>
/// <param name="segmentBytes">The size of a file.</param>
internal sealed class RecordLogScan(string path, int pageBytes, int segmentBytes)
{
    private const int BlockBytes = 4096;

    private byte[] buffer = [];

    /// <summary>
    /// Returns the name of the record file and the offset in it for an address of the record log, as text for a
    /// message.
    /// </summary>
    public string Describe(long address) => $"{path}.{address / segmentBytes} at offset {address % segmentBytes}";

    public long EndOfPage(long address) => ((address / pageBytes) + 1) * pageBytes;

    /// <summary>
    /// Scans the records between two addresses. Each address must be the start of a record or of a page.
    /// </summary>
    /// <param name="from">The first address.</param>
    /// <param name="until">The address after the last record.</param>
    /// <param name="visit">Is called for each intact record, in order.</param>
    /// <param name="damaged">Is called with the start and the end of each run of damaged bytes.</param>
    public void Run(long from, long until, StoredVisitor visit, Action<long, long> damaged)
    {
        for (long end; from < until; from = end)
        {
            end = Math.Min(until, EndOfPage(from));
            int length = (int)(end - from);
            buffer = buffer.Length >= length ? buffer : GC.AllocateUninitializedArray<byte>(length);
            Read(from, buffer.AsSpan(0, length));
            ScanPage(from, buffer.AsMemory(0, length), visit, damaged);
        }
    }

    /// <summary>
    /// Returns the damaged records between two addresses within one page of the record log. These are the records that
    /// should be there according to <paramref name="addresses"/>, and are not intact. Other damage in the page is
    /// harmless, because it hits old copies of records that were appended again.
    /// </summary>
    public List<RecordKey> FindDamaged(long from, long until, RecordAddresses addresses, StoredVisitor? visit = null)
    {
        // Read the count before the scan. It only falls, so a record that moves meanwhile cannot hide a missing one.
        int expected = addresses.CountInPage(from);
        List<long> intact = [];
        bool isDamaged = false;
        Run(
            from,
            until,
            (address, at, stored) =>
            {
                if (addresses.Find(at) == address)
                {
                    intact.Add(address);
                }

                visit?.Invoke(address, at, stored);
            },
            (_, _) => isDamaged = true
        );

        // Records that were zeroed at the end of a page look like its unused rest. Only the count reveals them.
        return (until % pageBytes == 0 ? intact.Count < expected : isDamaged)
            ? addresses.FindAll(address => address >= from && address < until && intact.BinarySearch(address) < 0)
            : [];
    }

    /// <summary>
    /// Reads bytes that lie within one file. Blocks that the disk cannot read, or that the file lacks, are returned as
    /// zeros.
    /// </summary>
    public void Read(long address, Span<byte> target)
    {
        if (TryRead(address, target))
        {
            return;
        }

        for (int count; !target.IsEmpty; address += count)
        {
            count = Math.Min(target.Length, BlockBytes - (int)(address % BlockBytes));
            if (!TryRead(address, target[..count]))
            {
                target[..count].Clear();
            }

            target = target[count..];
        }
    }

    private void ScanPage(long address, ReadOnlyMemory<byte> page, StoredVisitor visit, Action<long, long> damaged)
    {
        bool endsPage = (address + page.Length) % pageBytes == 0;
        for (int length; !page.IsEmpty; page = page[length..], address += length)
        {
            ReadOnlySpan<byte> rest = page.Span;
            if (LoggedRecord.IsIntact(rest))
            {
                int bytes = LoggedRecord.RecordBytes(rest);
                visit(address, LoggedRecord.KeyOf(rest), page.Slice(LoggedRecord.RecordOffset, bytes));
                length = LoggedRecord.Length(bytes);
            }
            else if (
                endsPage
                && rest.Length <= LoggedRecord.Length(FasterRecordStore.MaxRecordBytes)
                && !rest.ContainsAnyExcept((byte)0)
            )
            {
                return;
            }
            else
            {
                length = DamagedBytes(rest);
                damaged(address, address + length);
            }
        }
    }

    /// <summary>
    /// Returns how many bytes to skip from the damaged record at the start of <paramref name="rest"/> to the next
    /// intact one. It trusts the damaged record's length if that leads to an intact record, because a search could
    /// mistake bytes of a value for a record.
    /// </summary>
    private static int DamagedBytes(ReadOnlySpan<byte> rest)
    {
        int next = LoggedRecord.Length(LoggedRecord.RecordBytes(rest));
        if (next < rest.Length && LoggedRecord.IsIntact(rest[next..]))
        {
            return next;
        }

        next = LoggedRecord.Alignment;
        while (next < rest.Length && !LoggedRecord.IsIntact(rest[next..]))
        {
            next += LoggedRecord.Alignment;
        }

        return Math.Min(next, rest.Length);
    }

    private bool TryRead(long address, Span<byte> target)
    {
        int got = 0;
        try
        {
            using SafeFileHandle file = File.OpenHandle(
                $"{path}.{address / segmentBytes}",
                share: FileShare.ReadWrite | FileShare.Delete
            );
            for (int read = -1; got < target.Length && read != 0; got += read)
            {
                read = RandomAccess.Read(file, target[got..], (address % segmentBytes) + got);
            }
        }
        catch (IOException e) when (OpenProblem.Of(e) is null)
        {
            if (e is not (FileNotFoundException or DirectoryNotFoundException))
            {
                return false;
            }
        }

        target[got..].Clear();
        return true;
    }
}
