using Loom.Raft.Consensus;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Raft.Observers;

/// <summary>
/// Queues what an observer has received but not applied yet, which are batches of entries and snapshots, and hands it
/// to the applier in order. After each unit of work it compares the observer's hash with the source's, to detect a
/// state that has diverged (rule O2).
/// </summary>
internal sealed class FedEntries(ReplicaOptions options, ReplicaEffects effects) : ILogTerms
{
    private readonly Queue<ReplicaEvent> waiting = [];
    private readonly Queue<Work> works = [];
    private readonly TermRuns terms = new(0, 0);
    private InstallWork? installing;
    private long handedOver;
    private long waitingBytes;

    /// <summary>The position and the hash of the state that has been applied.</summary>
    public OpenedState State { get; private set; }

    /// <summary>The configuration in force at <see cref="State"/>, or null before the first snapshot.</summary>
    public ConfigurationAt? Members { get; private set; }

    /// <summary>
    /// The size of the queued batches, in bytes. The observer stops reading from its source while it is high. Any
    /// thread may read it.
    /// </summary>
    public long WaitingBytes => Volatile.Read(ref waitingBytes);

    /// <summary>The snapshot that the applier is installing, or null.</summary>
    public IStateInstallation? Installing => installing?.Installation;

    long ILogTerms.BaseIndex => State.Index;

    long ILogTerms.TermAt(long index) => terms.TermAt(index);

    public void Add(FeedBatch batch)
    {
        waiting.Enqueue(batch);
        Volatile.Write(ref waitingBytes, waitingBytes + batch.Bytes);
    }

    public void Add(SnapshotCollected snapshot) => waiting.Enqueue(snapshot);

    /// <summary>
    /// Hands queued entries and snapshots to the applier, as many as it may have at once. A snapshot waits until all
    /// earlier work is done.
    /// </summary>
    /// <exception cref="RaftException">The cluster uses a feature level that this build does not support.</exception>
    public void HandOver(Proposer proposer)
    {
        while (installing is null && works.Count < options.MaxApplyWorks && waiting.TryPeek(out ReplicaEvent? next))
        {
            if (next is not SnapshotCollected snapshot)
            {
                HandOverEntries(proposer);
            }
            else if (works.Count == 0)
            {
                _ = Supported(snapshot.Manifest.Configuration);
                _ = waiting.Dequeue();
                effects.Install = installing = new(snapshot.Manifest, snapshot.Installation, proposer.Inquire());
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>
    /// Records a batch of entries that the observer has applied. Returns false if its state now differs from that of
    /// the member that feeds it.
    /// </summary>
    public bool Applied(AppliedBatch batch)
    {
        State = new OpenedState(batch.LastIndex, batch.LastTerm, batch.ClusterTime, batch.ApplyHash, 0, 0);
        terms.MoveBase(batch.LastIndex, batch.LastTerm);
        if (!batch.EndsWork)
        {
            return true;
        }

        Work work = works.Dequeue();
        Members = work.Members ?? Members;
        return work.Hash == batch.ApplyHash;
    }

    /// <summary>
    /// Records that the applier has switched to the snapshot that it was installing, and returns the work item that it
    /// was given for that.
    /// </summary>
    public InstallWork Installed(in OpenedState state)
    {
        InstallWork work = installing ?? throw new InvalidOperationException("no state was being installed");
        installing = null;
        State = state;
        handedOver = state.Index;
        Members = work.Manifest.Configuration;
        terms.RestartAt(state.Index, state.Term);
        return work;
    }

    /// <summary>Drops all queued entries and snapshots, because the observer applies nothing more.</summary>
    public void Discard()
    {
        foreach (SnapshotCollected snapshot in waiting.OfType<SnapshotCollected>())
        {
            effects.Discarded.Add(new DiscardedSnapshot(snapshot.Installation, "this observer has ended"));
        }

        waiting.Clear();
    }

    private static ConfigurationAt Supported(ConfigurationAt members) =>
        members.Configuration.FeatureLevel <= FeatureLevel.Newest
            ? members
            : throw new RaftException(
                RaftErrorCode.Failed,
                $"the cluster uses version {members.Configuration.FeatureLevel} of the protocol, and this observer speaks {FeatureLevel.Newest}. Install the version of Loom that the members run"
            );

    private void HandOverEntries(Proposer proposer)
    {
        List<Entry> entries = [];
        List<LocalEntry> local = [];
        Work work = default;
        long bytes = 0;
        while (
            entries.Count < options.MaxApplyEntries
            && bytes < options.MaxApplyBytes
            && waiting.TryPeek(out ReplicaEvent? next)
            && next is FeedBatch batch
        )
        {
            _ = waiting.Dequeue();
            bytes += batch.Bytes;
            foreach (Entry entry in batch.Entries.Where(entry => entry.Index > handedOver))
            {
                handedOver = entry.Index;
                terms.Append(entry.Index, entry.Term);
                if (proposer.OnCommitted(entry, out bool wantsResult))
                {
                    local.Add(new LocalEntry(entries.Count, wantsResult));
                }

                entries.Add(entry);
                work = new Work(batch.Hash, MembersIn(entry) ?? work.Members);
            }
        }

        Volatile.Write(ref waitingBytes, waitingBytes - bytes);
        if (entries.Count > 0)
        {
            works.Enqueue(work);
            effects.Apply.Add(new ApplyWork(entries, local));
        }
    }

    private static ConfigurationAt? MembersIn(in Entry entry) =>
        entry.Kind == EntryKind.Configuration
            ? Supported(new ConfigurationAt(entry.Index, ConfigurationCodec.Decode(entry.Body.Span)))
            : null;

    /// <summary>
    /// What an observer remembers of one batch of entries while the applier has it: the hash that its source had after
    /// the batch's last entry, and the last configuration among its entries, if any.
    /// </summary>
    private readonly record struct Work(UInt128 Hash, ConfigurationAt? Members);
}
