namespace Loom.Raft.Log;

/// <summary>
/// Tracks the segment files of an open log: which entries they hold, how large they are, and which of them may be
/// freed.
/// </summary>
/// <param name="files">The existing segments, the oldest first.</param>
/// <param name="index">Knows where each entry is in these files.</param>
/// <param name="reader">Reads the entries back.</param>
/// <param name="pool">Takes the files that are not needed any more.</param>
internal sealed class LogSegments(List<SegmentFile> files, SegmentIndex index, SegmentReader reader, SegmentPool pool)
    : IDisposable
{
    private long first = files.Count > 0 ? files[0].Sequence : 1;
    private long last = files.Count > 0 ? files[^1].Sequence : 0;

    /// <summary>The sequence number of the oldest segment file. Any thread may read it.</summary>
    public long First => Volatile.Read(ref first);

    /// <summary>The sequence number of the newest segment file that is flushed. Any thread may read it.</summary>
    public long Last => Volatile.Read(ref last);

    /// <summary>The total size of the files, in bytes.</summary>
    public long SizeBytes { get; private set; } = files.Sum(f => f.Bytes);

    /// <inheritdoc cref="SegmentReader.Read"/>
    public void Read(long from, long to, ref long maxBytes, List<Entry> into) =>
        reader.Read(from, to, ref maxBytes, into);

    /// <summary>
    /// Returns the last index that is read by scanning from the same file offset as this entry, or long.MaxValue if
    /// that is the newest offset in the <see cref="SegmentIndex"/>. Damage at this entry also hides the entries up to
    /// there.
    /// </summary>
    public long ReachOf(long entry) => index.Find(entry).ReachesTo;

    /// <summary>Records where the log writer has put a batch.</summary>
    /// <param name="batch">A batch that is flushed.</param>
    /// <param name="isSuperseded">True if a snapshot has since replaced the whole log, so the batch's entries no longer
    /// count.</param>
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

    /// <summary>
    /// Forgets where on disk the entries up to <paramref name="baseIndex"/> are, because they have left the log.
    /// </summary>
    public void DropBelow(long baseIndex) => index.DropBelow(baseIndex);

    /// <summary>
    /// Forgets where on disk all entries are, because the log starts empty after <paramref name="baseIndex"/>.
    /// </summary>
    public void RestartAt(long baseIndex) => index.Clear(baseIndex);

    /// <summary>
    /// Frees the files that hold no entry after the base, oldest first. The record of that base must be flushed. The
    /// newest segment always stays, and its flushed restatement keeps the vote and all else that the freed files said
    /// (rule L6).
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

    /// <summary>Returns roughly how many bytes of the files hold the entries from an index on.</summary>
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
