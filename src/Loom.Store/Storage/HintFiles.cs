using System.Globalization;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads and writes the hint files <c>hints.0</c>, <c>hints.1</c> and so on. Each is a second copy of all but the
/// values in the record file with the same number.
/// </summary>
/// <remarks>
/// With hints, a start need not read any value, and the key of a damaged record is still known (decision 0080). Where
/// hints are missing, the records themselves are read. Any thread may read, but only one may write.
/// </remarks>
/// <param name="directory">The directory of one generation of records.</param>
/// <param name="segmentBytes">The size of a record file.</param>
internal sealed class HintFiles(string directory, int segmentBytes)
{
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    /// <summary>Hints are written in parts of this size. With long keys or tails, all would be as large as their records.</summary>
    private const int WriteBytes = 256 << 10;

    private readonly string path = Path.Combine(directory, "hints");

    public long EndOfFile(long address) => ((address / segmentBytes) + 1) * segmentBytes;

    /// <summary>
    /// Reads the hints, which are copies of all but the value, of the records in a range of addresses, in order.
    /// </summary>
    /// <param name="from">The first address.</param>
    /// <param name="until">The address after the last record.</param>
    /// <param name="visit">Is called for each record that has a hint.</param>
    /// <param name="gap">Is called with the start and the end of each range that has no hints.</param>
    public void Read(long from, long until, RecordVisitor? visit, Action<long, long>? gap)
    {
        HintCodec codec = new();
        byte[] buffer = [];
        while (from < until)
        {
            long end = Math.Min(until, EndOfFile(from));
            foreach (HintBlock block in Blocks(from / segmentBytes, ref buffer).TakeWhile(one => one.From < end))
            {
                if (block.Until <= from)
                {
                    continue;
                }

                if (block.From > from)
                {
                    gap?.Invoke(from, block.From);
                }

                if (visit is not null)
                {
                    codec.Read(block, from, end, visit);
                }

                from = block.Until;
            }

            if (from < end)
            {
                gap?.Invoke(from, end);
            }

            from = end;
        }
    }

    /// <summary>
    /// Writes the missing hints (copies of all but the value) for the records in a range of addresses that a checkpoint
    /// covers. They are not flushed, because a block that a crash tears fails its checksum, and only counts as missing.
    /// </summary>
    /// <returns>False if the scan has found damaged records.</returns>
    public bool Complete(long from, long until, RecordLogScan scan)
    {
        bool isIntact = true;
        Read(from, until, null, (first, end) =>
        {
            using FileStream file = new(PathOf(first / segmentBytes), FileMode.Append, FileAccess.Write, Shared, 0);
            HintCodec codec = new();
            codec.Begin(first);
            scan.Run(first, end, Add, (damage, next) =>
            {
                isIntact = false;
                codec.End(damage);
                codec.Begin(next);
            });
            codec.End(end);
            codec.MoveTo(file);

            void Add(long place, RecordKey at, ReadOnlyMemory<byte> stored)
            {
                codec.Add(place, at, stored);
                if (codec.Blocks.Length >= WriteBytes)
                {
                    codec.MoveTo(file);
                }
            }
        });
        return isIntact;
    }

    /// <summary>
    /// Returns all but the value (a stub) of each of these records, from the second copy in the hint files. Records
    /// that those lack are left out. It reads each hint file only once.
    /// </summary>
    public Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records, RecordAddresses addresses)
    {
        Dictionary<RecordKey, byte[]> stubs = [];
        HashSet<RecordKey> wanted = [.. records];
        IEnumerable<long> places = records.Select(addresses.Find).Where(address => address > 0);
        foreach (IGrouping<long, long> file in places.GroupBy(EndOfFile))
        {
            Read(file.Min(), file.Max() + 1, Take, null);
        }

        return stubs;

        void Take(long address, RecordKey at, in RecordHeader header, RecordMark mark)
        {
            if (wanted.Contains(at))
            {
                stubs[at] = RecordStub.Of(header, mark);
            }
        }
    }

    /// <summary>
    /// Deletes the hint files, which repeat all but the values of records, that cover only records below this address.
    /// </summary>
    public void DeleteBelow(long address) =>
        RecordFiles
            .SegmentsOf(path)
            .FindAll(segment => (segment + 1L) * segmentBytes <= address)
            .ForEach(segment => File.Delete(PathOf(segment)));

    /// <summary>
    /// Deletes the hints (copies of all but the value) of the records from an address on. It returns when that is
    /// durable, because other records may then be written at those addresses.
    /// </summary>
    public void CutFrom(long address)
    {
        List<int> stale = RecordFiles.SegmentsOf(path).FindAll(segment => (long)segment * segmentBytes >= address);
        stale.ForEach(segment => File.Delete(PathOf(segment)));
        if (stale.Count > 0)
        {
            Posix.FlushDirectory(directory);
        }

        byte[] buffer = [];
        List<HintBlock> last = Blocks(address / segmentBytes, ref buffer);
        if (last.Exists(block => block.Until > address))
        {
            Rewrite(address / segmentBytes, last.FindAll(block => block.From < address), address);
        }
    }

    /// <summary>
    /// Rewrites the hint file with the number <paramref name="segment"/>, so that it describes only the records below
    /// the address <paramref name="until"/>. It writes in place, because the disk may be full.
    /// </summary>
    private void Rewrite(long segment, List<HintBlock> kept, long until)
    {
        HintCodec reader = new(),
            writer = new();
        foreach (HintBlock block in kept)
        {
            writer.Begin(block.From);
            reader.Read(block, block.From, until, writer.Add);
            writer.End(Math.Min(block.Until, until));
        }

        using SafeFileHandle file = File.OpenHandle(PathOf(segment), FileMode.Open, FileAccess.Write);
        RandomAccess.Write(file, writer.Blocks, 0);
        RandomAccess.SetLength(file, writer.Blocks.Length);
        Posix.FlushData(PathOf(segment), file);
    }

    /// <summary>
    /// Returns the intact blocks of the hint file that describes the record file with the number
    /// <paramref name="segment"/>, sorted by address. A missing or unreadable file has none. The blocks lie in
    /// <paramref name="buffer"/>, which grows if it must. A new array for each file would raise the peak of a start.
    /// </summary>
    private List<HintBlock> Blocks(long segment, ref byte[] buffer)
    {
        try
        {
            using FileStream file = new(PathOf(segment), FileMode.Open, FileAccess.Read, Shared, 0);
            int length = (int)Math.Min(file.Length, 4L * segmentBytes);
            if (buffer.Length < length)
            {
                buffer = GC.AllocateUninitializedArray<byte>(length + (length / 8));
            }

            int read = file.ReadAtLeast(buffer.AsSpan(0, length), length, throwOnEndOfStream: false);
            return
            [
                .. HintCodec
                    .Split(buffer.AsMemory(0, read))
                    .Where(block => block.From / segmentBytes == segment)
                    .OrderBy(block => block.From),
            ];
        }
        catch (IOException e) when (OpenProblem.Of(e) is null)
        {
            return [];
        }
    }

    private string PathOf(long segment) => string.Create(CultureInfo.InvariantCulture, $"{path}.{segment}");
}
