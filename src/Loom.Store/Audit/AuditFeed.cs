using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Audit;

/// <summary>Up to where the feed has lost changes that no file tells of yet, and why.</summary>
internal sealed record AuditLoss(AuditPosition Through, GapReason Reason);

/// <summary>
/// Writes down what the applier has decided (decision 0047). It only looks: nothing here changes the state, and no
/// failure of a write stops the applier. The applier's lock guards all but <see cref="Flush"/> and <see cref="Loss"/>.
/// </summary>
/// <remarks>
/// No gap after a crash: the feed is flushed before each checkpoint, and the log is replayed from a checkpoint.
/// No repeat: the replay skips each place that the files have already.
/// </remarks>
internal sealed class AuditFeed(AuditFiles files, ILogger log)
{
    // A record ends once its keys have so many bytes. Cursors name parts: every version must cut at the same keys.
    private const int PartBytes = 64 << 10;
    private const int PartsOfWrite = 1_000_000;
    private const int BytesBesideKey = 3;
    private const int WriteBytes = 64 << 10;
    private const long ComplaintPause = 60_000;

    private readonly FrameBuffer frames = new();

    // The place of the last frame that was made, whether it is written, waits in the buffer, or was lost.
    private AuditPosition last = AuditPosition.Start;
    private volatile AuditLoss? loss;
    private long complainAt;

    public AuditFiles Files => files;

    /// <summary>Null unless the last write failed.</summary>
    public AuditLoss? Loss => loss;

    /// <summary>From now on records have the date of the cluster, so a search by time finds them on each member (T6).</summary>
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
            Add(entry.Index, entry.ClusterTime, batch.Revision, change, batch.SetsImport ? [] : batch.Span, entry.Part);
        }
    }

    /// <summary>Adds the records of one entry: more than one if it changed many keys.</summary>
    /// <remarks>Of a shared entry, <paramref name="write"/> is the number of the write. Each has its own range of parts.</remarks>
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
    /// A checkpoint at this entry begins. A mark says that the entries since the last record changed nothing; else the
    /// next start would take them for a gap.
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

    /// <summary>The state stands at this entry, and the applier has not seen the entries up to it.</summary>
    public void Jump(long index, GapReason reason)
    {
        if (AuditPosition.Behind(index) is var at && at.IsAfter(last))
        {
            last = at;
            frames.AddMark(at, at, reason);
            Write(lostAs: reason);
        }
    }

    /// <summary>Shows readers what was added. Called before the applier publishes it, and so before its caller gets the result.</summary>
    public void Write() => Write(frames.HasRecord || loss is not null ? GapReason.WriteFailed : GapReason.None);

    /// <summary>On the thread that writes a checkpoint, before the checkpoint counts.</summary>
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

    /// <param name="lostAs">What a failure means. None: the buffer holds only a mark, and nothing is lost with it.</param>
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
