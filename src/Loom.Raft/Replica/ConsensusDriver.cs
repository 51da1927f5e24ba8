using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// Steps the consensus core and carries out what it says. A message that promises something leaves only once the log
/// has flushed it (L8).
/// </summary>
internal sealed class ConsensusDriver(
    RaftCore core,
    IReplicaLog log,
    ReadBarrier reads,
    ApplyQueue applyQueue,
    ReplicaEffects effects
)
{
    private readonly HeldMessages held = new();

    /// <summary>The write whose flush is being timed; sequence 0: none.</summary>
    private (long Sequence, long At) timed;

    // The core's term, and a write of the log that is not before the one which has saved it.
    private (long Term, long Sequence) saved;

    /// <summary>When the core wants to be woken at the latest.</summary>
    public long Deadline { get; private set; }

    /// <summary>The least index of a snapshot that the leader says is needed here (S4); 0: none.</summary>
    public long SnapshotNeeded { get; private set; }

    /// <summary>Returns what the core said: its responses to proposals, snapshots and configurations.</summary>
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
            SendFlushed(output.AfterFlush);
        }

        foreach (ReadResponse response in output.Reads)
        {
            reads.OnResponse(now, response, applyQueue.Applied);
        }

        return output;
    }

    public void WakeIfDue(long now)
    {
        if (now >= Deadline)
        {
            Step(now, Wake.Instance);
        }
    }

    /// <summary>The log has flushed a batch.</summary>
    public void Flushed(long now)
    {
        if (timed.Sequence > 0 && log.DurableSequence >= timed.Sequence)
        {
            core.FlushTime += (now - timed.At - core.FlushTime) / 2;
            timed = default;
        }

        if (log.DurableSequence >= saved.Sequence)
        {
            core.NoteTermOnDisk(saved.Term);
        }

        held.Release(log.DurableSequence, core.Term, effects.Control);
        Step(now, LogFlushed.Instance);
    }

    /// <summary>This replica failed: what it promised and did not flush is never sent.</summary>
    public void DropHeld() => held.Clear();

    private void SendFlushed(List<Message> messages)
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
