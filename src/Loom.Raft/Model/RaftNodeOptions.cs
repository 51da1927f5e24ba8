using Loom.Raft.Model;
using Loom.Raft.Options;
using Microsoft.Extensions.Logging;

namespace Loom.Raft;

/// <summary>
/// The settings of a <c>RaftNode</c>. All of them are optional. They are copied and validated once, when the node
/// opens.
/// </summary>
public sealed class RaftNodeOptions
{
    /// <summary>This member's name, unique in the cluster. Default "default".</summary>
    public string Name { get; set; } = RaftOptionTable.Name.Default;

    /// <summary>
    /// This member's datacenter. Default null: the datacenter from <see cref="InitialCluster"/> is used, or else the
    /// member's name. A value that differs from that list is an error.
    /// </summary>
    public string? Datacenter { get; set; }

    /// <summary>The directory of this member's data. The node locks it while it is open. Default "loom-data".</summary>
    public string DataDirectory { get; set; } = RaftOptionTable.DataDirectory.Default;

    /// <summary>
    /// All members with which the cluster forms, including this one. The list is ignored once the data directory is in
    /// use. Default empty: this member forms a cluster alone, and opens no peer port.
    /// </summary>
    public IReadOnlyList<InitialMember> InitialCluster { get; set; } = [];

    /// <summary>
    /// If true, a member with an empty directory never forms a cluster. It waits until it can join a running cluster
    /// that has a member of its name, as with etcd's <c>--initial-cluster-state existing</c>. Default false: it forms
    /// or joins, depending on the state of the other members.
    /// </summary>
    public bool JoinOnly { get; set; }

    /// <summary>
    /// If true, a new cluster forms only when each listed standby, too, has responded and has no data (rule N6).
    /// </summary>
    internal bool FormsWithStandbys { get; set; }

    /// <summary>
    /// The peer URLs of some members (<c>http://host:port</c>). A host name may have several addresses. With a seed,
    /// this replica is an observer: it is in no configuration, opens no port, and copies the state at each start.
    /// Default empty: the replica is a member.
    /// </summary>
    public IReadOnlyList<string> Seeds { get; set; } = [];

    /// <summary>
    /// A text that all members of one cluster share. It keeps the members of different clusters apart. Default
    /// "loom-cluster".
    /// </summary>
    public string ClusterToken { get; set; } = RaftOptionTable.ClusterToken.Default;

    /// <summary>
    /// Where to listen for other members (<c>http://host:port</c>). Default empty: the member listens at its advertised
    /// peer URLs.
    /// </summary>
    public IReadOnlyList<string> ListenPeerUrls { get; set; } = [];

    /// <summary>
    /// The TLS settings for https peer URLs, both for accepting and for opening connections. The certificate must be
    /// valid for the host of this member's own URL, and for both server and client authentication. Default null:
    /// members talk in cleartext.
    /// </summary>
    public TlsOptions? PeerTls { get; set; }

    /// <summary>
    /// Declares that only trusted programs can reach this member's peer port, for example because of a firewall.
    /// Without it, the member refuses to listen beyond loopback unless <see cref="PeerTls"/> checks the certificates of
    /// its callers. Default false.
    /// </summary>
    public bool TrustedNetwork { get; set; }

    /// <summary>
    /// Where clients reach this member. The member announces these URLs to the other members. Default empty.
    /// </summary>
    public IReadOnlyList<string> AdvertiseClientUrls { get; set; } = [];

    /// <summary>
    /// The time between the leader's heartbeats. A good value is close to the round trip between the members. Default
    /// 100 ms; at least 1 ms.
    /// </summary>
    public TimeSpan HeartbeatInterval { get; set; } = RaftOptionTable.HeartbeatInterval.Default;

    /// <summary>
    /// The longest silence of a leader before the members elect another one. They act sooner on a steady link. It must
    /// be at least 5 heartbeat intervals. Default 1 s; 5 ms to 50 s.
    /// </summary>
    public TimeSpan ElectionTimeout { get; set; } = RaftOptionTable.ElectionTimeout.Default;

    /// <summary>
    /// Which voters must have an entry on disk before it is committed. It is used when the cluster forms. Default
    /// Majority.
    /// </summary>
    public PlacementGoal PlacementGoal { get; set; } = PlacementGoal.Majority;

    /// <summary>
    /// The largest payload of one proposal, in bytes. Default 2 MiB (2097152); 1024 to 64 MiB (67108864).
    /// </summary>
    public int MaxProposalBytes { get; set; } = RaftOptionTable.MaxProposalBytes.Default;

    /// <summary>
    /// The maximum number of applied entries between two checkpoints of the state, like etcd's <c>--snapshot-count</c>.
    /// A checkpoint is also taken after 32 MiB of applied entries, every 10 s in which something was applied, and at a
    /// clean close. A restart replays at most the entries after the last checkpoint. Default 100000; at least 1.
    /// </summary>
    public long SnapshotCount { get; set; } = RaftOptionTable.SnapshotCount.Default;

    /// <summary>
    /// The number of applied entries that stay in the log after a checkpoint, for members that lag a little, like
    /// etcd's <c>--snapshot-catchup-entries</c>. While a member is down, the log keeps more, for 15 minutes and up to
    /// 256 MiB, unless this value is below its default. Default 5000; at least 0.
    /// </summary>
    public long SnapshotCatchUpEntries { get; set; } = RaftOptionTable.SnapshotCatchUpEntries.Default;

    /// <summary>The free bytes below which the state machine counts the disk as low.</summary>
    internal long MinFreeDiskBytes { get; set; }

    /// <summary>
    /// The maximum rate at which this member sends snapshots, in bytes per second for all receivers together. While
    /// entries queue for this member's disk, the rate falls to a fifth. Default 256 MiB (268435456); at least 1 MiB
    /// (1048576).
    /// </summary>
    public long SnapshotBytesPerSecond { get; set; } = RaftOptionTable.SnapshotBytesPerSecond.Default;

    /// <summary>
    /// How long a proposal or a linearizable read may take if it has no deadline of its own. As in etcd, the default is
    /// 5 s plus two default election timeouts. Default 7 s; more than 0.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = RaftOptionTable.RequestTimeout.Default;

    /// <summary>
    /// How long a voter must be silent before the autopilot moves its vote to a standby, so that the cluster can
    /// survive a further failure. The member gets a vote again once it has been back for ten times as long. With 0,
    /// votes never move automatically. Default 30 s; 0, or at least 1 s.
    /// </summary>
    public TimeSpan AutopilotFailoverDelay { get; set; } = RaftOptionTable.AutopilotFailoverDelay.Default;

    /// <summary>
    /// How long a standby must be silent before the autopilot removes it from the cluster. The time counts only while
    /// another member of its datacenter is heard. With 0, no standby is removed. Default 24 h; 0, or 1 s to 500 h.
    /// </summary>
    public TimeSpan AutopilotRemovalDelay { get; set; } = RaftOptionTable.AutopilotRemovalDelay.Default;

    /// <summary>
    /// If true, a voter gives its vote to a caught-up standby of its datacenter before it closes, and becomes a
    /// standby. That makes the close take up to <see cref="RequestTimeout"/> longer. If no standby takes the vote, the
    /// member logs a warning and closes as a voter. Set it on standbys too, so that they get no vote while they close.
    /// Default false.
    /// </summary>
    public bool LeaveOnStop { get; set; }

    /// <summary>
    /// The datacenters in which the leader should run, the best first. Use the same list on every member. The leader
    /// transfers leadership when a voter in a better datacenter has been healthy for a minute. Default empty:
    /// leadership moves to the datacenter that two thirds of the writes come from.
    /// </summary>
    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>
    /// The initial values that this member proposes for the cluster-wide settings, each as "name=value" (rule E13). By
    /// default the list is empty, and the cluster gets no settings from this member.
    /// </summary>
    internal IReadOnlyList<string> FirstSettings { get; set; } = [];

    /// <summary>
    /// Turns the text of <see cref="Configuration.ReadLeaseScope"/> into the state machine's test of a write (rule G9).
    /// By default there is no such function, and each entry waits for the holders of read leases.
    /// </summary>
    internal Func<string, Model.ILeaseScope>? ParseLeaseScope { get; set; }

    /// <summary>
    /// The names of those <see cref="FirstSettings"/> that the operator has set explicitly. Only these replace the
    /// values of a restored backup (rule S8). By default there are none.
    /// </summary>
    internal IReadOnlyList<string> ChosenSettings { get; set; } = [];

    /// <summary>
    /// A check that returns why an empty directory must not form a cluster, or null if it may (rule N6). It is called
    /// when all voters have turned out to be empty, and again after each refusal. By default there is no check.
    /// </summary>
    internal Func<CancellationToken, Task<string?>>? FormationCheck { get; set; }

    /// <summary>
    /// A callback that an observer runs just before it ends for good, because a restored cluster has replaced its own
    /// (rule H2). It gets the reason, as a sentence without its period.
    /// </summary>
    internal Action<string>? OnReplaced { get; set; }

    /// <summary>
    /// The users that the peer port respects if it checks no certificates (rule N9). By default there are none.
    /// </summary>
    internal IPeerLogins? Logins { get; set; }

    /// <summary>
    /// A callback that an observer runs just before it fails, because authentication was enabled and it cannot log in.
    /// It gets the reason.
    /// </summary>
    internal Action<string>? OnLockedOut { get; set; }

    /// <summary>
    /// A callback that an observer runs before it receives a snapshot. It gets the history that the snapshot contains.
    /// </summary>
    internal Action<Lineage>? OnCopying { get; set; }

    /// <summary>Returns whether a closing observer keeps its state, and so needs a last checkpoint (rule H3).</summary>
    internal Func<bool> KeepsState { get; set; } = static () => false;

    /// <summary>The login that an observer shows to its sources. By default it has none.</summary>
    internal PeerLogin? Login { get; set; }

    /// <summary>
    /// On an observer, returns the index of the last applied entry whose loss would matter to the application (rule H3).
    /// By default each entry matters.
    /// </summary>
    internal Func<long> LastWriteIndex { get; set; } = static () => long.MaxValue;

    /// <summary>
    /// On an observer, returns the revision up to which it has erased compacted values. The observer reports that to
    /// its source in its pings (rule S11).
    /// </summary>
    internal Func<long> ErasedRevision { get; set; } = static () => 0;

    /// <summary>
    /// On a member, returns whether its state has lost records, so that its observers should offer their copies (rule
    /// S9). The function must not block.
    /// </summary>
    internal Func<bool> LacksData { get; set; } = static () => false;

    /// <summary>
    /// Returns a count that also grows within a batch of entries, so that a long batch does not look like a stuck
    /// replica (rule P10). Any thread calls it, and it must not block.
    /// </summary>
    internal Func<long> AppliedCommands { get; set; } = static () => 0;

    /// <summary>
    /// Simulated network delays by datacenter, for tests and for the WAN of the demo. Each frame from that datacenter
    /// is held back for this time, and the frames of a peer keep their order. By default there are none.
    /// </summary>
    internal IReadOnlyDictionary<string, TimeSpan> TestPeerDelays { get; set; } =
        new SortedDictionary<string, TimeSpan>(StringComparer.Ordinal);

    /// <summary>The factory for the node's loggers. Default null: nothing is logged.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// Returns one sentence for each invalid option, which names the property and the fix. The list is empty if all are
    /// valid. Opening a node makes the same checks, but checks <see cref="InitialCluster"/> only when it forms a
    /// cluster.
    /// </summary>
    public IReadOnlyList<string> Errors() =>
        InitialCluster.Count == 0 || Seeds.Count > 0
            ? RaftNodeOptionsCheck.Errors(this)
            : [.. RaftNodeOptionsCheck.Errors(this), .. InitialConfiguration.Errors(InitialCluster, this)];

    /// <summary>Returns a copy that later changes of this object do not affect.</summary>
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
