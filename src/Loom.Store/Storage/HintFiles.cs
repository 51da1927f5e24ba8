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
        while (from < until)
        {
            long end = Math.Min(until, EndOfFile(from));
            long segment = from / segmentBytes;
            using HintReader reader = OpenReader(segment);
            foreach (HintPlace place in PlacesIn(reader, segment).TakeWhile(one => one.From < end))
            {
                if (place.Until <= from)
                {
                    continue;
                }

                if (place.From > from)
                {
                    gap?.Invoke(from, place.From);
                    from = place.From;
                }

                if (visit is not null)
                {
                    if (reader.BlockAt(place.Offset) is not { } block)
                    {
                        // The second read has failed, so these records belong to the next gap.
                        continue;
                    }

                    codec.Read(block, from, end, visit);
                }

                from = place.Until;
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

        CutFile(address / segmentBytes, address);
    }

    /// <summary>
    /// Changes the hint file with the number <paramref name="segment"/>, so that it describes only the records below
    /// the address <paramref name="until"/>. It writes in place, because the disk may be full. A block that reaches
    /// beyond that address is shortened, and zeros replace the rest of it. Readers skip those as they skip damage.
    /// </summary>
    private void CutFile(long segment, long until)
    {
        using HintReader reader = OpenReader(segment);
        List<HintPlace> places = PlacesIn(reader, segment);
        if (!places.Exists(place => place.Until > until))
        {
            return;
        }

        long length = places.Max(place => place.From < until ? place.Offset + place.Bytes : 0);
        using SafeFileHandle file = File.OpenHandle(PathOf(segment), FileMode.Open, FileAccess.Write, Shared);
        foreach (HintPlace place in places.Where(place => place.Until > until && place.Offset < length))
        {
            byte[] replacement = new byte[place.Bytes];
            if (place.From < until && reader.BlockAt(place.Offset) is { } block)
            {
                HintCodec shortened = new();
                shortened.Begin(block.From);
                new HintCodec().Read(block, block.From, until, shortened.Add);
                shortened.End(until);
                shortened.Blocks.CopyTo(replacement);
            }

            RandomAccess.Write(file, replacement, place.Offset);
        }

        RandomAccess.SetLength(file, length);
        Posix.FlushData(PathOf(segment), file);
    }

    /// <summary>
    /// Opens the hint file that describes the record file with the number <paramref name="segment"/>. A missing or
    /// unreadable file counts as empty.
    /// </summary>
    private HintReader OpenReader(long segment)
    {
        try
        {
            return new(new FileStream(PathOf(segment), FileMode.Open, FileAccess.Read, Shared, 0));
        }
        catch (IOException e) when (OpenProblem.Of(e) is null)
        {
            return new(Stream.Null);
        }
    }

    /// <summary>
    /// Returns the intact blocks that describe the record file with the number <paramref name="segment"/>, sorted by
    /// address. The order in the file may differ, because a block that replaces a damaged one is appended.
    /// </summary>
    private List<HintPlace> PlacesIn(HintReader reader, long segment) =>
        [.. reader.FindBlocks().Where(place => place.From / segmentBytes == segment).OrderBy(place => place.From)];

    private string PathOf(long segment) => string.Create(CultureInfo.InvariantCulture, $"{path}.{segment}");
}
