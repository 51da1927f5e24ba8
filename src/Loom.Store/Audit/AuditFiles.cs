using Loom.Raft.Platform;
using Loom.Store.Model;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Audit;

/// <summary>
/// One file of the audit feed: the position in the feed at which it starts, its path, and how many of its bytes a
/// reader may read.
/// </summary>
internal readonly record struct AuditSegment(AuditPosition First, string Path, long Length)
{
    /// <summary>
    /// True if this process has written the whole file, and put no administrative record into it. Retention then need
    /// not read the file before it deletes it.
    /// </summary>
    public bool IsOrdinary { get; init; }
}

/// <summary>
/// Tells a reader which file of the audit feed to read, and what came before and after that file at one moment.
/// </summary>
/// <param name="Segment">The file to read.</param>
/// <param name="IsOldest">True if no older file exists, because retention has deleted any that did.</param>
/// <param name="Next">The position at which the next file starts, or null if this is the newest file.</param>
/// <param name="Last">The position of the last frame of the newest file.</param>
internal readonly record struct SegmentView(
    AuditSegment Segment,
    bool IsOldest,
    AuditPosition? Next,
    AuditPosition Last
)
{
    /// <summary>
    /// True if the file holds only the administrative records of older files. Retention has deleted the records between
    /// them.
    /// </summary>
    public bool IsThinned { get; init; }
}

/// <summary>
/// Manages the files of the audit feed in <c>audit/</c>, each named after the cursor of its first frame. One thread
/// appends. Any thread may flush, or ask where to read. Files of another cluster are left alone.
/// </summary>
/// <remarks>
/// Before retention deletes a file, its administrative records are moved to <c>audit/kept/</c>. That is a second feed
/// in the same format, with an eighth of the size limit. So a user who writes many keys cannot push those records out.
/// </remarks>
internal sealed class AuditFiles(string dataDirectory, long retentionBytes, string name = AuditFiles.Name) : IDisposable
{
    private const string Name = "audit";
    private const string Extension = ".audit";
    private const FileShare Sharing = FileShare.ReadWrite | FileShare.Delete;

    private readonly string folder = Path.GetFullPath(Path.Combine(dataDirectory, name));
    private readonly AuditFiles? kept =
        name == Name ? new(Path.Combine(dataDirectory, Name), retentionBytes / 8, "kept") : null;

    // Retention deletes whole files, so it drops at most an eighth of the feed at once. Files are also small because
    // the applier flushes each one when it is full.
    private readonly long segmentBytes = Math.Min(retentionBytes / 8, 8 << 20);
    private readonly Lock gate = new();
    private readonly List<AuditSegment> segments = [];
    private AuditPosition last = AuditPosition.Start;
    private long totalBytes;
    private bool mayContinue;
    private volatile SafeFileHandle? newest;

    public ulong Cluster { get; private set; }

    /// <summary>The position in the audit feed up to which its files are written.</summary>
    public AuditPosition Last
    {
        get
        {
            lock (gate)
            {
                return last;
            }
        }
    }

    public static FileStream OpenToRead(string path) => new(path, FileMode.Open, FileAccess.Read, Sharing, 64 << 10);

    /// <summary>
    /// Finds the audit files that belong to the cluster with this id, and where the intact data of the newest file
    /// ends. Only that file can be half written, because each other one was flushed when it became full.
    /// </summary>
    public void Open(ulong cluster)
    {
        kept?.Open(cluster);
        List<AuditSegment> found =
        [
            .. from file in Directory.Exists(folder) ? new DirectoryInfo(folder).GetFiles("*" + Extension) : []
            let named = AuditPosition.Parse(file.Name[..^Extension.Length])
            where named?.Cluster == cluster
            orderby named!.Value.At.Index, named.Value.At.Part
            select new AuditSegment(named!.Value.At, file.FullName, file.Length),
        ];
        AuditPosition end = AuditPosition.Start;
        while (found.Count > 0)
        {
            (long length, end) = Scan(found[^1].Path);
            if (length > 0)
            {
                // Do not truncate after a bad frame. If it is damage, an operator may still want the bytes that follow.
                mayContinue = length == found[^1].Length;
                found[^1] = found[^1] with { Length = length };
                break;
            }

            PutAside(found[^1]);
            found.RemoveAt(found.Count - 1);
        }

        lock (gate)
        {
            segments.Clear();
            segments.AddRange(found);
            Cluster = cluster;
            last = end;
            totalBytes = found.Sum(segment => segment.Length);
        }

        // Open the newest file, because a killed process may have left unflushed bytes that the next flush must cover.
        newest?.Dispose();
        newest = found.Count == 0 ? null : File.OpenHandle(found[^1].Path, FileMode.Open, FileAccess.Write, Sharing);
    }

    /// <summary>
    /// Appends buffered audit records, which reach up to the position <paramref name="end"/>, to the feed's files
    /// without flushing. If it throws, readers see none of them.
    /// </summary>
    public void Append(FrameBuffer frames, AuditPosition end)
    {
        if (mayContinue && segments[^1].Length < segmentBytes)
        {
            RandomAccess.Write(newest!, frames.Span, segments[^1].Length);
        }
        else
        {
            Begin(frames);
        }

        lock (gate)
        {
            segments[^1] = segments[^1] with
            {
                Length = segments[^1].Length + frames.Length,
                IsOrdinary = segments[^1].IsOrdinary && !frames.HasAdministrative,
            };
            last = end;
            totalBytes += frames.Length;
        }
    }

    /// <summary>Deletes the oldest files of the audit feed while the feed is larger than its retention limit.</summary>
    public void Trim()
    {
        while (totalBytes + (kept?.totalBytes ?? 0) > retentionBytes && segments.Count > 1)
        {
            AuditSegment oldest = segments[0];
            try
            {
                kept?.TakeAdministrative(oldest);
            }
            finally
            {
                // Delete the file even if its records could not be kept. The size limit then holds, and a reader finds
                // a gap.
                lock (gate)
                {
                    segments.RemoveAt(0);
                    totalBytes -= oldest.Length;
                }

                File.Delete(oldest.Path);
            }
        }
    }

    /// <summary>Flushes all audit records that were appended before the call to the disk.</summary>
    public void Flush()
    {
        try
        {
            if (newest is { } file)
            {
                Posix.FlushData(folder, file);
            }
        }
        catch (ObjectDisposedException)
        {
            // That file became full meanwhile, and was flushed before it was closed.
        }
    }

    /// <summary>
    /// Returns the audit file from which to read a position of the feed: the last one that starts at or before it, or
    /// else the oldest. It returns null if there is no file.
    /// </summary>
    public SegmentView? Find(AuditPosition at)
    {
        lock (gate)
        {
            if (segments.Count > 0 && segments[0].First.IsAfter(at) && kept?.Find(at) is { } older)
            {
                return older with { Next = older.Next ?? segments[0].First, IsThinned = true };
            }

            int i = Math.Max(0, segments.FindLastIndex(segment => !segment.First.IsAfter(at)));
            return segments.Count == 0
                ? null
                : new SegmentView(segments[i], i == 0, i + 1 < segments.Count ? segments[i + 1].First : null, last);
        }
    }

    public void Dispose()
    {
        newest?.Dispose();
        kept?.Dispose();
    }

    /// <summary>
    /// Renames an audit file that is damaged from its start to <c>.bad</c>, or deletes it if it is empty. Its name must
    /// be free for the replay of the Raft log, but it may hold later records that no replay brings back.
    /// </summary>
    private static void PutAside(AuditSegment segment)
    {
        if (segment.Length == 0)
        {
            File.Delete(segment.Path);
        }
        else
        {
            File.Move(segment.Path, Path.ChangeExtension(segment.Path, ".bad"), overwrite: true);
        }
    }

    private static (long Length, AuditPosition End) Scan(string path)
    {
        using FileStream file = OpenToRead(path);
        long length = 0;
        AuditPosition end = AuditPosition.Start;
        while (AuditFrame.Read(file) is { } frame && frame.At.IsAfter(end))
        {
            length += frame.Length;
            end = frame.At;
        }

        return (length, end);
    }

    /// <summary>
    /// Copies the administrative records of a file into this feed, and returns when they are durable. It skips those
    /// that were already copied before a crash.
    /// </summary>
    private void TakeAdministrative(AuditSegment from)
    {
        if (from.IsOrdinary)
        {
            return;
        }

        FrameBuffer frames = new();
        using FileStream file = OpenToRead(from.Path);
        while (AuditFrame.Read(file) is { } frame)
        {
            if (frame.IsAdministrative && frame.At.IsAfter(last))
            {
                frames.Clear();
                frames.AddCopy(frame);
                Append(frames, frame.At);
            }
        }

        Flush();
        Trim();
    }

    private void Begin(FrameBuffer frames)
    {
        Flush();
        if (!Directory.Exists(folder) && Directory.Exists(dataDirectory))
        {
            Posix.CreatePrivateDirectory(folder);
            Posix.FlushDirectory(dataDirectory);
        }

        string path = Path.Combine(folder, frames.First.Cursor(Cluster) + Extension);
        SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.Write, Sharing);
        try
        {
            RandomAccess.Write(file, frames.Span, 0);
            Posix.FlushDirectory(folder);
        }
        catch (Exception exception) when (DiskFailure.Is(exception))
        {
            file.Dispose();
            File.Delete(path);
            throw;
        }

        newest?.Dispose();
        newest = file;
        mayContinue = true;
        lock (gate)
        {
            segments.Add(new AuditSegment(frames.First, path, 0) { IsOrdinary = true });
        }
    }
}
