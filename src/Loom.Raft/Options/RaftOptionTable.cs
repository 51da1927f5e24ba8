namespace Loom.Raft.Options;

/// <summary>
/// The defaults, bounds and help texts of a member's options. <c>RaftNodeOptions</c> has a property for each of them,
/// and <c>LoomOptions</c> for most.
/// </summary>
internal static class RaftOptionTable
{
    /// <summary>
    /// The minimum election timeout, in heartbeat intervals. One lost or late heartbeat must not end a term.
    /// </summary>
    public const int HeartbeatsInElectionTimeout = 5;

    public static TextOption Name { get; } = new(nameof(Name), "default", "name of this member, unique in the cluster");

    public static OptionEntry Datacenter { get; } =
        new(
            nameof(Datacenter),
            "null",
            "datacenter of this member; by default the one in the list of members, else the name"
        );

    public static TextOption DataDirectory { get; } =
        new(nameof(DataDirectory), "loom-data", "directory of this member's data");

    public static OptionEntry InitialCluster { get; } =
        new(nameof(InitialCluster), "empty", "all members when the cluster forms, by default only this one");

    public static OptionEntry JoinOnly { get; } =
        new(nameof(JoinOnly), "false", "an empty directory joins a cluster that has formed, and never forms one");

    public static OptionEntry Seeds { get; } =
        new(nameof(Seeds), "empty", "peer URLs of some members; with one, this replica is an observer and no member");

    public static TextOption ClusterToken { get; } = new(nameof(ClusterToken), "loom-cluster", "keeps clusters apart");

    public static OptionEntry ListenPeerUrls { get; } =
        new(
            nameof(ListenPeerUrls),
            "empty",
            "where to listen for members; by default this member's URLs in the list of members"
        );

    public static OptionEntry PeerTls { get; } =
        new(nameof(PeerTls), "null", "certificates for https URLs of members; by default members speak cleartext");

    public static OptionEntry AdvertiseClientUrls { get; } =
        new(nameof(AdvertiseClientUrls), "empty", "where clients reach this member");

    public static RangeOption<TimeSpan> HeartbeatInterval { get; } =
        new(
            nameof(HeartbeatInterval),
            TimeSpan.FromMilliseconds(100),
            OptionText.Duration,
            "time between the leader's heartbeats; members replace a leader that misses about two, so raise it to tolerate longer pauses"
        )
        {
            Least = TimeSpan.FromMilliseconds(1),
        };

    public static RangeOption<TimeSpan> ElectionTimeout { get; } =
        new(
            nameof(ElectionTimeout),
            TimeSpan.FromSeconds(1),
            OptionText.Duration,
            $"longest silence of the leader before members elect another one; they act sooner on a steady link; at least {HeartbeatsInElectionTimeout} heartbeats, best ten round trips between members"
        )
        {
            Least = HeartbeatsInElectionTimeout * HeartbeatInterval.Least,
            Most = TimeSpan.FromSeconds(50),
        };

    public static OptionEntry PlacementGoal { get; } =
        new(
            nameof(PlacementGoal),
            "Majority",
            "whether a commit needs voters of two datacenters, or any majority of the voters"
        );

    public static RangeOption<TimeSpan> RequestTimeout { get; } =
        new(
            nameof(RequestTimeout),
            TimeSpan.FromSeconds(7),
            OptionText.Duration,
            "how long a write, a linearizable read or a wait for a revision may take"
        )
        {
            IsPositive = true,
        };

    public static RangeOption<TimeSpan> AutopilotFailoverDelay { get; } =
        new(
            nameof(AutopilotFailoverDelay),
            TimeSpan.FromSeconds(30),
            OptionText.Duration,
            "silence of a voter after which a standby gets its vote; 0: votes never move by themselves"
        )
        {
            Least = TimeSpan.FromSeconds(1),
            MayBeZero = true,
        };

    public static RangeOption<TimeSpan> AutopilotRemovalDelay { get; } =
        new(
            nameof(AutopilotRemovalDelay),
            TimeSpan.FromHours(24),
            OptionText.Duration,
            "silence of a standby after which it is removed from the cluster; 0: never"
        )
        {
            Least = TimeSpan.FromSeconds(1),
            Most = TimeSpan.FromHours(500),
            MayBeZero = true,
        };

    public static OptionEntry TrustedNetwork { get; } =
        new(
            nameof(TrustedNetwork),
            "false",
            "only trusted programs reach this member, so its ports may go without TLS and authorization"
        );

    public static OptionEntry LeaveOnStop { get; } =
        new(nameof(LeaveOnStop), "false", "before it stops, a voter gives its vote to a standby of its datacenter");

    public static OptionEntry PreferredDatacenters { get; } =
        new(
            nameof(PreferredDatacenters),
            "empty",
            "datacenters for the leader, the best first; by default it follows the writes"
        );

    public static RangeOption<int> MaxProposalBytes { get; } =
        new(nameof(MaxProposalBytes), 2 << 20, OptionText.Bytes, "largest payload of a proposal, in bytes")
        {
            Least = 1024,
            Most = 64 << 20,
        };

    public static RangeOption<long> SnapshotCount { get; } =
        new(
            nameof(SnapshotCount),
            100_000,
            OptionText.Count,
            "applied writes after which a member takes a checkpoint at the latest; a restart replays what came after it"
        )
        {
            Least = 1,
        };

    public static RangeOption<long> SnapshotCatchUpEntries { get; } =
        new(
            nameof(SnapshotCatchUpEntries),
            5_000,
            OptionText.Count,
            "applied entries that stay in the log for members that are a little behind; others get a snapshot"
        )
        {
            Least = 0,
        };

    public static RangeOption<long> SnapshotBytesPerSecond { get; } =
        new(
            nameof(SnapshotBytesPerSecond),
            256L << 20,
            OptionText.Bytes,
            "most bytes of snapshots that this member sends in a second, to all members together"
        )
        {
            Least = 1 << 20,
        };
}
