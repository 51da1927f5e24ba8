using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// Passes events to the consensus core and routes its output. It holds back each message that promises something until
/// the log has flushed what the message promises.
/// </summary>
/// <remarks>
/// <para>The core writes votes and entries only to the log's memory, and goes on at once. But a vote, or the response
/// "I have the log up to index 900", must stay true after a power cut. The leader commits an entry when a quorum has
/// sent that response. If the response left before the flush, a committed write could end up on too few disks, or a
/// member could vote twice in a term (rule L8).</para>
/// <para>So the core returns two lists. <see cref="Output.Now"/> leaves with this step, and
/// <see cref="Output.AfterFlush"/> waits here. The log numbers its writes to the disk, and each held message waits for
/// the newest one. For example, a follower appends entry 900, which goes into write 41, while only write 40 is flushed.
/// Its response is held until <see cref="Flushed"/> sees that write 41 is durable.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A held message leaves only when all that was written to the log before it is flushed. It waits for a write and
/// not for an index, because the entry at an index may be overwritten (rule L7).</item>
/// <item>A held message is dropped if the term changes before the flush, or the replica fails.</item>
/// </list>
/// </remarks>
internal sealed class ConsensusDriver(
    RaftCore core,
    IReplicaLog log,
    ReadBarrier reads,
    ApplyQueue applyQueue,
    ReplicaEffects effects
)
{
    private readonly HeldMessages held = new();

    /// <summary>
    /// The sequence number of the log write whose flush is being timed, and the time at which it was first seen. The
    /// sequence is 0 if none is being timed.
    /// </summary>
    private (long Sequence, long At) timed;

    /// <summary>
    /// The core's term, and the sequence number of a log write that contains that term or comes after the one that
    /// does. Once that write is flushed, the term is on disk.
    /// </summary>
    private (long Term, long Sequence) saved;

    /// <summary>The time at which the core must be woken at the latest, in ns.</summary>
    public long Deadline { get; private set; }

    /// <summary>
    /// The index that a snapshot must reach at least, if the leader has said that this member needs one (rule S4).
    /// Otherwise it is 0.
    /// </summary>
    public long SnapshotNeeded { get; private set; }

    /// <summary>
    /// Runs the core for one event, sends or holds its messages, and passes read indexes to the
    /// <see cref="ReadBarrier"/>.
    /// </summary>
    /// <returns>The core's output, in which the caller finds the response to a proposal, a snapshot or a configuration.
    /// The next call reuses the object.</returns>
    public Output Step(long now, RaftEvent @event)
    {
        Output output = core.Step(now, @event);
        Deadline = output.NextDeadline;
        SnapshotNeeded = output.SnapshotNeeded;
        effects.StatusChanged |= output.StateChanged;
        effects.Control.AddRange(output.Now);
        if (timed.Sequence == 0 && log.WriteSequence > log.DurableSequence)
        {
            timed = (log.WriteSequence, now);
        }

        if (core.Term != saved.Term)
        {
            saved = (core.Term, log.WriteSequence);
        }

        if (output.AfterFlush.Count > 0)
        {
            SendAfterFlush(output.AfterFlush);
        }

        foreach (ReadResponse response in output.Reads)
        {
            reads.OnResponse(now, response, applyQueue.Applied);
        }

        return output;
    }

    /// <summary>
    /// Lets the core handle its timers, such as those of heartbeats and elections, if <see cref="Deadline"/> has
    /// passed.
    /// </summary>
    public void WakeIfDue(long now)
    {
        if (now >= Deadline)
        {
            Step(now, Wake.Instance);
        }
    }

    /// <summary>
    /// Handles a finished flush of the log: it sends the messages that have waited for it, and tells the core, which
    /// may now be able to commit.
    /// </summary>
    public void Flushed(long now)
    {
        if (timed.Sequence > 0 && log.DurableSequence >= timed.Sequence)
        {
            // Keep a moving average. A vote needs a flush, so the timeouts of an election depend on it (rule E3).
            long duration = now - timed.At;
            core.FlushTime += (duration - core.FlushTime) / 2;
            timed = default;
        }

        if (log.DurableSequence >= saved.Sequence)
        {
            core.NoteTermOnDisk(saved.Term);
        }

        held.Release(log.DurableSequence, core.Term, effects.Control);
        Step(now, LogFlushed.Instance);
    }

    /// <summary>
    /// Drops the held messages, because this replica has failed and will never flush what they promise.
    /// </summary>
    public void DropHeld() => held.Clear();

    /// <summary>
    /// Sends messages at once if the whole log is flushed, and otherwise holds them until its newest write is.
    /// </summary>
    private void SendAfterFlush(List<Message> messages)
    {
        long sequence = log.WriteSequence;
        foreach (Message message in messages)
        {
            if (sequence <= log.DurableSequence)
            {
                effects.Control.Add(message);
            }
            else
            {
                held.Hold(sequence, message);
            }
        }
    }
}
