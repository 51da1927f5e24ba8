using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Finds the records of a checkpoint at a start. What FASTER will take into its memory is read and verified. Of older
/// files the hints are enough: each read verifies its record, and <see cref="RecordScrub"/> all of them.
/// </summary>
/// <param name="directory">Of the checkpoint's generation.</param>
/// <param name="checkpoint">What is opened.</param>
/// <param name="extent">Its addresses.</param>
internal sealed class RecordLoad(string directory, CheckpointFile checkpoint, LogExtent extent)
{
    private readonly string path = Path.Combine(directory, FasterRecordStore.FileName);
    private readonly HintFiles hints = new(directory, checkpoint.SegmentBytes);
    private readonly HintCodec codec = new();
    private bool hasUsedHints;

    /// <summary>Shows every record to a rebuild, and finishes that.</summary>
    /// <exception cref="LoomException">Corruption: the files are not what the checkpoint was taken of.</exception>
    public RecordAddresses Run(Func<IRecordRebuild> rebuild)
    {
        try
        {
            return Run(rebuild(), usesHints: true);
        }
        catch (LoomException e) when (hasUsedHints && e.Code == LoomErrorCode.Corruption)
        {
            // Only the records themselves can say that a checkpoint is damaged, and where.
            hints.KeepWithin(0, 0);
            return Run(rebuild(), usesHints: false);
        }
    }

    private RecordAddresses Run(IRecordRebuild rebuild, bool usesHints)
    {
        RecordAddresses addresses = new(rebuild.ExpectedRecords) { Begin = extent.Begin };
        RecordVisitor visit = (long address, RecordKey at, in RecordHeader header, RecordMark mark) =>
        {
            rebuild.Add(at, header, mark);
            addresses.Set(at, address);
        };
        RecordLogScan scan = new(path, checkpoint.PageBytes, checkpoint.SegmentBytes);
        long from = extent.Begin;
        for (; usesHints && EndOfFile(from) <= extent.Hot; from = EndOfFile(from))
        {
            if (!TryHints(from, visit))
            {
                scan.Run(extent, from, EndOfFile(from), visit);
            }
        }

        scan.Run(extent, from, extent.End, visit);
        rebuild.Finish();
        return addresses;
    }

    private bool TryHints(long from, RecordVisitor visit)
    {
        // A record file that is missing or cut is found at once, by the scan.
        FileInfo records = new($"{path}.{from / checkpoint.SegmentBytes}");
        ReadOnlySpan<byte> file = records.Exists && records.Length == checkpoint.SegmentBytes ? hints.Read(from) : [];
        if (file.IsEmpty)
        {
            return false;
        }

        hasUsedHints = true;
        codec.Read(file, from, visit);
        return true;
    }

    private long EndOfFile(long address) => ((address / checkpoint.SegmentBytes) + 1) * checkpoint.SegmentBytes;
}
