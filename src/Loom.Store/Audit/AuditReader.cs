using System.Text;

namespace Loom.Store.Audit;

/// <summary>
/// Reads the audit feed page by page, and reports its gaps. It holds no file and no lock between two pages, so a slow
/// reader delays neither the applier nor retention.
/// </summary>
internal sealed class AuditReader
{
    private const int PageBytes = 256 << 10;

    private readonly AuditFeed feed;
    private readonly AuditQuery query;
    private readonly byte[] prefix;
    private readonly ulong cluster;
    private List<AuditRecord> page = [];

    // The file that is being read: the position of its first frame, its path, and the offset reached.
    private AuditPosition segment;
    private string path = "";
    private long offset;

    /// <summary>Creates a reader that starts after the query's cursor, or at the oldest record.</summary>
    /// <exception cref="LoomException">InvalidRequest: the query's cursor is not valid.</exception>
    public AuditReader(AuditFeed feed, AuditQuery query)
    {
        this.feed = feed;
        this.query = query;
        cluster = feed.Files.Cluster;
        prefix = Encoding.UTF8.GetBytes(query.KeyPrefix ?? "");
        if (query.AfterCursor is { Length: > 0 } cursor)
        {
            (ulong whose, AuditPosition at) = AuditPosition.Parse(cursor)
                ?? throw new LoomException(
                    LoomErrorCode.InvalidRequest,
                    "The cursor is not valid. Pass the cursor of a record of the audit feed, unchanged."
                );
            if (whose == cluster)
            {
                Position = at;
            }
            else
            {
                AddGap(AuditPosition.Start, GapReason.OtherCluster, TimeProvider.System.GetUtcNow());
            }
        }

        segment = Position;
    }

    /// <summary>
    /// The position in the audit feed up to which this reader has read all records, or reported them as missing.
    /// </summary>
    public AuditPosition Position { get; private set; } = AuditPosition.Start;

    /// <summary>
    /// Whether the last page of records that was read reached what was then the end of the audit feed.
    /// </summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>
    /// Returns the next records that match the query. A page may be empty although the end is not reached.
    /// </summary>
    /// <exception cref="LoomException">MemberFailed: the operating system refuses to read a file. That does not count
    /// as a gap.</exception>
    public List<AuditRecord> NextPage()
    {
        // Take the loss before reading the files. If they record it by then, the reader passes it there.
        AuditLoss? loss = feed.Loss;
        IsAtEnd = feed.Files.Find(segment) is not { } view || Read(view);
        if (IsAtEnd && loss is not null && loss.Through.IsAfter(Position))
        {
            AddGap(loss.Through, loss.Reason, TimeProvider.System.GetUtcNow());
        }

        List<AuditRecord> read = page;
        page = [];
        return read;
    }

    private static string Name(GapReason reason) =>
        reason switch
        {
            GapReason.Snapshot => "snapshot",
            GapReason.NotRecorded => "not-recorded",
            GapReason.WriteFailed => "write-failed",
            GapReason.Retention => "retention",
            GapReason.OtherCluster => "other-cluster",
            _ => "damage",
        };

    /// <summary>
    /// Reads the next part of an audit file, or moves on to the next file. Returns whether the end of the audit feed is
    /// reached.
    /// </summary>
    private bool Read(SegmentView view)
    {
        if (view.Segment.Path != path)
        {
            segment = view.Segment.First;
            path = view.Segment.Path;
            offset = 0;
        }

        bool isIntact = offset >= view.Segment.Length || ReadFrames(view);
        if (isIntact && offset < view.Segment.Length)
        {
            return false;
        }

        if (!isIntact && feed.Files.Find(segment)?.Segment.Path != path)
        {
            // Retention has just deleted the file. Its administrative records are in another file now.
            return false;
        }

        if (view.Next is { } next)
        {
            // If frames were lost here, the first frame there shows it.
            segment = next;
            offset = 0;
            return false;
        }

        if (!isIntact)
        {
            offset = view.Segment.Length;
            if (view.Last.IsAfter(Position))
            {
                AddGap(view.Last, GapReason.Damage, TimeProvider.System.GetUtcNow());
            }
        }

        return true;
    }

    /// <summary>
    /// Reads the next audit records from a file, up to the size of one page of results. Returns false if the rest of
    /// the file is damaged or gone.
    /// </summary>
    private bool ReadFrames(SegmentView view)
    {
        try
        {
            using FileStream file = AuditFiles.OpenToRead(view.Segment.Path);
            file.Position = offset;
            for (long end = Math.Min(view.Segment.Length, offset + PageBytes); offset < end; )
            {
                if (AuditFrame.Read(file) is not { } frame)
                {
                    return false;
                }

                Take(frame, view.IsThinned || (view.IsOldest && offset == 0) ? GapReason.Retention : GapReason.Damage);
                offset += frame.Length;
            }

            return true;
        }
        catch (IOException gone) when (gone is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new LoomException(
                LoomErrorCode.MemberFailed,
                $"The audit feed cannot be read here: {exception.Message} Try again, or ask another member."
            );
        }
    }

    private void Take(AuditFrame frame, GapReason otherwise)
    {
        if (!frame.At.IsAfter(Position))
        {
            return;
        }

        // A gap before a frame is older than the frame, so it too is skipped if the frame is too old for the query.
        bool isWanted = frame.Time >= query.Since;
        if (isWanted && frame.Previous.IsAfter(Position))
        {
            AddGap(frame.Previous, frame.Reason == GapReason.None ? otherwise : frame.Reason, frame.Time);
        }

        Position = frame.At;
        if (isWanted && !frame.IsMark && frame.ToRecord(cluster, prefix) is var record && Matches(record))
        {
            page.Add(record);
        }
    }

    private bool Matches(AuditRecord record) =>
        (query.User is null || record.User == query.User)
        && (query.KeyPrefix is null || record.WrittenKeys.Count + record.DeletedKeys.Count > 0);

    private void AddGap(AuditPosition through, GapReason reason, DateTimeOffset time)
    {
        Position = through;
        page.Add(
            new AuditRecord
            {
                Cursor = through.Cursor(cluster),
                Time = time,
                Operation = AuditRecord.GapOperation,
                Details = new Dictionary<string, string> { ["reason"] = Name(reason) },
            }
        );
    }
}
