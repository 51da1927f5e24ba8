using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// The newest revisions, without a gap, for watchers that are at most a little late. They are bounded in revisions and
/// in bytes, and the oldest go first. The newest one alone may have eight times as many bytes. Nothing is kept until
/// the first watch begins. The lock is held for a few copies of references only: the applier takes it once per batch.
/// </summary>
internal sealed class RecentRevisions(int maxRevisions, long maxBytes)
{
    private const int LargestTimes = 8;

    private readonly Lock gate = new();
    private readonly KeptRevision?[] places = new KeptRevision?[maxRevisions];
    private readonly List<KeptRevision> staged = [];
    private long first = 1;
    private long next = 1;
    private long bytes;
    private bool keeps;

    /// <summary>From now on it keeps what is published.</summary>
    public bool Keeps
    {
        get => Volatile.Read(ref keeps);
        set => Volatile.Write(ref keeps, value);
    }

    /// <summary>The applier: what an entry changes, before it is published.</summary>
    public void Stage(ReadOnlySpan<Change> changes)
    {
        if (!changes.IsEmpty && Keeps)
        {
            staged.Add(new(changes, LargestTimes * maxBytes));
        }
    }

    /// <summary>The applier: what it staged is published.</summary>
    public void AddStaged()
    {
        if (staged.Count > 0)
        {
            Add(CollectionsMarshal.AsSpan(staged));
            staged.Clear();
        }
    }

    /// <summary>
    /// The applier: revisions that follow each other. Where they do not join what is there, because nothing was kept
    /// before, that is forgotten.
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

    /// <summary>Forgets everything: the state is another one, at this revision.</summary>
    public void Reset(long revision)
    {
        staged.Clear();
        lock (gate)
        {
            Clear(revision + 1);
        }
    }

    /// <summary>
    /// Copies what it has from a revision on, as far as it fits. False: that revision is not here any more, or not yet.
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

        // The newest stays until the next one comes, though it is larger than all of them may be together: every live
        // watch looks at it, and none should have to read it from the history. It was in memory as a whole a moment
        // ago; but one that is far too large (a transaction that deletes millions of keys) is not held on to.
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
