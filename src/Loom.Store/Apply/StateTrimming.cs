using Loom.Store.Mvcc;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// Frees what compactions made superfluous, step by step: versions in the index, then the space of their records. It
/// waits while a capture is being read, because the capture may need them. Each call takes the applier's lock for one
/// bounded step.
/// </summary>
internal sealed class StateTrimming
{
    /// <summary>
    /// After ten minutes a capture ends at the next entry, and its reader is told. The member's own clock counts them.
    /// Cluster time would not do: it leaps with the first entry after a rest, and while a member catches up.
    /// </summary>
    public const long CaptureLimitNanoseconds = 600_000_000_000;

    private readonly FairLock writer;

    // Those that are being read, the oldest first. Guarded by the applier's lock.
    private readonly List<(StateSnapshot Snapshot, long Since)> captures = [];
    private StateGeneration state;
    private Compaction compaction;
    private GenerationOwner owner;

    /// <param name="writer">The applier's lock.</param>
    /// <param name="state">The first state.</param>
    public StateTrimming(FairLock writer, StateGeneration state)
    {
        this.writer = writer;
        this.state = state;
        (compaction, owner) = For(state);
    }

    /// <summary>
    /// Called when a compaction begins, on the applier's thread, or may go on, on any thread; must only signal.
    /// </summary>
    public Action? MayGoOn { get; set; }

    /// <summary>The host's monotonic clock in ns, by which captures grow old. By default they never do.</summary>
    public Func<long> Now { get; set; } = static () => 0;

    /// <summary>The last compaction whose versions are gone. Any thread.</summary>
    public long Done => compaction.Done;

    /// <summary>
    /// Trims up to <paramref name="budget"/> keys of the newest compaction. False: nothing is left to do, or a capture
    /// holds it up; <see cref="MayGoOn"/> says when to come back.
    /// </summary>
    public bool Step(int budget)
    {
        using (writer.Enter())
        {
            bool isMore = MayTrim && compaction.Step(budget);
            state.Records.Maintain(owner);
            return isMore;
        }
    }

    /// <summary>The applier: a compaction was published.</summary>
    public void Begin(long revision)
    {
        compaction.Begin(revision);
        MayGoOn?.Invoke();
    }

    /// <summary>The applier: a batch was applied. A capture that has become too old ends.</summary>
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

    /// <summary>The applier: trims nothing until the capture has ended.</summary>
    public void WaitFor(StateSnapshot capture) => captures.Add((capture, Now()));

    /// <summary>The reader of a capture has closed it. Any thread.</summary>
    public void GoOnWithout(StateSnapshot capture)
    {
        bool last;
        using (writer.Enter())
        {
            last = captures.RemoveAll(open => open.Snapshot == capture) > 0 && captures.Count == 0;
        }

        if (last)
        {
            MayGoOn?.Invoke();
        }
    }

    /// <summary>What was captured is closed or replaced: its readers are told why. Any thread.</summary>
    public void EndCaptures(string why)
    {
        using (writer.Enter())
        {
            captures.ForEach(open => open.Snapshot.End(why));
            captures.Clear();
        }
    }

    /// <summary>The applier: another state is in force. It is as S2 says: there is nothing to trim.</summary>
    public void Replace(StateGeneration next)
    {
        state = next;
        (compaction, owner) = For(next);

        // Now, because where nothing is written, nothing is applied.
        next.Records.Maintain(owner);
    }

    private bool MayTrim => captures.Count == 0;

    private (Compaction Compaction, GenerationOwner Owner) For(StateGeneration next)
    {
        Compaction compaction = new(next.Index, next.Records, next.CompactRevision);
        return (compaction, new GenerationOwner(writer, next, compaction));
    }
}
