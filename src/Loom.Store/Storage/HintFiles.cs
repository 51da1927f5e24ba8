using System.Globalization;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// The files <c>hints.0, .1, …</c> beside the record files of the same numbers. They are a second copy of all but the
/// values. So a start needs no value, and a damaged record keeps its key (decision 0080). Where hints are missing, the
/// records are read. Any thread; one of them writes.
/// </summary>
/// <param name="directory">Of one generation of records.</param>
/// <param name="segmentBytes">Of a record file.</param>
internal sealed class HintFiles(string directory, int segmentBytes)
{
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private readonly string path = Path.Combine(directory, "hints");

    public long EndOfFile(long address) => ((address / segmentBytes) + 1) * segmentBytes;

    /// <summary>Goes through the addresses from one to another, in order.</summary>
    /// <param name="from">The first address.</param>
    /// <param name="until">The address behind the last record.</param>
    /// <param name="visit">Sees the records that have hints.</param>
    /// <param name="gap">Sees where each range without hints begins and ends.</param>
    public void Read(long from, long until, RecordVisitor? visit, Action<long, long>? gap)
    {
        HintCodec codec = new();
        while (from < until)
        {
            long end = Math.Min(until, EndOfFile(from));
            foreach (HintBlock block in Blocks(from / segmentBytes).TakeWhile(one => one.From < end))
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
    /// Writes the hints that are missing between two addresses of a checkpoint. They are not flushed: a block that a
    /// crash tears fails its checksum.
    /// </summary>
    /// <returns>False: records were damaged.</returns>
    public bool Complete(long from, long until, RecordLogScan scan)
    {
        bool isIntact = true;
        Read(from, until, null, (first, end) =>
        {
            HintCodec codec = new();
            codec.Begin(first);
            scan.Run(first, end, codec.Add, (damage, next) =>
            {
                isIntact = false;
                codec.End(damage);
                codec.Begin(next);
            });
            codec.End(end);
            using FileStream file = new(PathOf(first / segmentBytes), FileMode.Append, FileAccess.Write, Shared, 0);
            file.Write(codec.Blocks);
        });
        return isIntact;
    }

    /// <summary>The stubs of those records that have hints. It reads each file once.</summary>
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

    /// <summary>Deletes the files that say nothing of an address from this one on.</summary>
    public void DeleteBelow(long address) =>
        RecordFiles
            .SegmentsOf(path)
            .FindAll(segment => (segment + 1L) * segmentBytes <= address)
            .ForEach(segment => File.Delete(PathOf(segment)));

    /// <summary>Deletes the hints from an address on. Durable on return: other records may be written there.</summary>
    public void CutFrom(long address)
    {
        List<int> stale = RecordFiles.SegmentsOf(path).FindAll(segment => (long)segment * segmentBytes >= address);
        stale.ForEach(segment => File.Delete(PathOf(segment)));
        if (stale.Count > 0)
        {
            Posix.FlushDirectory(directory);
        }

        List<HintBlock> last = Blocks(address / segmentBytes);
        if (last.Exists(block => block.Until > address))
        {
            Rewrite(address / segmentBytes, last.FindAll(block => block.From < address), address);
        }
    }

    /// <summary>In place, because the disk may be full.</summary>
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

    /// <summary>The intact blocks of a file, by their addresses. A file that the disk cannot read has none.</summary>
    private List<HintBlock> Blocks(long segment)
    {
        try
        {
            using FileStream file = new(PathOf(segment), FileMode.Open, FileAccess.Read, Shared, 0);
            byte[] bytes = GC.AllocateUninitializedArray<byte>((int)Math.Min(file.Length, 4L * segmentBytes));
            return
            [
                .. HintCodec
                    .Split(bytes.AsMemory(0, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)))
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
