using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Audit;

/// <summary>
/// A gap in the audit feed that no file records yet: the position up to which changes were lost, and the reason.
/// </summary>
internal sealed record AuditLoss(AuditPosition Through, GapReason Reason);

/// <summary>
/// Writes the audit feed, which records each change that the applier has made (decision 0047). It only observes: it
/// never changes the state, and a failed write of the feed does not stop the applier. The applier's lock guards all
/// members but <see cref="Flush"/> and <see cref="Loss"/>.
/// </summary>
/// <remarks>
/// A crash leaves no gap, because the feed is flushed before each checkpoint, and the Raft log is replayed from a
/// checkpoint. It leaves no duplicate either, because the replay skips each position that the files already have.
/// </remarks>
internal sealed class AuditFeed(AuditFiles files, ILogger log)
{
    // A record ends once its keys reach this size. Cursors name these parts, so every version of Loom must cut at the
    // same keys.
    private const int PartBytes = 64 << 10;
    private const int PartsOfWrite = 1_000_000;
    private const int BytesBesideKey = 3;
    private const int WriteBytes = 64 << 10;
    private const long ComplaintPause = 60_000;

    private readonly FrameBuffer frames = new();

    // The position of the last frame that was made, whether that is written, waits in the buffer, or was lost.
    private AuditPosition last = AuditPosition.Start;
    private volatile AuditLoss? loss;
    private long complainAt;

    public AuditFiles Files => files;

    /// <summary>
    /// The changes that are missing from the audit feed because writing its files has failed, or null if the last write
    /// succeeded.
    /// </summary>
    public AuditLoss? Loss => loss;

    /// <summary>
    /// Sets the clock that dates the records. Pass the cluster's agreed date, so that a search by time finds the same
    /// records on each member (rule T6).
    /// </summary>
    public void DateBy(TimeProvider time) => frames.Time = time;

    public void Open(ulong cluster)
    {
        files.Open(cluster);
        last = files.Last;
    }

    public void Add(in CommittedEntry entry, Command? command, WriteBatch batch)
    {
        if (command is not null && AuditChange.Of(command, batch) is { } change)
        {
            // The keys of an import were changed in etcd, at other revisions than the entry's.
            // Index entries are left out, because their keys hold values.
            Add(
                entry.Index,
                entry.ClusterTime,
                batch.Revision,
                change,
                batch.SetsImport ? [] : batch.Requested,
                entry.Part
            );
        }
    }

    /// <summary>
    /// Buffers the audit records for the change that one log entry has made. There is more than one record if the entry
    /// changed many keys.
    /// </summary>
    /// <remarks>
    /// If several writes share an entry, <paramref name="write"/> is the number of this one. Each write has its own
    /// range of part numbers.
    /// </remarks>
    public void Add(
        long index,
        long clusterTime,
        long revision,
        in AuditChange change,
        ReadOnlySpan<Change> keys,
        int write = 0
    )
    {
        for (int part = (write * PartsOfWrite) + 1; ; part++)
        {
            int count = 0;
            for (int bytes = 0; count < keys.Length && bytes < PartBytes; count++)
            {
                bytes += keys[count].Key.Length + BytesBesideKey;
            }

            AuditPosition at = new(index, count == keys.Length && write == 0 ? AuditPosition.Whole : part);
            if (at.IsAfter(last))
            {
                MarkLoss();
                frames.AddRecord(last, at, clusterTime, revision, change, keys[..count]);
                last = at;
            }

            if (frames.Length >= WriteBytes)
            {
                Write();
            }

            if (count == keys.Length)
            {
                return;
            }

            keys = keys[count..];
        }
    }

    /// <summary>
    /// Notes in the audit feed that the log entries since its last record, up to <paramref name="index"/>, changed
    /// nothing. Call it when a checkpoint starts at that index. Without the note, the member would report these entries
    /// as missing after its next start.
    /// </summary>
    public void Reach(long index)
    {
        MarkLoss();
        if (AuditPosition.Behind(index) is var at && at.IsAfter(last))
        {
            frames.AddMark(last, at, GapReason.None);
            last = at;
        }

        Write();
    }

    /// <summary>
    /// Records a gap up to this log index, because the state has reached it without the applier seeing the entries in
    /// between.
    /// </summary>
    public void Jump(long index, GapReason reason)
    {
        if (AuditPosition.Behind(index) is var at && at.IsAfter(last))
        {
            last = at;
            frames.AddMark(at, at, reason);
            Write(lostAs: reason);
        }
    }

    /// <summary>
    /// Writes the buffered audit records to the feed's file, where readers can see them. The applier calls it before it
    /// publishes the changes, and so before any caller gets its result.
    /// </summary>
    public void Write() => Write(frames.HasRecord || loss is not null ? GapReason.WriteFailed : GapReason.None);

    /// <summary>
    /// Flushes the audit records that were written so far to the disk. The thread that takes a checkpoint calls it
    /// before the checkpoint counts.
    /// </summary>
    public void Flush()
    {
        try
        {
            files.Flush();
        }
        catch (Exception exception) when (DiskFailure.Is(exception))
        {
            Complain(exception);
        }
    }

    private void MarkLoss()
    {
        if (frames.Length == 0 && loss is { } lost)
        {
            frames.AddMark(last, last, lost.Reason);
        }
    }

    /// <summary>
    /// Appends the buffered audit records to the feed's files. After a failure it logs an error, and remembers which
    /// records are missing.
    /// </summary>
    /// <param name="lostAs">The reason to record if the write fails. It is None if the buffer holds only a mark, whose
    /// loss leaves no gap.</param>
    private void Write(GapReason lostAs)
    {
        if (frames.Length == 0)
        {
            return;
        }

        try
        {
            files.Append(frames, last);
            loss = null;
            files.Trim();
        }
        catch (Exception exception) when (DiskFailure.Is(exception))
        {
            if (lostAs == GapReason.None)
            {
                last = files.Last;
            }
            else if (last.IsAfter(files.Last))
            {
                loss = new AuditLoss(last, lostAs);
            }

            Complain(exception);
        }

        frames.Clear();
    }

    private void Complain(Exception exception)
    {
        if (Environment.TickCount64 >= Volatile.Read(ref complainAt))
        {
            Volatile.Write(ref complainAt, Environment.TickCount64 + ComplaintPause);
            log.LogError(
                AuditEvents.AuditNotWritten,
                "The audit feed cannot be written here, and may have a gap: {Reason}. Writes go on. Free space on that disk or mend it, and read the feed of another member",
                exception.Message
            );
        }
    }
}
