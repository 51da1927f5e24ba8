namespace Loom.Raft.Consensus;

/// <summary>
/// Adds to <see cref="IRaftLog"/> what the core needs beyond storage: it compares logs, searches for the point where
/// two logs agree, and caches one read for all peers.
/// </summary>
internal sealed class LogView(IRaftLog log)
{
    private long readFrom;
    private long readLast;
    private LogSlice cached;

    public IRaftLog Log => log;

    public long LastIndex => log.LastIndex;

    public long LastTerm => log.TermAt(log.LastIndex);

    public long TermAt(long index) => log.TermAt(index);

    /// <summary>
    /// Returns whether the log has an entry with this index and term. The log's base counts as an entry.
    /// </summary>
    public bool Holds(long index, long term) =>
        index >= log.BaseIndex && index <= log.LastIndex && log.TermAt(index) == term;

    /// <summary>
    /// Returns whether a log that ends with this index and term is at least as up to date as this one. The later last
    /// term wins, and with equal terms the longer log (section 3.6.1 of the Raft thesis). Unflushed entries count here
    /// (rule L8).
    /// </summary>
    public bool IsUpToDate(long lastIndex, long lastTerm)
    {
        long term = LastTerm;
        return lastTerm > term || (lastTerm == term && lastIndex >= LastIndex);
    }

    /// <summary>
    /// Returns the highest index up to <paramref name="index"/> whose entry has at most this term. That is the last
    /// point at which this log can agree with one that has this term at that index.
    /// </summary>
    /// <remarks>
    /// Both the leader and the follower use it, so each probe skips a whole term (section 5.3 of the Raft thesis).
    /// Terms never decrease along a log, which allows a binary search.
    /// </remarks>
    public long LastWithTermAtMost(long index, long term)
    {
        long end = Math.Min(index, log.LastIndex) + 1;
        return Bisection.First(log.BaseIndex + 1, end, (log, term), static (at, s) => s.log.TermAt(at) > s.term) - 1;
    }

    /// <summary>
    /// Returns the entries for an append, starting at <paramref name="from"/>. Peers that need the same entries share
    /// one read of the log, and entries that the leader has just appended need none.
    /// </summary>
    public LogSlice Read(long from, long maxBytes)
    {
        long last = log.LastIndex;
        if (cached.Entries is not { Count: > 0 } || readFrom != from || readLast != last)
        {
            IReadOnlyList<Entry> entries = log.Read(from, last, maxBytes);
            long bytes = 0;
            for (int i = 0; i < entries.Count; i++)
            {
                bytes += entries[i].Body.Length;
            }

            Remember(from, new LogSlice(entries, bytes));
        }

        return cached;
    }

    /// <summary>
    /// Caches entries that start at <paramref name="from"/>, so that a <see cref="Read"/> from there returns them for
    /// as long as the log does not grow.
    /// </summary>
    public void Remember(long from, LogSlice slice)
    {
        readFrom = from;
        readLast = log.LastIndex;
        cached = slice;
    }

    /// <summary>Drops the cached entries, because the log was cut or another leadership starts.</summary>
    public void Forget() => cached = default;
}

/// <summary>Consecutive entries, with the total size of their bodies in bytes.</summary>
internal readonly record struct LogSlice(IReadOnlyList<Entry> Entries, long Bytes);
