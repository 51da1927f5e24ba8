using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;

namespace Loom.Raft.Replica;

/// <summary>
/// A collected snapshot on its way into this replica (S3): first its place in the log, flushed; then, behind the works
/// that are out, the applier switches to it. One at a time.
/// From its place in the log on nothing is handed to the applier (the log begins after what it holds), and whatever
/// happens the installation is not thrown away:
/// a process that ends between the flush and the switch finds it at its next start and finishes it.
/// </summary>
internal sealed class StateSwitch(
    ReplicaOptions options,
    ConsensusDriver consensus,
    CallGate gate,
    IReplicaLog log,
    ApplyQueue applyQueue,
    ReplicaEffects effects
)
{
    private SnapshotCollected? placed;
    private long sequence;
    private SessionInquiry? asked;

    /// <summary>A snapshot has its place in the log, and the applier has not switched to it yet.</summary>
    public bool IsUnderWay => placed is not null;

    /// <summary>The least index of a snapshot that this replica needs, as it was told last; null: none.</summary>
    public long? Wanted { get; private set; }

    /// <summary>Tells the driver when another snapshot is needed, or none any more.</summary>
    public void NoticeWanted(bool isUseless)
    {
        long? needed = Needed(isUseless);
        if (needed != Wanted)
        {
            Wanted = needed;
            effects.SnapshotWanted = true;
            effects.StatusChanged = true;
        }
    }

    /// <summary>A snapshot is here: gives it its place in the log, or discards it.</summary>
    public void OnCollected(long now, SnapshotCollected collected)
    {
        if (Validate(collected) is not { } install)
        {
            return;
        }

        if (consensus.Step(now, install).SnapshotAccepted == true)
        {
            Placed(collected);
        }
        else
        {
            Discard(collected, "the log here reaches further");
        }
    }

    /// <summary>
    /// Hands it to the applier once the base record is flushed: before that a crash would bring the old log back,
    /// without the state that belongs to it.
    /// </summary>
    public void Advance(Proposer proposer)
    {
        if (placed is null || asked is not null || !IsFlushed())
        {
            return;
        }

        asked = proposer.Inquire();
        effects.Install = new InstallWork(placed.Manifest, placed.Installation, asked);
    }

    /// <summary>The applier switched. Returns what it was asked.</summary>
    public SessionInquiry Done()
    {
        SessionInquiry inquiry = asked
            ?? throw new InvalidOperationException("a state was installed that was not handed out");
        placed = null;
        asked = null;
        return inquiry;
    }

    /// <summary>
    /// The leader says so, or the state here ends before the log begins (it was damaged, and given up), or it is wrong
    /// (S5), or the next entry needs data that it has lost (S9).
    /// </summary>
    private long? Needed(bool isUseless)
    {
        if (IsUnderWay)
        {
            return null;
        }

        long neededHere =
            applyQueue.HandedOver < log.BaseIndex ? log.BaseIndex
            : isUseless ? applyQueue.HandedOver + 1
            : 0;
        long needed = Math.Max(consensus.SnapshotNeeded, neededHere);
        return needed == 0 ? null : needed;
    }

    /// <summary>What to step the core with; null: it was discarded, or its place is in the log already.</summary>
    private InstallSnapshot? Validate(SnapshotCollected collected)
    {
        StatePosition at = collected.Manifest.At;
        long clusterTime;
        Lineage lineage;
        try
        {
            clusterTime = AppliedSection.Decode(at.Section.Span, new SessionTable(), out lineage).ClusterTime;
        }
        catch (RaftException unusable)
        {
            Discard(collected, unusable.Message);
            return null;
        }

        string? refusal =
            gate.IsClosed ? "this member is closing"
            : IsUnderWay ? "another one is being installed"
            : collected.Manifest.ClusterId != options.ClusterId ? $"it is of cluster {collected.Manifest.ClusterId:x}"
            : Wanted is not { } least ? "none is needed any more"
            : at.Index < least ? $"it ends at entry {at.Index}, and only one from entry {least} on helps"
            : at.Index <= applyQueue.HandedOver
                ? $"it ends at entry {at.Index}, and entry {applyQueue.HandedOver} is applied here"
            : null;
        if (refusal is not null)
        {
            Discard(collected, refusal);
            return null;
        }

        RequireSameHistory(lineage);
        if (at.Index == log.BaseIndex && at.Term == log.TermAt(at.Index))
        {
            Placed(collected);
            return null;
        }

        return new InstallSnapshot(
            at.Index,
            at.Term,
            collected.Manifest.Configuration,
            clusterTime,
            collected.Manifest.SourceTerm
        );
    }

    /// <summary>
    /// E16. A snapshot replaces the whole log, so no conflict of entries would show that the cluster has lost what was
    /// committed here. The snapshot knows the term of each of its entries, and that must be the term which this log has.
    /// </summary>
    private void RequireSameHistory(Lineage snapshot)
    {
        long committed = Math.Clamp(applyQueue.HandedOver, log.BaseIndex, log.LastIndex);
        if (committed > 0 && snapshot.TermAt(committed) is { } term && term != log.TermAt(committed))
        {
            throw LostWrites.From(committed, committed);
        }
    }

    /// <summary>Its place is in the log, not flushed yet.</summary>
    private void Placed(SnapshotCollected collected)
    {
        placed = collected;
        sequence = log.WriteSequence;
    }

    private void Discard(SnapshotCollected collected, string reason) =>
        effects.Discarded.Add(new DiscardedSnapshot(collected.Installation, reason));

    private bool IsFlushed()
    {
        return sequence <= log.DurableSequence;
    }
}
