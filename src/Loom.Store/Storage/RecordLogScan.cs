using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>An intact record, head, piece or stub. Its bytes are valid until the scan reads the next page.</summary>
internal delegate void StoredVisitor(long address, RecordKey at, ReadOnlyMemory<byte> stored);

/// <summary>
/// Reads record files, and shows each intact record (<see cref="LoggedRecord"/>). It goes on behind damage, so one bad
/// record hides no other. One thread.
/// </summary>
/// <param name="path">Of the files, without the number.</param>
/// <param name="pageBytes">Of a page.</param>
/// <param name="segmentBytes">Of a file.</param>
internal sealed class RecordLogScan(string path, int pageBytes, int segmentBytes)
{
    private const int BlockBytes = 4096;

    private byte[] buffer = [];

    /// <summary>The file and the place of an address, for a message.</summary>
    public string Describe(long address) => $"{path}.{address / segmentBytes} at offset {address % segmentBytes}";

    public long EndOfPage(long address) => ((address / pageBytes) + 1) * pageBytes;

    /// <summary>Shows the records between two addresses, at each of which a record or a page begins.</summary>
    /// <param name="from">The first address.</param>
    /// <param name="until">The address behind the last record.</param>
    /// <param name="visit">Sees the intact records, in order.</param>
    /// <param name="damaged">Sees where each run of other bytes begins and ends.</param>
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
    /// Finds the records that should stand in a page, or in a part of it, and are not intact there. Other damage does no
    /// harm: it is of records that were stored anew since.
    /// </summary>
    public List<RecordKey> FindDamaged(long from, long until, RecordAddresses addresses, StoredVisitor? visit = null)
    {
        // Before the scan: the count only falls, so a record that moves meanwhile cannot hide a missing one.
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

        // Zeros at the end of a page look like its empty rest. Only the count knows of the records that stood there.
        return (until % pageBytes == 0 ? intact.Count < expected : isDamaged)
            ? addresses.FindAll(address => address >= from && address < until && intact.BinarySearch(address) < 0)
            : [];
    }

    /// <summary>Reads within one file. What the disk cannot read, or the file lacks, comes as zeros.</summary>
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

    /// <summary>Up to the next intact record. A length that leads to one is believed: a value may look like records.</summary>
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
