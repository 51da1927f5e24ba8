namespace Loom.Raft.Log;

/// <summary>
/// A location in a segment file from which entries can be read: the start of a batch, with its first index and the
/// checksum of the record before it.
/// </summary>
internal readonly record struct EntryPlace(long FirstIndex, long Sequence, long Offset, uint ChecksumBefore);

/// <summary>
/// Finds the place on disk from which to scan for an entry. The index is sparse: it keeps one place for each segment,
/// one more every <paramref name="strideBytes"/>, and one wherever a batch does not continue with the next index.
/// </summary>
/// <remarks>
/// Invariant: the places ascend both in index and in position. From one place on, the stream holds each entry before
/// the next place's first index exactly once, in order. Superseded entries may follow them.
/// </remarks>
internal sealed class SegmentIndex(int strideBytes)
{
    private readonly List<EntryPlace> places = [];
    private long streamLast = -1;

    /// <summary>
    /// Records in which segment and at which offset the batch with the entries from <paramref name="first"/> to
    /// <paramref name="last"/> starts. Batches must be added in their order on disk.
    /// </summary>
    public void Add(long first, long last, long sequence, long offset, uint checksumBefore)
    {
        int keep = places.Count;
        while (keep > 0 && places[keep - 1].FirstIndex >= first)
        {
            keep--;
        }
        bool superseded = keep < places.Count || first != streamLast + 1;
        places.RemoveRange(keep, places.Count - keep);
        if (superseded || keep == 0 || places[^1].Sequence != sequence || offset - places[^1].Offset >= strideBytes)
        {
            places.Add(new EntryPlace(first, sequence, offset, checksumBefore));
        }
        streamLast = last;
    }

    /// <summary>
    /// Returns the location in a segment file from which to scan for an entry, and the last index for which that scan
    /// is valid.
    /// </summary>
    public (EntryPlace Place, long ReachesTo) Find(long index)
    {
        int at = PlaceOf(index);
        if (at < 0)
        {
            throw new InvalidOperationException($"entry {index} is not on disk");
        }
        return (places[at], at + 1 < places.Count ? places[at + 1].FirstIndex - 1 : long.MaxValue);
    }

    /// <summary>
    /// Returns the nearest remembered location on disk at or before an entry, or null if there is none.
    /// </summary>
    public EntryPlace? TryFind(long index)
    {
        int at = PlaceOf(index);
        return at < 0 ? null : places[at];
    }

    /// <summary>
    /// Returns the oldest segment that is needed for the entries after <paramref name="baseIndex"/>, or long.MaxValue
    /// if the index is empty.
    /// </summary>
    public long OldestNeeded(long baseIndex)
    {
        int at = PlaceOf(baseIndex + 1);
        return at >= 0 ? places[at].Sequence
            : places.Count > 0 ? places[0].Sequence
            : long.MaxValue;
    }

    public void DropBelow(long baseIndex)
    {
        int at = PlaceOf(baseIndex + 1);
        if (at > 0)
        {
            places.RemoveRange(0, at);
        }
    }

    /// <summary>
    /// Forgets the locations on disk of all entries, because the log starts empty after <paramref name="baseIndex"/>.
    /// </summary>
    public void Clear(long baseIndex)
    {
        places.Clear();
        streamLast = baseIndex;
    }

    private int PlaceOf(long index) =>
        Bisection.First(0, places.Count, (places, index), static (at, s) => s.places[at].FirstIndex > s.index) - 1;
}
