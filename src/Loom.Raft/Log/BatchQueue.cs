namespace Loom.Raft.Log;

/// <summary>
/// Holds the batches on their way to the disk: the open one that is being filled, the full ones that wait, and the one
/// that the log writer has. All that is added during a write forms the next batch, so many appends share one flush
/// without a timer (group commit).
/// </summary>
/// <param name="writer">Writes the batches.</param>
/// <param name="batchBytes">The bytes of entries at which a batch is full.</param>
internal sealed class BatchQueue(LogWriter writer, long batchBytes)
{
    private readonly Queue<LogBatch> waiting = [];
    private readonly Stack<LogBatch> idle = [];
    private LogBatch? open;
    private LogBatch? taken;

    /// <summary>
    /// The sequence of the newest batch. All that was added so far is in this batch or an earlier one.
    /// </summary>
    public long LastSequence { get; private set; }

    /// <summary>The bytes of the entries that the log writer has not taken yet.</summary>
    public long PendingBytes { get; private set; }

    /// <summary>True if a batch waits and the log writer has none.</summary>
    public bool HasWork => taken is null && (waiting.Count > 0 || open is not null);

    /// <summary>
    /// Adds an entry to the batch that is being filled for the next write to disk, and returns that batch's sequence
    /// number.
    /// </summary>
    public long Add(in Entry entry)
    {
        LogBatch batch = Open();
        batch.Add(in entry);
        PendingBytes += LogRecordCodec.EntryOverheadBytes + entry.Body.Length;
        if (batch.EntryBytes >= batchBytes)
        {
            Close();
        }
        return batch.Sequence;
    }

    /// <summary>
    /// Adds a log record that is not an entry, such as a vote, after all that was added before. Returns the sequence
    /// number of the batch that will write it.
    /// </summary>
    public long Add(LogMark mark)
    {
        LogBatch batch = Open();
        batch.Add(mark with { Before = batch.Entries.Count });
        return batch.Sequence;
    }

    /// <summary>
    /// Closes the batch that is being filled, if it has entries, so that the next entry starts a new one. The caller
    /// needs this when the next entry may not follow the last one, because a batch holds only consecutive entries.
    /// </summary>
    public void EndRun()
    {
        if (open is { Entries.Count: > 0 })
        {
            Close();
        }
    }

    /// <summary>Removes the oldest batch, for the log writer. <see cref="HasWork"/> must be true.</summary>
    public LogBatch Take()
    {
        if (waiting.Count == 0)
        {
            Close();
        }
        taken = waiting.Dequeue();
        PendingBytes -= taken.EntryBytes;
        taken.Take();
        return taken;
    }

    /// <summary>
    /// Takes back and returns the batch with this sequence number, which the log writer has finished, so that the next
    /// one may be taken.
    /// </summary>
    public LogBatch TakeBack(long sequence)
    {
        if (taken is not { } batch || batch.Sequence != sequence)
        {
            throw new InvalidOperationException($"batch {sequence} is not out");
        }
        taken = null;
        return batch;
    }

    /// <summary>Keeps a flushed batch for reuse. The caller must not read it afterwards.</summary>
    public void Recycle(LogBatch batch)
    {
        batch.Reset(0);
        idle.Push(batch);
    }

    /// <summary>
    /// Removes the entries from an index on from all batches that the log writer has not taken, so that they are never
    /// written.
    /// </summary>
    public void CutFrom(long index)
    {
        foreach (LogBatch batch in waiting)
        {
            Cut(batch, index);
        }
        if (open is not null)
        {
            Cut(open, index);
        }
    }

    private void Cut(LogBatch batch, long index)
    {
        long before = batch.EntryBytes;
        batch.CutFrom(index);
        PendingBytes -= before - batch.EntryBytes;
    }

    private LogBatch Open()
    {
        if (open is null)
        {
            open = idle.TryPop(out LogBatch? batch) ? batch : new LogBatch(writer);
            open.Reset(++LastSequence);
        }

        return open;
    }

    private void Close()
    {
        waiting.Enqueue(open!);
        open = null;
    }
}
