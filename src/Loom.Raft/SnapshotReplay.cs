using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;

namespace Loom.Raft;

/// <summary>
/// Applies committed entries on top of a snapshot, outside of any cluster. It uses the applier of a member, so a
/// retried write is skipped here as it was there. One thread at a time may use it.
/// </summary>
internal sealed class SnapshotReplay
{
    private readonly Applier applier;
    private readonly SnapshotManifest start;
    private ConfigurationAt configuration;

    /// <summary>Switches the machine to a snapshot that is completely installed.</summary>
    public SnapshotReplay(IReplicatedStateMachine machine, SnapshotManifest start, IStateInstallation installation)
    {
        this.start = start;
        configuration = start.Configuration;
        applier = new Applier(machine, new SessionTable());
        applier.Install(installation, start.ClusterId);
    }

    public long Index => applier.AppliedIndex;

    /// <inheritdoc cref="Applier.ApplyHash"/>
    public UInt128 Hash => applier.ApplyHash;

    /// <inheritdoc cref="Applier.ClusterTime"/>
    public long ClusterTime => applier.ClusterTime;

    public Lineage Lineage => applier.Lineage;

    public void Apply(IReadOnlyList<Entry> entries)
    {
        _ = applier.ApplyBatch(new ApplyWork(entries, []));
        foreach (Entry entry in entries.Where(entry => entry.Kind == EntryKind.Configuration))
        {
            configuration = new ConfigurationAt(entry.Index, ConfigurationCodec.Decode(entry.Body.Span));
        }
    }

    /// <summary>Returns a snapshot of the state that the replay has reached.</summary>
    public RaftSnapshot Capture()
    {
        IStateSnapshot state = applier.Capture()!;
        SnapshotManifest manifest = start with
        {
            SourceTerm = state.At.Term,
            At = state.At,
            Configuration = configuration,
            Header = state.Header,
        };
        return new RaftSnapshot(SnapshotManifestCodec.Encode(manifest), state);
    }
}
