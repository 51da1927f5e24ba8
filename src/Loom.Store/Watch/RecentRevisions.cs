using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// A ring buffer of the newest revisions, without gaps, for watchers that are at most a little late. Nothing is kept
/// until the first watch starts.
/// </summary>
/// <remarks>
/// It is bounded in revisions and in bytes, and the oldest are evicted first. The newest revision alone may have eight
/// times the limit of bytes. The applier takes the lock once for each batch, so it is held only to copy a few
/// references.
/// </remarks>
internal sealed class RecentRevisions(int maxRevisions, long maxBytes)
{
    private const int LargestTimes = 8;

    private readonly Lock gate = new();
    private readonly KeptRevision?[] places = new KeptRevision?[maxRevisions];
    private readonly List<KeptRevision> staged = [];
    private long first = 1;
    private long next = 1;
    private long bytes;
    private long stagedBytes;
    private bool keeps;

    /// <summary>
    /// True if new revisions are kept in this buffer for watchers. It is set when the first watch starts.
    /// </summary>
    public bool Keeps
    {
        get => Volatile.Read(ref keeps);
        set => Volatile.Write(ref keeps, value);
    }

    /// <summary>
    /// Packs the changes of a log entry for watchers, before the changes are visible to readers. The applier calls it.
    /// </summary>
    public void Stage(ReadOnlySpan<Change> changes)
    {
        if (changes.IsEmpty || !Keeps)
        {
            return;
        }

        // A batch of small entries may change gigabytes, which the buffer would evict at once. Watchers read what is
        // dropped here from the history.
        if (staged.Count == 0 || stagedBytes > LargestTimes * maxBytes)
        {
            staged.Clear();
            stagedBytes = 0;
        }

        staged.Add(new(changes, LargestTimes * maxBytes));
        stagedBytes += staged[^1].Bytes;
    }

    /// <summary>
    /// Adds the revisions that <c>Stage</c> has packed to the buffer from which watchers read. The applier calls it
    /// once they are visible to readers.
    /// </summary>
    public void AddStaged()
    {
        if (staged.Count > 0)
        {
            Add(CollectionsMarshal.AsSpan(staged));
            staged.Clear();
        }
    }

    /// <summary>
    /// Adds consecutive revisions. If they do not follow the buffered ones, because nothing was kept in between, the
    /// old ones are dropped. The applier calls it.
    /// </summary>
    public void Add(ReadOnlySpan<KeptRevision> revisions)
    {
        lock (gate)
        {
            if (revisions[0].Revision != next)
            {
                Clear(revisions[0].Revision);
            }

            foreach (KeptRevision revision in revisions)
            {
                Add(revision);
            }
        }
    }

    /// <summary>
    /// Empties the buffer of recent revisions for watchers, because the replica's state was replaced by one at
    /// <paramref name="revision"/>.
    /// </summary>
    public void Reset(long revision)
    {
        staged.Clear();
        lock (gate)
        {
            Clear(revision + 1);
        }
    }

    /// <summary>
    /// Copies as many buffered revisions as fit into <paramref name="copies"/>, starting at the revision
    /// <paramref name="from"/>. Returns false if that revision is no longer in the buffer, or not yet.
    /// </summary>
    public bool TryCopy(long from, Span<KeptRevision> copies, out int count)
    {
        lock (gate)
        {
            count = 0;
            if (from < first || from >= next)
            {
                return false;
            }

            count = (int)Math.Min(copies.Length, next - from);
            for (int i = 0; i < count; i++)
            {
                copies[i] = places[Place(from + i)]!;
            }

            return true;
        }
    }

    private int Place(long revision) => (int)(revision % maxRevisions);

    private void Add(KeptRevision revision)
    {
        places[Place(next++)] = revision;
        bytes += revision.Bytes;

        // The newest revision stays until the next one comes, even if it exceeds the limit alone. Every live watch
        // looks at it, and none should have to read it from the history. It was in memory a moment ago anyway. Only one
        // that is far too large, such as a delete of millions of keys, is not kept.
        while (
            next - first > maxRevisions - 1
            || (bytes > maxBytes && (next - first > 1 || bytes > LargestTimes * maxBytes) && first < next)
        )
        {
            ref KeptRevision? oldest = ref places[Place(first++)];
            bytes -= oldest!.Bytes;
            oldest = null;
        }
    }

    private void Clear(long revision)
    {
        Array.Clear(places);
        first = next = revision;
        bytes = 0;
    }
}
