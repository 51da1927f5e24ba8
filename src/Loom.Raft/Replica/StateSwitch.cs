using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Replica;

/// <summary>
/// Installs a downloaded snapshot in this replica, in an order that survives a crash at any point (rule S3).
/// </summary>
/// <remarks>
/// <para>First the log records that it now starts at the snapshot, and flushes that record. Then the applier finishes
/// the batches that it has, and switches to the new state. Only one snapshot is installed at a time.</para>
/// <para>Once the log has that record, the applier gets no entries until the switch, because the log starts after its
/// state. The snapshot is then never discarded: a process that ends between the flush and the switch finds it at its
/// next start, and finishes the switch.</para>
/// </remarks>
internal sealed class StateSwitch(
    ReplicaOptions options,
    ConsensusDriver consensus,
    CallAdmission gate,
    IReplicaLog log,
    ApplyQueue applyQueue,
    ReplicaEffects effects
)
{
    /// <summary>The snapshot that the log has recorded and the applier has not switched to yet, or null.</summary>
    private SnapshotCollected? placed;

    /// <summary>
    /// The sequence number of the log write that contains the record of the snapshot that is being installed.
    /// </summary>
    private long sequence;

    /// <summary>
    /// The proposals that the applier was asked to look up in the session table of the snapshot being installed, or
    /// null while the applier does not have the snapshot.
    /// </summary>
    private SessionInquiry? asked;

    /// <summary>True if the log has recorded a snapshot, and the applier has not switched to it yet.</summary>
    public bool IsUnderWay => placed is not null;

    /// <summary>
    /// The index that a snapshot must reach at least, as the driver was last told, or null if this replica needs none.
    /// </summary>
    public long? Wanted { get; private set; }

    /// <summary>
    /// Updates which index a snapshot from another member must reach, if one is needed (<see cref="Wanted"/>), and
    /// tells the driver if it has changed.
    /// </summary>
    /// <param name="isUseless">True if the present state cannot take the next entry, so that only a snapshot
    /// helps.</param>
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

    /// <summary>Records a downloaded snapshot in the log, or discards it if it is not needed or does not fit.</summary>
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
    /// Hands a downloaded snapshot to the applier once the log's record of it is flushed. Before that, a crash would
    /// bring the old log back, without the state that belongs to it.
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

    /// <summary>
    /// Notes that the applier has switched to the downloaded snapshot, and returns the proposals that the applier was
    /// asked to look up in that snapshot's session table.
    /// </summary>
    public SessionInquiry Done()
    {
        SessionInquiry inquiry = asked
            ?? throw new InvalidOperationException("a state was installed that was not handed out");
        placed = null;
        asked = null;
        return inquiry;
    }

    /// <summary>Returns the index that a snapshot must reach, or null if none is needed.</summary>
    /// <remarks>
    /// One is needed if the leader says so, or if the state ends before the log starts, because a damaged state was
    /// given up. One is also needed if the state is wrong (rule S5), or the next entry needs data that the state has
    /// lost (rule S9).
    /// </remarks>
    private long? Needed(bool isUseless)
    {
        if (IsUnderWay)
        {
            return null;
        }

        long neededHere = 0;
        if (applyQueue.HandedOver < log.BaseIndex)
        {
            neededHere = log.BaseIndex;
        }
        else if (isUseless)
        {
            neededHere = applyQueue.HandedOver + 1;
        }

        long needed = Math.Max(consensus.SnapshotNeeded, neededHere);
        return needed == 0 ? null : needed;
    }

    /// <summary>
    /// Checks a downloaded snapshot, and returns the event with which the core records it in the log. Returns null if
    /// the snapshot was discarded, or the log already starts at it.
    /// </summary>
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

        if (RefusalOf(collected.Manifest) is { } refusal)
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

    /// <summary>Returns why a snapshot cannot be installed now, or null if it can.</summary>
    private string? RefusalOf(SnapshotManifest manifest)
    {
        if (gate.IsClosed)
        {
            return "this member is closing";
        }

        if (IsUnderWay)
        {
            return "another one is being installed";
        }

        if (manifest.ClusterId != options.ClusterId)
        {
            return $"it is of cluster {manifest.ClusterId:x}";
        }

        if (Wanted is not { } minIndex)
        {
            return "none is needed any more";
        }

        long index = manifest.At.Index;
        if (index < minIndex)
        {
            return $"it ends at entry {index}, and only one from entry {minIndex} on helps";
        }

        if (index <= applyQueue.HandedOver)
        {
            return $"it ends at entry {index}, and entry {applyQueue.HandedOver} is applied here";
        }

        return null;
    }

    /// <summary>
    /// Throws if the snapshot shows that the cluster has lost entries that were committed here (rule E16). A snapshot
    /// replaces the whole log, so no conflict of entries would show that. But the snapshot knows the term of each of
    /// its entries, and that must be the term which this log has.
    /// </summary>
    private void RequireSameHistory(Lineage snapshot)
    {
        long committed = Math.Clamp(applyQueue.HandedOver, log.BaseIndex, log.LastIndex);
        if (committed > 0 && snapshot.TermAt(committed) is { } term && term != log.TermAt(committed))
        {
            throw LostWrites.From(committed, committed);
        }
    }

    /// <summary>Notes that the log has a record of this downloaded snapshot, which may not be flushed yet.</summary>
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
