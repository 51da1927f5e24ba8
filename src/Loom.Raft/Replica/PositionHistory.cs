using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// When a position in the log, such as its flushed end, reached each index. The ring holds the last moves, and the
/// oldest gives way. One thread writes at a time, without a lock or an allocation. Any thread may read.
/// </summary>
/// <remarks>
/// A mark says: the position was at this entry of this term. So it covered every earlier entry of the same term. An entry
/// that another leader put at the same index has another term, and never matches.
/// </remarks>
internal sealed class PositionHistory
{
    /// <summary>More than a second of the fastest disks. Reports ask after a fraction of that.</summary>
    public const int Capacity = 8192;

    private readonly Mark[] marks = new Mark[Capacity];
    private Mark newest;
    private long count;

    /// <summary>Where the position is now. The times of the entries up to there are not known.</summary>
    public PositionHistory(long index, long term) => Add(index, term, 0);

    /// <summary>The position is at this index now. An index outside the log is ignored.</summary>
    public void Note(IRaftLog log, long index, long now)
    {
        if (index < log.BaseIndex || index > log.LastIndex)
        {
            return;
        }

        long term = log.TermAt(index);
        if (term != newest.Term)
        {
            NoteTermsBetween(log, index, term, now);
        }
        else if (index == newest.Index)
        {
            return;
        }

        Add(index, term, now);
    }

    /// <summary>When the position reached this entry. Null: it has not, or the ring no longer holds the moment.</summary>
    public long? Reached(long index, long term)
    {
        long end = Volatile.Read(ref count);
        long? reached = null;
        for (long number = end - 1; number >= Math.Max(0, end - Capacity); number--)
        {
            Mark mark = marks[number % Capacity];
            if (mark.Term < term || (mark.Term == term && mark.Index < index))
            {
                // Only this earlier mark proves that the one after it was the first. The writer may have overtaken us.
                Volatile.ReadBarrier();
                return Volatile.Read(ref count) - number < Capacity ? reached : null;
            }

            reached = mark.Term == term ? mark.Time : reached;
        }

        return null;
    }

    /// <summary>One move may pass the entries of several terms. Each term needs a mark at its last entry.</summary>
    private void NoteTermsBetween(IRaftLog log, long index, long term, long now)
    {
        long from = Math.Max(newest.Index, log.BaseIndex);
        if (from >= index || (from == newest.Index && log.TermAt(from) != newest.Term))
        {
            // The log was cut. Which of its entries are new is not known, and a wrong time is worse than none.
            return;
        }

        while (log.TermAt(from + 1) is var passed && passed != term)
        {
            from = LastOfTerm(log, passed, from + 1, index);
            Add(from, passed, now);
        }
    }

    private static long LastOfTerm(IRaftLog log, long term, long inside, long beyond) =>
        Bisection.First(inside + 1, beyond, (log, term), static (at, s) => s.log.TermAt(at) != s.term) - 1;

    private void Add(long index, long term, long time)
    {
        marks[count % Capacity] = newest = new Mark(index, term, time);
        Volatile.Write(ref count, count + 1);
        Volatile.WriteBarrier();
    }

    private readonly record struct Mark(long Index, long Term, long Time);
}
