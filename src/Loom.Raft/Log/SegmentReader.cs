using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Reads flushed entries back from the segments, for a follower that is far behind and for the replay after a start.
/// </summary>
/// <remarks>
/// Each read verifies the checksums again, so that bit rot after the start is reported as damage and never returned as
/// an entry. A read blocks the loop, but its size is bounded and its pages are usually cached.
/// </remarks>
internal sealed class SegmentReader(IFileSystem files, string directory, SegmentIndex index) : IDisposable
{
    private const int OpenFiles = 4;

    // The open files, the most recently used one last.
    private readonly List<(long Sequence, IFile File)> open = [];

    private byte[] Window => field ??= new byte[128 * 1024];

    /// <summary>
    /// Adds the entries from <paramref name="from"/> to <paramref name="to"/> to a list, as far as their bodies fit
    /// into <paramref name="maxBytes"/>. An empty list gets at least one entry.
    /// </summary>
    public void Read(long from, long to, ref long maxBytes, List<Entry> into)
    {
        while (from <= to)
        {
            (EntryPlace place, long reachesTo) = index.Find(from);
            SegmentScan scan = new(FileOf(place.Sequence), place.Offset, place.ChecksumBefore, long.MaxValue, Window);
            long end = Math.Min(to, reachesTo);
            while (from <= end)
            {
                if (!scan.Next(out ScannedRecord record))
                {
                    throw Damage(place.Sequence, scan.End, from);
                }
                if (record.Kind != RecordKind.Entry)
                {
                    continue;
                }
                long at = LogRecordCodec.ReadEntry(record.Payload, withBody: false).Index;
                if (at < from)
                {
                    continue;
                }
                if (at > from)
                {
                    throw Damage(place.Sequence, record.Offset, from);
                }
                maxBytes -= record.Payload.Length - LogRecordCodec.EntryHeaderBytes;
                if (maxBytes < 0 && into.Count > 0)
                {
                    return;
                }
                into.Add(LogRecordCodec.ReadEntry(record.Payload));
                from++;
            }
        }
    }

    /// <summary>Closes the file of a segment, because the segment is about to be recycled.</summary>
    public void Close(long sequence)
    {
        int at = open.FindIndex(o => o.Sequence == sequence);
        if (at < 0)
        {
            return;
        }
        open[at].File.Dispose();
        open.RemoveAt(at);
    }

    public void Dispose()
    {
        foreach ((_, IFile file) in open)
        {
            file.Dispose();
        }
        open.Clear();
    }

    private IFile FileOf(long sequence)
    {
        int at = open.FindIndex(o => o.Sequence == sequence);
        (long, IFile File) found;
        if (at >= 0)
        {
            found = open[at];
            open.RemoveAt(at);
        }
        else
        {
            if (open.Count == OpenFiles)
            {
                Close(open[0].Sequence);
            }
            string path = SegmentHeader.PathOf(directory, sequence);
            found = files.FileExists(path)
                ? (sequence, files.Open(path, create: false))
                : throw LogDamage.At(directory, sequence, 0, "the segment is missing");
        }

        open.Add(found);
        return found.File;
    }

    private CorruptionException Damage(long sequence, long offset, long entry) =>
        new(
            SegmentHeader.PathOf(directory, sequence),
            offset,
            $"entry {entry}, which was intact when it was written, is not there any more",
            LogDamage.StartOver
        );
}
