using System.Globalization;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// A file that is ready to become a segment, with its disk space allocated. <paramref name="IsFilled"/> says that all
/// of it has been written before, which makes later flushes faster.
/// </summary>
internal readonly record struct SpareSegment(string Name, bool IsFilled);

/// <summary>
/// Keeps spare files ready to become segments, so that the log writer need not wait for a new file. A spare is either
/// newly allocated and then filled with zeros, or a segment that the log has freed.
/// </summary>
/// <remarks>
/// <para>The spares are also the log's reserve, because the log writes only into space that is already allocated. On a
/// full disk it continues until the spares are used up, and then pauses (rule S6).</para>
/// <para>A spare's content does not matter, because old records are not valid under a new header (rule L2).</para>
/// <para>The loop frees segments, the log writer takes spares, and one thread at a time calls
/// <see cref="PrepareAhead"/>. The lock protects the lists, and is never held during I/O.</para>
/// </remarks>
internal sealed class SegmentPool(IFileSystem files, string directory, DurableLogOptions options) : IDisposable
{
    private const string Prefix = "spare-";

    private readonly Lock gate = new();
    private readonly List<SpareSegment> ready = [];
    private readonly Queue<long> freed = [];

    // Spares that may hold old entries while the log is renewed. None is used before it is filled with zeros.
    private readonly Queue<string> unwiped = [];
    private bool isWiping;
    private bool isFilling;
    private IFile? filling;
    private string fillingName = "";
    private long filledTo;
    private long nextSpare;

    /// <summary>
    /// True if a spare segment file that is filled with zeros will be needed soon, and there is none.
    /// </summary>
    private bool wanted;
    private volatile bool shortOfSpace;
    private Exception? failure;

    /// <summary>True if the last <see cref="PrepareAhead"/> found no disk space for a spare.</summary>
    public bool IsShortOfSpace => shortOfSpace;

    /// <summary>True if <see cref="PrepareAhead"/> has something to do.</summary>
    public bool HasWork
    {
        get
        {
            lock (gate)
            {
                return freed.Count + unwiped.Count > 0
                    || IsMissing
                    || filling is not null
                    || (wanted && ready.Count > 0);
            }
        }
    }

    private bool IsMissing => ready.Count + unwiped.Count + (filling is null ? 0 : 1) < options.SpareSegments;

    /// <summary>
    /// Takes over the spare segment files that exist when the log opens. It keeps those of full size, as many as are
    /// needed, and deletes the rest. They count as not filled with zeros, because a power cut may have come between
    /// allocating and filling.
    /// </summary>
    public void Adopt(IReadOnlyList<string> names)
    {
        foreach (string name in names.Where(n => n.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            bool named = long.TryParse(
                name.AsSpan(Prefix.Length),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out long number
            );
            if (named && ready.Count < options.SpareSegments && LengthOf($"{directory}/{name}") == options.SegmentBytes)
            {
                nextSpare = number + 1; // Names come sorted.
                ready.Add(new SpareSegment(name, IsFilled: false));
            }
            else
            {
                files.Delete($"{directory}/{name}");
            }
        }
    }

    /// <summary>
    /// Returns a spare segment file of this size, or allocates a new file if none is ready. The log writer's thread
    /// calls it.
    /// </summary>
    /// <exception cref="NoSpaceException">There is no spare, and no space for a new file.</exception>
    public SpareSegment Take(long bytes) => (bytes == options.SegmentBytes ? TryTake() : null) ?? Create(bytes);

    /// <summary>Returns a spare, or null if none is ready. The log writer's thread calls it.</summary>
    public SpareSegment? TryTake()
    {
        while (TakeNext() is { } spare)
        {
            // Spares are large and look unused, so a clean-up script may well have deleted this one.
            if (files.FileExists($"{directory}/{spare.Name}"))
            {
                return spare;
            }
        }
        return null;
    }

    private SpareSegment? TakeNext()
    {
        lock (gate)
        {
            if (ready.Count == 0)
            {
                return null;
            }
            int at = Math.Max(0, ready.FindIndex(spare => spare.IsFilled));
            SpareSegment taken = ready[at];
            ready.RemoveAt(at);
            return taken;
        }
    }

    /// <summary>
    /// Moves a spare segment file that was taken from the pool to <paramref name="path"/>. The log writer's thread
    /// calls it.
    /// </summary>
    /// <exception cref="NoSpaceException">The directory has no room for the name. The spare is back in the
    /// pool.</exception>
    public void Rename(SpareSegment spare, string path)
    {
        try
        {
            files.Rename($"{directory}/{spare.Name}", path);
        }
        catch (NoSpaceException)
        {
            Return(spare);
            throw;
        }
    }

    /// <summary>
    /// Asks for a spare segment file to be filled with zeros. The log writer's thread calls it when the current segment
    /// is half full.
    /// </summary>
    public void WantSpare()
    {
        lock (gate)
        {
            wanted = !ready.Exists(spare => spare.IsFilled);
        }
    }

    /// <summary>
    /// Queues a segment that the log no longer needs, to be recycled or deleted. The loop calls it, for the oldest
    /// segment first (rule L6).
    /// </summary>
    public void Free(long sequence)
    {
        lock (gate)
        {
            freed.Enqueue(sequence);
        }
    }

    /// <summary>
    /// Does one step of background work: it recycles a freed segment, creates a missing spare, or fills a part of a
    /// spare that will be needed soon. Any one thread at a time may call it.
    /// </summary>
    /// <returns>
    /// False if there was nothing to do, no space, or an I/O error. Such an error fails the log at its next write
    /// (rule L1).
    /// </returns>
    public bool PrepareAhead()
    {
        shortOfSpace = false;
        try
        {
            long? sequence = null;
            bool missing;
            lock (gate)
            {
                if (failure is not null)
                {
                    return false;
                }
                if (freed.TryPeek(out long oldest))
                {
                    sequence = oldest;
                }
                missing = IsMissing;
            }

            if (sequence is { } free)
            {
                Recycle(free);
            }
            else if (missing)
            {
                Return(Create(options.SegmentBytes));
            }
            else
            {
                return FillStep();
            }
            return true;
        }
        catch (NoSpaceException)
        {
            shortOfSpace = true;
            return false;
        }
        catch (IOException e)
        {
            lock (gate)
            {
                failure = e;
            }
            return false;
        }
    }

    /// <summary>
    /// From now on, fills each spare with zeros before it is used, so that no old entry stays in it. The loop calls it.
    /// </summary>
    public void BeginWiping()
    {
        lock (gate)
        {
            isWiping = true;
            ready.ForEach(spare => unwiped.Enqueue(spare.Name));
            ready.Clear();
        }
    }

    /// <summary>
    /// Stops overwriting old files with zeros and returns true, if no freed segment and no spare file holds an old
    /// entry any more. The loop calls it.
    /// </summary>
    public bool TryEndWiping()
    {
        lock (gate)
        {
            isWiping &= freed.Count + unwiped.Count > 0 || isFilling;
            return !isWiping;
        }
    }

    public void ThrowIfFailed()
    {
        lock (gate)
        {
            if (failure is not null)
            {
                throw new IOException($"A spare segment could not be prepared: {failure.Message}", failure);
            }
        }
    }

    public void Dispose() => filling?.Dispose();

    private void Return(SpareSegment spare)
    {
        lock (gate)
        {
            if (isWiping)
            {
                unwiped.Enqueue(spare.Name);
            }
            else
            {
                ready.Add(spare);
            }
        }
    }

    private SpareSegment Create(long bytes)
    {
        string name = NextName(),
            path = $"{directory}/{name}";
        try
        {
            using IFile file = files.Open(path, create: true);
            file.Allocate(bytes);
        }
        catch (NoSpaceException)
        {
            if (files.FileExists(path))
            {
                files.Delete(path);
            }
            throw;
        }

        return new SpareSegment(name, IsFilled: false);
    }

    /// <summary>
    /// Turns a freed segment into a spare, or deletes it. The directory is flushed each time, because a crash that kept
    /// only a later change would leave a gap in the sequence of segments.
    /// </summary>
    private void Recycle(long sequence)
    {
        string path = SegmentHeader.PathOf(directory, sequence);
        if (!files.FileExists(path))
        {
            // Another program has deleted the segment (rule L12).
            files.FlushDirectory(directory);
        }
        else if (LengthOf(path) == options.SegmentBytes && TryMakeRoom())
        {
            string name = NextName();
            files.Rename(path, $"{directory}/{name}");
            files.FlushDirectory(directory);
            Ready(name, isWiped: false);
        }
        else
        {
            files.Delete(path);
            files.FlushDirectory(directory);
        }

        lock (gate)
        {
            freed.Dequeue();
        }
    }

    /// <summary>
    /// Returns whether the pool can keep a freed segment. A full pool deletes a spare that is not filled yet, because
    /// the freed segment is just as good a reserve and needs no zeros.
    /// </summary>
    private bool TryMakeRoom()
    {
        string path;
        lock (gate)
        {
            if (isWiping)
            {
                return false;
            }
            if (ready.Count < options.SpareSegments + options.ExtraSpareSegments)
            {
                return true;
            }

            int unfilled = ready.FindIndex(spare => !spare.IsFilled);
            if (unfilled < 0)
            {
                return false;
            }
            path = $"{directory}/{ready[unfilled].Name}";
            ready.RemoveAt(unfilled);
        }

        if (files.FileExists(path))
        {
            files.Delete(path);
        }
        return true;
    }

    /// <summary>Fills the next part of a spare segment file with zeros. Returns false if no spare needs that.</summary>
    private bool FillStep()
    {
        if (filling is null)
        {
            lock (gate)
            {
                if (unwiped.Count > 0)
                {
                    fillingName = unwiped.Dequeue();
                }
                else if (wanted && ready.Count > 0)
                {
                    fillingName = ready[0].Name;
                    ready.RemoveAt(0);
                }
                else
                {
                    return false;
                }
                isFilling = true;
            }

            // Another program may have deleted the spare. Filling it then allocates its space again.
            filling = files.Open($"{directory}/{fillingName}", create: true);
            filledTo = 0;
        }

        long to = Math.Min(options.SegmentBytes, filledTo + Math.Max(options.ZeroFillBytes, SegmentHeader.BlockBytes));
        for (; filledTo < to; filledTo += ZeroBlock.Bytes.Length)
        {
            filling.Write(filledTo, ZeroBlock.Bytes.AsSpan(0, (int)Math.Min(ZeroBlock.Bytes.Length, to - filledTo)));
        }
        filledTo = to;
        filling.Flush();
        if (filledTo == options.SegmentBytes)
        {
            filling.Dispose();
            filling = null;
            files.FlushDirectory(directory);
            Ready(fillingName, isWiped: true);
        }

        return true;
    }

    private void Ready(string name, bool isWiped)
    {
        lock (gate)
        {
            isFilling &= !isWiped;
            if (isWiping && !isWiped)
            {
                unwiped.Enqueue(name);
                return;
            }
            wanted = false;
            ready.Add(new SpareSegment(name, IsFilled: true));
        }
    }

    private string NextName()
    {
        lock (gate)
        {
            return $"{Prefix}{nextSpare++:x16}";
        }
    }

    private long LengthOf(string path)
    {
        using IFile file = files.Open(path, create: false);
        return file.Length;
    }
}
