using Loom.Raft.Model;
using Loom.Raft.Options;
using Microsoft.Extensions.Logging;

namespace Loom.Raft;

/// <summary>Settings of a <c>RaftNode</c>. Copied and validated once at open; nothing is required.</summary>
public sealed class RaftNodeOptions
{
    /// <summary>This member's name, unique in the cluster. Default "default".</summary>
    public string Name { get; set; } = RaftOptionTable.Name.Default;

    /// <summary>
    /// This member's datacenter. Default null: what <see cref="InitialCluster"/> says, else the name. A value that
    /// differs from the list is an error.
    /// </summary>
    public string? Datacenter { get; set; }

    /// <summary>Data directory, locked for the life of the node. Default "loom-data".</summary>
    public string DataDirectory { get; set; } = RaftOptionTable.DataDirectory.Default;

    /// <summary>
    /// All members at formation, this one included. Default empty: a cluster of this one member, which opens no peer
    /// port. Ignored by a used directory.
    /// </summary>
    public IReadOnlyList<InitialMember> InitialCluster { get; set; } = [];

    /// <summary>
    /// An empty directory takes no part in forming a cluster: it waits until it can join one that has formed and has a
    /// member of its name (etcd: <c>--initial-cluster-state existing</c>). Default false: it does whichever the others
    /// need.
    /// </summary>
    public bool JoinOnly { get; set; }

    /// <summary>A new cluster forms only when each listed standby was heard without data, too (N6).</summary>
    internal bool FormsWithStandbys { get; set; }

    /// <summary>
    /// Peer URLs of some members (<c>http://host:port</c>). A name may have several addresses. With a seed this replica is
    /// an observer: it is in no configuration, has no port, and copies the state at each start. Default empty: a member.
    /// </summary>
    public IReadOnlyList<string> Seeds { get; set; } = [];

    /// <summary>Token that keeps clusters apart. Default "loom-cluster".</summary>
    public string ClusterToken { get; set; } = RaftOptionTable.ClusterToken.Default;

    /// <summary>Where to listen for peers (<c>http://host:port</c>). Default empty: the advertised ones.</summary>
    public IReadOnlyList<string> ListenPeerUrls { get; set; } = [];

    /// <summary>
    /// TLS of https peer URLs, for the listening side and the dialling one. The certificate must be good for the host
    /// of this member's own URL, and for both ends of a connection. Default null: members speak cleartext.
    /// </summary>
    public TlsOptions? PeerTls { get; set; }

    /// <summary>Where clients reach this member; told to the other members. Default empty.</summary>
    public IReadOnlyList<string> AdvertiseClientUrls { get; set; } = [];

    /// <summary>
    /// Time between heartbeats. Near the round trip between the members is right. Default 100 ms; at least 1 ms.
    /// </summary>
    public TimeSpan HeartbeatInterval { get; set; } = RaftOptionTable.HeartbeatInterval.Default;

    /// <summary>
    /// Election timeout E: the longest silence of a leader before the members elect another. They act sooner on a steady
    /// link. At least 5 heartbeats. Default 1 s; 5 ms to 50 s.
    /// </summary>
    public TimeSpan ElectionTimeout { get; set; } = RaftOptionTable.ElectionTimeout.Default;

    /// <summary>What a commit must survive; set at formation. Default Majority.</summary>
    public PlacementGoal PlacementGoal { get; set; } = PlacementGoal.Majority;

    /// <summary>
    /// Largest payload of one proposal in bytes. Default 2 MiB (2097152); 1024 to 64 MiB (67108864).
    /// </summary>
    public int MaxProposalBytes { get; set; } = RaftOptionTable.MaxProposalBytes.Default;

    /// <summary>
    /// Applied entries after which a checkpoint of the state is taken at the latest; it is also taken after 32 MiB of
    /// applied bodies, every 10 s in which something was applied, and at a clean close.
    /// A restart replays at most what came after the last one. As etcd's <c>--snapshot-count</c>. Default 100000; at
    /// least 1.
    /// </summary>
    public long SnapshotCount { get; set; } = RaftOptionTable.SnapshotCount.Default;

    /// <summary>
    /// Applied entries that stay in the log behind checkpoints, for members that are a little behind. A member that
    /// lacks more gets a snapshot. As etcd's <c>--snapshot-catchup-entries</c>. Default 5000; at least 0.
    /// </summary>
    public long SnapshotCatchUpEntries { get; set; } = RaftOptionTable.SnapshotCatchUpEntries.Default;

    /// <summary>
    /// Bytes per second of state that this member sends to members that need a snapshot, all together, while it has
    /// nothing else to do; where entries queue for its disk it falls to a fifth.
    /// Default 256 MiB (268435456); at least 1 MiB (1048576).
    /// </summary>
    public long SnapshotBytesPerSecond { get; set; } = RaftOptionTable.SnapshotBytesPerSecond.Default;

    /// <summary>
    /// How long a proposal or linearizable read without a deadline of its own may take: 5 s and two election timeouts,
    /// as etcd. Default 7 s; more than 0.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = RaftOptionTable.RequestTimeout.Default;

    /// <summary>
    /// A voter that is unheard for so long gives its vote to a standby, so that one more member may be lost. It gets a
    /// vote again once it has been back for ten times as long. 0: votes never move by themselves. Default 30 s; 0, or at
    /// least 1 s.
    /// </summary>
    public TimeSpan AutopilotFailoverDelay { get; set; } = RaftOptionTable.AutopilotFailoverDelay.Default;

    /// <summary>
    /// A standby that is unheard for so long is removed from the cluster. Only time counts in which another member of its
    /// datacenter is heard. 0: never. Default 24 h; 0, or 1 s to 500 h.
    /// </summary>
    public TimeSpan AutopilotRemovalDelay { get; set; } = RaftOptionTable.AutopilotRemovalDelay.Default;

    /// <summary>
    /// Before it closes, a voter gives its vote to a standby of its datacenter that has caught up, and becomes a standby.
    /// That adds up to <see cref="RequestTimeout"/> to the close. If no standby takes the vote, the member logs a warning
    /// and closes as a voter. Set it on standbys too: they then get no vote while they close. Default false.
    /// </summary>
    public bool LeaveOnStop { get; set; }

    /// <summary>
    /// Datacenters in which the leader should stand, the best first; the same on every member. The leader hands over
    /// when a voter in a better one has been well for a minute. Default empty: leadership moves to the datacenter that
    /// two thirds of the writes come from.
    /// </summary>
    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>
    /// The values that this member's options give the settings of the cluster (E13), as "name=value". Default empty:
    /// the cluster gets no settings from this member.
    /// </summary>
    internal IReadOnlyList<string> FirstSettings { get; set; } = [];

    /// <summary>
    /// Turns the text of <see cref="Configuration.ReadLeaseScope"/> into the state machine's test of a write (G9). By
    /// default there is no such function, and each entry waits for the holders of read leases.
    /// </summary>
    internal Func<string, Model.ILeaseScope>? ParseLeaseScope { get; set; }

    /// <summary>
    /// The names of the <see cref="FirstSettings"/> that the operator has chosen. Only these replace the values of a
    /// backup (S8). Default empty.
    /// </summary>
    internal IReadOnlyList<string> ChosenSettings { get; set; } = [];

    /// <summary>
    /// Says why an empty directory must not form a cluster, or gives null (N6). It is asked when all voters have turned out
    /// to be empty, and again after each refusal. Default null: it may.
    /// </summary>
    internal Func<CancellationToken, Task<string?>>? FormationCheck { get; set; }

    /// <summary>
    /// On an observer: runs before its next state comes from another history, while the old one can still be captured.
    /// If the task fails, the observer keeps its state, and tries again later.
    /// </summary>
    internal Func<Model.HistoryEnd, Task>? BeforeNewHistory { get; set; }

    /// <summary>On an observer: the file that has its state of a lost history, while that exists. Its source hears of it.</summary>
    internal Func<string?> KeptCopy { get; set; } = static () => null;

    /// <summary>On an observer: up to which revision it has erased compacted values. Its pings tell its source (S11).</summary>
    internal Func<long> ErasedRevision { get; set; } = static () => 0;

    /// <summary>On a member: its state has lost records, so its observers are to offer copies (S9). It must not wait.</summary>
    internal Func<bool> LacksData { get; set; } = static () => false;

    /// <summary>
    /// For tests: frames received from a datacenter are held, in order per peer, for this time (the demo's WAN).
    /// Default empty.
    /// </summary>
    internal IReadOnlyDictionary<string, TimeSpan> TestPeerDelays { get; set; } =
        new SortedDictionary<string, TimeSpan>(StringComparer.Ordinal);

    /// <summary>Where logs go. Default null: nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// Every fault, as sentences that name the property and the fix; empty when all is well. Opening a node checks the
    /// same, but looks at <see cref="InitialCluster"/>
    /// only when it forms one.
    /// </summary>
    public IReadOnlyList<string> Errors() =>
        InitialCluster.Count == 0 || Seeds.Count > 0
            ? RaftNodeOptionsCheck.Errors(this)
            : [.. RaftNodeOptionsCheck.Errors(this), .. InitialConfiguration.Errors(InitialCluster, this)];

    /// <summary>A copy that later changes of this object do not reach.</summary>
    internal RaftNodeOptions Copy()
    {
        RaftNodeOptions copy = (RaftNodeOptions)MemberwiseClone();
        copy.InitialCluster = [.. InitialCluster];
        copy.Seeds = [.. Seeds];
        copy.ListenPeerUrls = [.. ListenPeerUrls];
        copy.PeerTls = PeerTls?.Copy();
        copy.AdvertiseClientUrls = [.. AdvertiseClientUrls];
        copy.TestPeerDelays = new SortedDictionary<string, TimeSpan>(
            TestPeerDelays.ToDictionary(),
            StringComparer.Ordinal
        );
        return copy;
    }
}
