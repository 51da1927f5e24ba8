using System.Globalization;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// A file that waits to become a segment. Its space is taken; when it is filled, writing it is overwriting, which
/// flushes faster.
/// </summary>
internal readonly record struct SpareSegment(string Name, bool IsFilled);

/// <summary>
/// Spare files that wait to become segments. They are taken from the disk or recycled from the log's old end, and
/// filled with zeros before they are needed.
/// The loop frees segments, the log writer takes spares, and one thread at a time calls <see cref="PrepareAhead"/>. The
/// lock covers the lists, never an I/O operation.
/// The spares are also the log's reserve (S6). On a full disk the log goes on until they are used up, and then pauses.
/// It writes only into space that was taken before.
/// A spare's content does not matter: a segment's header and chain make old records unreadable (L2).
/// </summary>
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
    private bool wanted;
    private volatile bool shortOfSpace;
    private Exception? failure;

    /// <summary>The last <see cref="PrepareAhead"/> found no space for a spare.</summary>
    public bool IsShortOfSpace => shortOfSpace;

    /// <summary><see cref="PrepareAhead"/> has something to do.</summary>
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
    /// At open: keeps whole spares, deletes the rest. What is in them is not known: a power cut may have come between
    /// taking and filling.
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

    /// <summary>Log-writer thread: a file of this size to rename; where none waits, a new one.</summary>
    /// <exception cref="NoSpaceException">Neither a spare nor space for a file is there.</exception>
    public SpareSegment Take(long bytes) => (bytes == options.SegmentBytes ? TryTake() : null) ?? Create(bytes);

    /// <summary>Log-writer thread: a spare to rename; null: none waits.</summary>
    public SpareSegment? TryTake()
    {
        while (TakeNext() is { } spare)
        {
            // Spares are large and look unused, so a clean-up script deletes them first.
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

    /// <summary>Log-writer thread: gives a spare that was taken its new path.</summary>
    /// <exception cref="NoSpaceException">The directory has no room for the name; the spare waits again.</exception>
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

    /// <summary>Log-writer thread: the current segment is half full.</summary>
    public void WantSpare()
    {
        lock (gate)
        {
            wanted = !ready.Exists(spare => spare.IsFilled);
        }
    }

    /// <summary>Loop thread: this segment holds nothing that is needed. In ascending order (L6).</summary>
    public void Free(long sequence)
    {
        lock (gate)
        {
            freed.Enqueue(sequence);
        }
    }

    /// <summary>
    /// One step of work, on any one thread at a time: recycles what was freed, keeps as many spares as there should be,
    /// fills one that will be needed soon.
    /// False: nothing to do, or no space to do it. Another I/O error fails the log at its next write (L1).
    /// </summary>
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

    /// <summary>Loop thread: from now on each spare is filled with zeros before it is used, so that no old entry stays in it.</summary>
    public void BeginWiping()
    {
        lock (gate)
        {
            isWiping = true;
            ready.ForEach(spare => unwiped.Enqueue(spare.Name));
            ready.Clear();
        }
    }

    /// <summary>Loop thread: returns true, and ends the wiping, if no freed segment and no spare holds an old entry.</summary>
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
    /// Each renaming is flushed before the next: a crash that kept a later one alone would leave a hole in the sequence
    /// of segments.
    /// </summary>
    private void Recycle(long sequence)
    {
        string path = SegmentHeader.PathOf(directory, sequence);
        bool keep;
        lock (gate)
        {
            keep = !isWiping && ready.Count < options.SpareSegments;
        }
        if (!files.FileExists(path))
        {
            // Another program has deleted it (L12).
            files.FlushDirectory(directory);
        }
        else if (keep && LengthOf(path) == options.SegmentBytes)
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

    /// <summary>Fills a spare with zeros, one step at a time. False: none is wanted.</summary>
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

            // Another program may have deleted it. Filling it then takes its space anew.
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
