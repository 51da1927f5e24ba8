using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>Records when a position in the log, such as its flushed end, reached each index.</summary>
/// <remarks>
/// <para>A ring buffer holds a mark for each of the last moves, and overwrites the oldest. One thread writes at a time,
/// without a lock or an allocation. Any thread may read.</para>
/// <para>A mark says that the position was at a certain entry of a certain term, so it also covers every earlier entry
/// of that term. An entry that another leader put at the same index has another term, and never matches.</para>
/// </remarks>
internal sealed class PositionHistory
{
    /// <summary>
    /// The number of advances of the tracked log position whose times are kept. That is more than a second on the
    /// fastest disks, and reports ask much sooner.
    /// </summary>
    public const int Capacity = 8192;

    private readonly Mark[] marks = new Mark[Capacity];
    private Mark newest;
    private long count;

    /// <summary>
    /// Starts to track a log position, such as the flushed end, which is now at this entry. The times of the entries up
    /// to there are not known.
    /// </summary>
    public PositionHistory(long index, long term) => Add(index, term, 0);

    /// <summary>
    /// Records that the tracked log position, such as the flushed end, is at this index now. An index outside the log
    /// is ignored.
    /// </summary>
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

    /// <summary>
    /// Returns the time at which the tracked log position, such as the flushed end, reached an entry, or null if it has
    /// not yet, or that time is no longer kept.
    /// </summary>
    public long? Reached(long index, long term)
    {
        long end = Volatile.Read(ref count);
        long? reached = null;
        for (long number = end - 1; number >= Math.Max(0, end - Capacity); number--)
        {
            Mark mark = marks[number % Capacity];
            if (mark.Term < term || (mark.Term == term && mark.Index < index))
            {
                // This mark lies before the entry, which proves that the following mark was the first to cover it. But
                // the writer may have overwritten the marks while we read them.
                Volatile.ReadBarrier();
                return Volatile.Read(ref count) - number < Capacity ? reached : null;
            }

            if (mark.Term == term)
            {
                reached = mark.Time;
            }
        }

        return null;
    }

    /// <summary>
    /// Records the time for the last entry of each earlier term that the tracked position has passed in one advance,
    /// because a recorded time covers only its own term.
    /// </summary>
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
        newest = new Mark(index, term, time);
        marks[count % Capacity] = newest;
        Volatile.Write(ref count, count + 1);
        Volatile.WriteBarrier();
    }

    private readonly record struct Mark(long Index, long Term, long Time);
}
