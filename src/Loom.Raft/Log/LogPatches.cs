using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Describes entries that an open log cannot read back from its segments.</summary>
/// <param name="First">The index of the first entry that could not be read.</param>
/// <param name="Last">The index of the last entry that the same damage makes unreadable.</param>
/// <param name="Wanted">The request for copies of all these entries.</param>
/// <param name="Error">The error, which names the file and the offset.</param>
internal sealed record UnreadableEntries(long First, long Last, WantedEntries Wanted, CorruptionException Error);

/// <summary>
/// Reads entries from the segments of an open log, and uses copies from other members in place of damaged ones
/// (rule L11). The copies stay in memory until their entries leave the log, because a flushed block is never
/// overwritten (rule L3). If the member restarts before that, the start repairs the files.
/// </summary>
internal sealed class LogPatches(LogSegments segments, TermRuns terms)
{
    // Beyond this size all copies are dropped. They are fetched again when a read needs them.
    private const long MaxBytes = 64L << 20;

    private readonly Dictionary<long, Entry> copies = [];
    private long bytes;

    /// <summary>
    /// The damaged entries that the last failed read of the log has found, or null if no read waits for intact copies
    /// of them.
    /// </summary>
    public UnreadableEntries? Damage { get; private set; }

    /// <summary>
    /// Reads entries like <see cref="SegmentReader.Read"/>, but stops before a damaged entry that has no copy. So it
    /// may return no entry at all.
    /// </summary>
    /// <param name="from">The index of the first entry.</param>
    /// <param name="to">The index of the last entry.</param>
    /// <param name="stored">The index of the last entry that is not in memory. No copy of a later one is
    /// requested.</param>
    /// <param name="maxBytes">The max bytes of the bodies. It is reduced by what was read.</param>
    /// <param name="into">An empty list, which receives the entries.</param>
    public void Read(long from, long to, long stored, ref long maxBytes, List<Entry> into)
    {
        while (
            from + into.Count is var next && next <= to && (maxBytes >= 0 || into.Count == 0) && next != Damage?.First
        )
        {
            if (copies.TryGetValue(next, out Entry copy))
            {
                maxBytes -= copy.Body.Length;
                if (maxBytes >= 0 || into.Count == 0)
                {
                    into.Add(copy);
                }
            }
            else if (
                TryRead(next, to, ref maxBytes, into) is { } error
                && !copies.ContainsKey(next = from + into.Count)
            )
            {
                long last = Math.Min(stored, segments.ReachOf(next));
                IEnumerable<long> behind = Enumerable.Range(0, (int)(last - next + 1)).Select(back => last - back);
                Damage = new(next, last, WantedEntries.Of(behind, terms), error);
            }
        }
    }

    /// <summary>
    /// Keeps intact copies of entries that the log holds, so that reads use them in place of damaged records.
    /// </summary>
    public void Add(IEnumerable<Entry> entries)
    {
        if (bytes > MaxBytes)
        {
            Keep(0, -1);
        }
        foreach (Entry entry in entries.Where(entry => copies.TryAdd(entry.Index, entry)))
        {
            bytes += entry.Body.Length;
            Damage = entry.Index == Damage?.First ? null : Damage;
        }
    }

    /// <summary>
    /// Drops the copies of damaged entries, and the reported damage, outside the range from <paramref name="first"/> to
    /// <paramref name="last"/> that is still in the log.
    /// </summary>
    public void Keep(long first, long last)
    {
        Damage = Damage?.First >= first && Damage.Last <= last ? Damage : null;
        foreach ((long index, Entry copy) in copies)
        {
            if ((index < first || index > last) && copies.Remove(index))
            {
                bytes -= copy.Body.Length;
            }
        }
    }

    private CorruptionException? TryRead(long from, long to, ref long maxBytes, List<Entry> into)
    {
        try
        {
            segments.Read(from, to, ref maxBytes, into);
            return null;
        }
        catch (CorruptionException damage)
        {
            return damage;
        }
        catch (UnreadableException unreadable)
        {
            return LogDamage.Of(unreadable);
        }
    }
}
