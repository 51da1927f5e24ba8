using Loom.Store.Mvcc;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// Frees what compactions have dropped, step by step: first the versions in the index, and then the space of their
/// records. Each step holds the applier's lock for a bounded time.
/// </summary>
/// <remarks>
/// Trimming pauses while a <i>capture</i> is open, which is a state that is being read for a snapshot or a backup. The
/// capture may still need the dropped versions.
/// </remarks>
internal sealed class StateTrimming
{
    /// <summary>
    /// How long a snapshot or backup that is being read may hold up compaction. After ten minutes the next entry ends
    /// it, and its reader gets an error. The member's own clock measures that, because cluster time jumps with the
    /// first entry after a pause and while a member catches up.
    /// </summary>
    public const long CaptureLimitNanoseconds = 600_000_000_000;

    private readonly FairLock writer;

    // The open captures, oldest first. The applier's lock guards the list.
    private readonly List<(StateSnapshot Snapshot, long Since)> captures = [];
    private StateGeneration state;
    private Compaction compaction;
    private GenerationOwner owner;

    /// <summary>Creates the object that frees the compacted versions of a state, step by step.</summary>
    /// <param name="writer">The applier's lock.</param>
    /// <param name="state">The initial state.</param>
    public StateTrimming(FairLock writer, StateGeneration state)
    {
        this.writer = writer;
        this.state = state;
        (compaction, owner) = For(state);
    }

    /// <summary>
    /// Is called when there is trimming to do: on the applier's thread when a compaction starts, or on any thread when
    /// the last capture ends. It must only signal.
    /// </summary>
    public Action? MayGoOn { get; set; }

    /// <summary>
    /// Returns the monotonic time in nanoseconds, which measures how long a snapshot has been open for reading. By
    /// default the time stands still, so no snapshot becomes too old.
    /// </summary>
    public Func<long> Now { get; set; } = static () => 0;

    /// <summary>
    /// The revision of the last compaction whose dropped versions have all been removed from the key index. Any thread
    /// may read it.
    /// </summary>
    public long Done => compaction.Done;

    /// <summary>
    /// Removes the versions that the newest compaction has dropped from up to <paramref name="budget"/> keys of the key
    /// index.
    /// </summary>
    /// <returns>True if there is more to do. False if nothing is left or a capture is open, and then
    /// <see cref="MayGoOn"/> signals when to call again.</returns>
    public bool Step(int budget)
    {
        using (writer.Enter())
        {
            bool isMore = MayTrim && compaction.Step(budget);
            state.Records.Maintain(owner);
            return isMore;
        }
    }

    /// <summary>
    /// Starts to free the versions that a compaction at <paramref name="revision"/> drops. The applier calls it once
    /// that compaction is visible to readers.
    /// </summary>
    public void Begin(long revision)
    {
        compaction.Begin(revision);
        MayGoOn?.Invoke();
    }

    /// <summary>
    /// Ends the snapshots that have been open for reading for too long, because they hold up compaction. The applier
    /// calls it after each batch of entries.
    /// </summary>
    public void Advance()
    {
        while (captures is [var oldest, ..] && Now() - oldest.Since >= CaptureLimitNanoseconds)
        {
            oldest.Snapshot.End(
                "it is older than ten minutes, and compaction cannot wait longer. A backup of this size needs a faster disk or link"
            );
            captures.RemoveAt(0);
            if (captures.Count == 0)
            {
                MayGoOn?.Invoke();
            }
        }
    }

    /// <summary>
    /// Pauses the removal of compacted versions until this snapshot, which may still read them, has been closed or
    /// ended. The applier calls it.
    /// </summary>
    public void WaitFor(StateSnapshot capture) => captures.Add((capture, Now()));

    /// <summary>
    /// Notes that the reader of a snapshot has closed it. If no other snapshot is open, the removal of compacted
    /// versions resumes. Any thread may call it.
    /// </summary>
    public void GoOnWithout(StateSnapshot capture)
    {
        bool wasLast;
        using (writer.Enter())
        {
            int removed = captures.RemoveAll(open => open.Snapshot == capture);
            wasLast = removed > 0 && captures.Count == 0;
        }

        if (wasLast)
        {
            MayGoOn?.Invoke();
        }
    }

    /// <summary>
    /// Ends all snapshots that are open for reading, because the state is being closed or replaced. Their readers get
    /// an error with the text <paramref name="why"/>. Any thread may call it.
    /// </summary>
    public void EndCaptures(string why)
    {
        using (writer.Enter())
        {
            captures.ForEach(open => open.Snapshot.End(why));
            captures.Clear();
        }
    }

    /// <summary>
    /// Switches to the state that has replaced the old one. A new state holds no compacted version (rule S2), so only
    /// history that an observer has dropped by itself is left to free. The applier calls it.
    /// </summary>
    public void Replace(StateGeneration next)
    {
        state = next;
        (compaction, owner) = For(next);
        if (next.CompactRevision > next.ClusterCompactRevision)
        {
            Begin(next.CompactRevision);
        }

        // Call it now, because in an idle cluster no batch will come that does it.
        next.Records.Maintain(owner);
    }

    private bool MayTrim => captures.Count == 0;

    private (Compaction Compaction, GenerationOwner Owner) For(StateGeneration next)
    {
        Compaction compaction = new(next.Index, next.Records, next.ClusterCompactRevision);
        return (compaction, new GenerationOwner(writer, next, compaction));
    }
}
