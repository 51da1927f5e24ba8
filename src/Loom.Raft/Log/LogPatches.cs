using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Entries that an open log cannot read back.</summary>
/// <param name="First">The entry that was asked for.</param>
/// <param name="Last">The last one that stands behind the same damage.</param>
/// <param name="Wanted">All of them, with their terms.</param>
/// <param name="Error">Names the file and the offset.</param>
internal sealed record UnreadableEntries(long First, long Last, WantedEntries Wanted, CorruptionException Error);

/// <summary>
/// Reads the segments of an open log, with copies in place of damaged entries (L11). The copies stay in memory until their
/// entries leave the log: a flushed block is never written again (L3). A start before that repairs the files.
/// </summary>
internal sealed class LogPatches(LogSegments segments, TermRuns terms)
{
    // Beyond it the copies are dropped, and fetched again when a read needs them.
    private const long MaxBytes = 64L << 20;

    private readonly Dictionary<long, Entry> copies = [];
    private long bytes;

    /// <summary>What the last read that failed has met. Null: no read waits for a copy.</summary>
    public UnreadableEntries? Damage { get; private set; }

    /// <summary>As <see cref="SegmentReader.Read"/>, but it ends before a damaged entry, even with none.</summary>
    /// <param name="from">The first entry.</param>
    /// <param name="to">The last entry.</param>
    /// <param name="stored">The last entry that is read from the segments at all.</param>
    /// <param name="maxBytes">Of the bodies.</param>
    /// <param name="into">Empty.</param>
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

    /// <summary>Takes copies of entries that the log holds.</summary>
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

    /// <summary>Only these entries are still in the log.</summary>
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
