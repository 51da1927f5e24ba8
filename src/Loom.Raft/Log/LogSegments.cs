namespace Loom.Raft.Log;

/// <summary>
/// The segment files of an open log: which entries they hold, how many bytes they take, and which of them may go.
/// </summary>
/// <param name="files">Oldest first.</param>
/// <param name="index">Where their entries stand.</param>
/// <param name="reader">Reads the entries back.</param>
/// <param name="pool">Takes the files that are not needed any more.</param>
internal sealed class LogSegments(List<SegmentFile> files, SegmentIndex index, SegmentReader reader, SegmentPool pool)
    : IDisposable
{
    private long first = files.Count > 0 ? files[0].Sequence : 1;
    private long last = files.Count > 0 ? files[^1].Sequence : 0;

    /// <summary>The sequence of the oldest file. Any thread may read it.</summary>
    public long First => Volatile.Read(ref first);

    /// <summary>The sequence of the newest file that is flushed. Any thread may read it.</summary>
    public long Last => Volatile.Read(ref last);

    /// <summary>Bytes of all files.</summary>
    public long SizeBytes { get; private set; } = files.Sum(f => f.Bytes);

    /// <inheritdoc cref="SegmentReader.Read"/>
    public void Read(long from, long to, ref long maxBytes, List<Entry> into) =>
        reader.Read(from, to, ref maxBytes, into);

    /// <summary>The last entry that is read from the same place as this one; long.MaxValue: all later ones are.</summary>
    public long ReachOf(long entry) => index.Find(entry).ReachesTo;

    /// <summary>Learns where the log writer put a batch.</summary>
    /// <param name="batch">Flushed.</param>
    /// <param name="isSuperseded">Its entries are of a log that has begun anew since.</param>
    public void Add(LogBatch batch, bool isSuperseded)
    {
        if (batch.StartedSegmentBytes > 0)
        {
            files.Add(new SegmentFile(batch.WrittenAt.Sequence, batch.StartedSegmentBytes));
            SizeBytes += batch.StartedSegmentBytes;
            Volatile.Write(ref first, files[0].Sequence);
            Volatile.Write(ref last, batch.WrittenAt.Sequence);
        }

        if (batch.Entries.Count > 0 && !isSuperseded)
        {
            index.Add(
                batch.Entries[0].Index,
                batch.Entries[^1].Index,
                batch.WrittenAt.Sequence,
                batch.WrittenAt.Offset,
                batch.ChecksumBefore
            );
        }
    }

    /// <summary>Entries up to here are not of the log any more.</summary>
    public void DropBelow(long baseIndex) => index.DropBelow(baseIndex);

    /// <summary>The log begins anew behind this entry.</summary>
    public void RestartAt(long baseIndex) => index.Clear(baseIndex);

    /// <summary>
    /// Frees the files that hold nothing behind the base, oldest first. The base's record must be flushed. The newest
    /// segment has a flushed restatement, so everything older than the first needed entry is restated or superseded.
    /// </summary>
    public void Free(long baseIndex)
    {
        long needed = Math.Min(index.OldestNeeded(baseIndex), files[^1].Sequence);
        while (files[0].Sequence < needed)
        {
            Volatile.Write(ref first, files[1].Sequence);
            reader.Close(files[0].Sequence);
            pool.Free(files[0].Sequence);
            SizeBytes -= files[0].Bytes;
            files.RemoveAt(0);
        }
    }

    /// <summary>About how many bytes hold the entries from here on.</summary>
    public long BytesFrom(long entry)
    {
        if (index.TryFind(entry) is not { } place)
        {
            return 0;
        }
        long bytes = -place.Offset;
        for (int i = files.Count - 1; i >= 0 && files[i].Sequence >= place.Sequence; i--)
        {
            bytes += files[i].Bytes;
        }
        return bytes;
    }

    public void Dispose() => reader.Dispose();
}
