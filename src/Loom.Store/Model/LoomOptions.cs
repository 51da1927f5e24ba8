using System.ComponentModel;
using System.Text.Json;
using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Options;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// The settings of a store that runs in this process. None is required: by default the store is a cluster of one
/// member, with its data in <c>./loom-data</c>. The options are copied and validated when the store opens, so later
/// changes to this object have no effect.
/// </summary>
/// <remarks>Some options only give the first value of a setting that the whole cluster shares. The cluster stores that
/// value, and a later start with another value only logs a warning. To change it, call
/// <see cref="ILoomCluster.ChangeSettingAsync"/>.</remarks>
public sealed class LoomOptions
{
    private TimeSpan? autoCompactionPeriod;

    /// <summary>Creates options with their default values.</summary>
    public LoomOptions()
    {
        foreach (OptionRow row in StoreOptionTable.All)
        {
            row.SetDefault(this);
        }

        // The default period depends on AutoCompactionRevisions, so the field stays null until a caller sets it.
        autoCompactionPeriod = null;
    }

    /// <summary>This member's name, unique in the cluster. Default "default".</summary>
    public string Name { get; set; } = "";

    /// <summary>
    /// The datacenter or zone in which this member runs. Default null: it is taken from <see cref="InitialCluster"/>,
    /// or else it is the name of the member. A value that differs from that list is an error.
    /// </summary>
    public string? Datacenter { get; set; }

    /// <summary>
    /// The directory in which this member keeps all its files. It is locked while the store is open. Default
    /// "loom-data".
    /// </summary>
    public string DataDirectory { get; set; } = "";

    /// <summary>
    /// The members from which a new cluster forms, including this one. Give every member the same list. Once the
    /// cluster has formed, the list is only validated, and <see cref="ILoomCluster"/> changes the members. Default
    /// empty: a cluster of this one member, which opens no peer port.
    /// </summary>
    /// <example>
    /// <code>
    /// LoomOptions options = new()
    /// {
    ///     Name = "east1", // the only line that differs between the three servers
    ///     InitialCluster =
    ///     [
    ///         new InitialMember("east1", "east", MemberRole.Voter, ["http://10.0.1.1:2380"]),
    ///         new InitialMember("west1", "west", MemberRole.Voter, ["http://10.0.2.1:2380"]),
    ///         new InitialMember("south1", "south", MemberRole.Voter, ["http://10.0.3.1:2380"]),
    ///     ],
    /// };
    /// </code>
    /// </example>
    public IReadOnlyList<InitialMember> InitialCluster { get; set; } = [];

    /// <summary>
    /// Whether a member with an empty directory only joins an existing cluster, and never forms a new one (etcd's
    /// <c>--initial-cluster-state existing</c>). Set it for a member that was added with
    /// <see cref="ILoomCluster.AddMemberAsync"/>. Default false: the member forms or joins, whichever the others need.
    /// </summary>
    public bool JoinOnly { get; set; }

    /// <summary>
    /// Says that a cluster of one is intended. Outside the environment Development, a host with <c>AddLoom</c> does not
    /// start unless this, <see cref="InitialCluster"/> or <see cref="Seeds"/> is set, because a server that has lost its
    /// setting would serve an empty store. <c>LoomStore.OpenAsync</c> does not need it. Default false.
    /// </summary>
    public bool SingleMember { get; set; }

    /// <inheritdoc cref="RaftNodeOptions.FormsWithStandbys"/>
    internal bool FormsWithStandbys { get; set; }

    /// <summary>
    /// Makes this replica an observer of the cluster whose members have these peer URLs (<c>http://host:port</c>). An
    /// observer has a full copy of the data, but is no member: it does not vote, opens no port, and copies the data at
    /// each start. A host name may resolve to several members. Default empty: the replica is a member.
    /// </summary>
    public IReadOnlyList<string> Seeds { get; set; } = [];

    /// <summary>
    /// For .NET's configuration binder only, which would skip an <see cref="InitialCluster"/> that is written as text. It
    /// always returns null.
    /// </summary>
    [ConfigurationKeyName(nameof(InitialCluster))]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IConfigurationSection? InitialClusterSection
    {
        get => null;
        set
        {
            if (TextOf(value) is { Length: > 0 } text)
            {
                InitialCluster = InitialClusterText.Parse(value!.Path, text);
            }
        }
    }

    /// <summary>
    /// For .NET's configuration binder only, which would skip <see cref="Seeds"/> that are written as one text. It always
    /// returns null.
    /// </summary>
    [ConfigurationKeyName(nameof(Seeds))]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IConfigurationSection? SeedsSection
    {
        get => null;
        set
        {
            if (TextOf(value) is { Length: > 0 } text)
            {
                Seeds = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            }
        }
    }

    /// <summary>
    /// The user as whom an observer logs in. While authentication is enabled, an observer needs a user with the role
    /// root, or a certificate that the members check (<see cref="PeerTls"/>). Default "": no login.
    /// </summary>
    public string User
    {
        get;
        set => field = value ?? "";
    } = "";

    /// <summary>The password of <see cref="User"/>. It is encrypted only if the seeds use https. Default "".</summary>
    public string Password
    {
        get;
        set => field = value ?? "";
    } = "";

    /// <summary>
    /// A text that all members of one cluster share. Members with different tokens refuse each other, so that two
    /// clusters cannot mix by accident. Default "loom-cluster".
    /// </summary>
    public string ClusterToken { get; set; } = "";

    /// <summary>
    /// Where to listen for peers (<c>http://host:port</c>). Default empty: this member's own addresses in
    /// <see cref="InitialCluster"/>.
    /// </summary>
    public IReadOnlyList<string> ListenPeerUrls { get; set; } = [];

    /// <summary>
    /// TLS between members, for https URLs in <see cref="InitialCluster"/> and <see cref="ListenPeerUrls"/>. The
    /// certificate must be good for the host of this member's own URL, and for both ends of a connection (server and
    /// client authentication). Default null: members speak cleartext.
    /// </summary>
    public TlsOptions? PeerTls { get; set; }

    /// <summary>
    /// Declares that only trusted programs can reach this member's ports and read their traffic, for example because of
    /// a firewall. Without it, a port beyond loopback must be protected: the peer port by the certificates of
    /// <see cref="PeerTls"/>, and the client endpoint by TLS and a check of its callers. Default false.
    /// </summary>
    /// <remarks>Until authentication is enabled, any program that reaches an unprotected peer port can read and change
    /// all keys.</remarks>
    public bool TrustedNetwork { get; set; }

    /// <summary>
    /// The URLs at which clients reach this member. They are published in the list of members, from which clients and
    /// tools learn them. Default empty.
    /// </summary>
    public IReadOnlyList<string> AdvertiseClientUrls { get; set; } = [];

    /// <summary>
    /// The time between two heartbeats of the leader. A good value is close to the round-trip time between the members.
    /// Default 100 ms; at least 1 ms.
    /// </summary>
    public TimeSpan HeartbeatInterval { get; set; }

    /// <summary>
    /// The longest time that members wait for a silent leader before they elect another. They measure their links, and
    /// act sooner on a steady one. It must be at least 5 heartbeats. Default 1 s; 5 ms to 50 s.
    /// </summary>
    public TimeSpan ElectionTimeout { get; set; }

    /// <summary>
    /// Which voters must have a write on disk before it is acknowledged. It is the first value of the setting
    /// "placement-goal". Default Majority.
    /// </summary>
    public PlacementGoal PlacementGoal { get; set; } = PlacementGoal.Majority;

    /// <summary>
    /// How long a write, a linearizable read or a wait for a revision may take before it fails. The default allows for
    /// 5 s and two election timeouts. Default 7 s; more than 0.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; }

    /// <summary>
    /// How long a voter may be unreachable before a standby gets its vote, so that the cluster survives another
    /// failure. The member gets a vote again once it has been back for ten times as long. With 0, votes never move by
    /// themselves. Default 30 s; 0, or at least 1 s. It is the first value of the setting "autopilot-failover-delay".
    /// </summary>
    public TimeSpan AutopilotFailoverDelay { get; set; }

    /// <summary>
    /// How long a standby may be unreachable before it is removed from the cluster. The time counts only while another
    /// member of its datacenter is reachable. With 0, no standby is removed. Default 24 h; 0, or 1 s to 500 h. It is
    /// the first value of the setting "autopilot-removal-delay".
    /// </summary>
    public TimeSpan AutopilotRemovalDelay { get; set; }

    /// <summary>
    /// Whether a voter hands its vote to a caught-up standby of its datacenter before it closes, and becomes a standby
    /// itself. That adds up to <see cref="RequestTimeout"/> to the close. If no standby takes the vote, the member logs
    /// a warning and closes as a voter. Set it on standbys too, so that they get no vote while they close. Default
    /// false.
    /// </summary>
    public bool LeaveOnStop { get; set; }

    /// <summary>
    /// The datacenters in which the leader should run, the best first. Give every member the same list. The leader
    /// hands over when a voter in a better datacenter has been healthy for a minute. Default empty: leadership moves to
    /// the datacenter that two thirds of the writes come from. It is the first value of the setting
    /// "preferred-datacenters".
    /// </summary>
    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>
    /// Whether a member that reads takes a read lease, with which it serves linearizable reads without the network. In
    /// return, each write waits until the lease holders have received it. A dead holder delays writes once, until its
    /// lease ends. That takes about 0.4 s, and at most one <see cref="ElectionTimeout"/>. It is the first value of the
    /// setting "read-leases", if all members set it. Default false. If only some keys need leases, set
    /// <see cref="ReadLeasePrefixes"/> instead, so that writes of other keys need not wait.
    /// </summary>
    public bool ReadLeases { get; set; }

    /// <summary>
    /// Turns read leases on for the keys with these prefixes only, such as <c>["config/"]</c>. Linearizable reads of
    /// those keys then need no network, and only writes of those keys wait for the holders. All other reads ask the
    /// leader. Each prefix ends with a slash. For a map, write its name and a slash: "users/" has the records and the
    /// indexes of the map "users". At most 32 prefixes are allowed. Default empty. Without prefixes,
    /// <see cref="ReadLeases"/> decides for all keys.
    /// </summary>
    /// <remarks>
    /// A new cluster takes the list if all its members have the same one. In a cluster that exists, change the setting
    /// "read-leases" instead, for example to "on,config/".
    /// </remarks>
    public IReadOnlyList<string> ReadLeasePrefixes { get; set; } = [];

    /// <summary>The largest value of <see cref="MaxRequestBytes"/>: 12 MiB.</summary>
    public const int MaxRequestBytesLimit = StoreOptionTable.LargestRequestBytes;

    /// <summary>
    /// The largest write that this member accepts, in bytes as encoded for the log. Default 1.5 MiB (1572864); 1024 to
    /// 12 MiB (12582912).
    /// </summary>
    public int MaxRequestBytes { get; set; }

    /// <summary>
    /// The maximum number of conditions or operations in one list of a transaction that comes through etcd's API
    /// (<c>--max-txn-ops</c>). Nested transactions share what is left. Default 128; 1 to 10000. It does not limit this
    /// library or Loom.Client, whose transactions may have 50,000 in all.
    /// </summary>
    public int MaxTransactionOperations { get; set; }

    /// <summary>
    /// The memory, in bytes, in which the most recently written values are kept. Older values are read from disk. The
    /// number is limited to a tenth of the memory of the process, and rounded down to a power of two.
    /// Default 64 MiB (67108864); at least 16 MiB (16777216).
    /// </summary>
    public long RecordMemoryBytes { get; set; }

    /// <summary>The keys and the open calls may take two thirds of the heap, so in a small one this cache must give way.</summary>
    internal long EffectiveRecordMemoryBytes =>
        Math.Min(RecordMemoryBytes, Math.Max(16 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 10));

    /// <summary>
    /// The maximum number of writes between two checkpoints of the data (etcd's <c>--snapshot-count</c>). A restart
    /// replays the writes after the last checkpoint. A checkpoint is also taken after 32 MiB of writes, after 10 s with
    /// writes, and at a clean close. Default 100000; at least 1.
    /// </summary>
    public long SnapshotCount { get; set; }

    /// <summary>
    /// How many applied entries the log keeps although a checkpoint covers them (etcd's
    /// <c>--snapshot-catchup-entries</c>). A member that is a little behind catches up from these entries, and one that
    /// lacks more gets a snapshot. While a member is down, the log keeps more, for 15 minutes and up to 256 MiB, unless
    /// this value is below its default. Default 5000; at least 0.
    /// </summary>
    public long SnapshotCatchUpEntries { get; set; }

    /// <summary>
    /// The highest total rate at which this member sends snapshots to members that must catch up. While writes queue
    /// for its disk, the rate falls to a fifth. Default 256 MiB (268435456); at least 1 MiB (1048576).
    /// </summary>
    public long SnapshotBytesPerSecond { get; set; }

    /// <summary>
    /// The maximum size of the data on one replica, in bytes (etcd's <c>--quota-backend-bytes</c>). It counts keys,
    /// values and the history that is not compacted. At the limit, puts fail with <see cref="LoomErrorCode.NoSpace"/>
    /// until a tenth of the quota, but at most 64 MiB, is free again. Deletes, compactions and all other calls still
    /// work. Default 0: the quota is 2 GiB. A negative value means no limit. It is the first value of the setting
    /// "quota".
    /// </summary>
    public long QuotaBytes { get; set; }

    /// <summary>
    /// The free space in the file system of <see cref="DataDirectory"/> below which this member counts as short of
    /// disk. It then hands leadership to another voter if it can. Puts are refused once the voters with enough space
    /// are no quorum. With 0, free space is not checked. Default 64 MiB (67108864); at least 0.
    /// </summary>
    public long MinFreeDiskBytes { get; set; }

    /// <summary>
    /// How many bytes of the audit feed this member keeps in its data directory. Older records are deleted. The record
    /// of a put takes 71 bytes plus its key and its user's name, and does not count against <see cref="QuotaBytes"/>.
    /// With 0, this member records nothing. Default 0; 0, or at least 1 MiB (1048576).
    /// </summary>
    public long AuditRetentionBytes { get; set; }

    /// <summary>
    /// How long the history of keys is kept before Loom compacts it (etcd's <c>--auto-compaction-mode periodic</c>).
    /// With 0, history is never compacted because of its age. In any case, the oldest history is dropped before the
    /// quota or the memory runs out. If you set <see cref="AutoCompactionRevisions"/> and not this property, it returns
    /// 0. Default 24 h; 0, or at least 1 s. It is the first value of the setting "history".
    /// </summary>
    public TimeSpan AutoCompactionPeriod
    {
        get =>
            autoCompactionPeriod
            ?? (AutoCompactionRevisions > 0 ? TimeSpan.Zero : StoreOptionTable.AutoCompactionPeriod.Default);
        set => autoCompactionPeriod = value;
    }

    /// <summary>
    /// How many of the newest revisions are kept when Loom compacts the history every five minutes (etcd's
    /// <c>--auto-compaction-mode revision</c>). With 0, history is not compacted by count. You cannot combine it with
    /// <see cref="AutoCompactionPeriod"/>. Default 0; at least 0. It is the first value of the setting "history".
    /// </summary>
    public long AutoCompactionRevisions { get; set; }

    /// <summary>
    /// How long a host (<c>AddLoom</c>) waits for another process to release the data directory, as in an overlapped
    /// restart. The host starts meanwhile and is not ready, and calls of the store wait as they do during a
    /// load. After this time the host stops with <see cref="LoomErrorCode.CannotOpen"/>.
    /// With 0, the host's start fails at once, as <c>LoomStore.OpenAsync</c> always does. Default 2 min; 0, or at least
    /// 100 ms.
    /// </summary>
    public TimeSpan DirectoryLockTimeout { get; set; }

    /// <summary>
    /// How long a watch that asked for progress notifications goes without an event before it gets one (etcd's
    /// <c>--experimental-watch-progress-notify-interval</c>). The wait may be up to a tenth longer. Default 10 min; 100
    /// ms to 365 days.
    /// </summary>
    public TimeSpan WatchProgressInterval { get; set; }

    /// <summary>
    /// How long the token of a login stays valid after its last use on any member (etcd's <c>--auth-token-ttl</c>).
    /// Default 5 min; 1 s to 365 days.
    /// </summary>
    public TimeSpan AuthTokenTimeToLive { get; set; }

    /// <summary>
    /// The bcrypt cost with which passwords are hashed (etcd's <c>--bcrypt-cost</c>). A cost of 10 takes about 50 ms,
    /// and each increment doubles the time. Default 10; 4 to 31.
    /// </summary>
    public int PasswordCost { get; set; }

    /// <summary>
    /// The folder for continuous backups, outside <see cref="DataDirectory"/>. It is made if it is missing. New writes
    /// reach the archive there about once a second, and no write waits for that. Give it to all members: of those that
    /// share the folder, one writes at a time. Default "": no backups.
    /// </summary>
    public string BackupDirectory { get; set; } = "";

    /// <summary>
    /// Where the continuous backups go in place of <see cref="BackupDirectory"/>, such as a <c>LoomS3Storage</c> of the
    /// package Loom.S3, or a class that you derive from <see cref="LoomBackupStorage"/>. Members may share it. Default
    /// null.
    /// </summary>
    public LoomBackupStorage? BackupStorage { get; set; }

    /// <summary>
    /// The key file that encrypts the archive, and that decrypts the backup of a restore
    /// (<c>LoomBackupKeys.Create</c> makes one). It is read again for each file. Default "": no encryption.
    /// </summary>
    public string BackupKeyFile { get; set; } = "";

    /// <summary>
    /// For how many days any second can be restored from the archive. Only time in which the cluster runs counts, so a
    /// wrong date deletes nothing. Default 7; 1 to 10000.
    /// </summary>
    public int BackupKeepDays { get; set; }

    /// <summary>
    /// The archive or backup file that is restored when the store opens, if <see cref="DataDirectory"/> holds no data. It
    /// is a local path, or a <c>LoomBackupFile.Path</c> in <see cref="BackupStorage"/>. Give all voters the same. They
    /// form a new cluster, which is a copy unless <see cref="ReplacesCluster"/> is set. Default "".
    /// </summary>
    public string RestoreFrom { get; set; } = "";

    /// <summary>
    /// The time whose state is restored from an archive, with its zone, such as <c>2030-01-04T14:05:00Z</c>. Give all
    /// voters the same. Default "": the newest state.
    /// </summary>
    public string RestoreAt { get; set; } = "";

    /// <summary>
    /// Whether <see cref="RestoreFrom"/> may restore a state that is older than the last erase, and so bring erased
    /// values back. Default false: the store does not open then.
    /// </summary>
    public bool RestoreWithErased { get; set; }

    /// <summary>
    /// The id, in hexadecimal, of the lost cluster that the restored one replaces. The new cluster takes over its
    /// observers, its clients and its archive, and stops its members. Nothing is restored while that cluster still writes
    /// its archive, or once another has continued it. Default "": the restored cluster is a copy.
    /// </summary>
    /// <remarks>
    /// Further ids may follow, after commas. They name clusters that went on without that archive. Their members are
    /// stopped too, and their writes are given up.
    /// </remarks>
    public string ReplacesCluster { get; set; } = "";

    /// <summary>
    /// By how many revisions <see cref="RestoreFrom"/> raises the revision. Give all voters the same. If a cluster has
    /// served since the same backup was restored, it must be larger than that cluster's revision.
    /// Default 1000000000; 1 to 2305843009213693951.
    /// </summary>
    public long RestoreRevisionBump { get; set; } = LoomBackup.DefaultRevisionBump;

    /// <summary>
    /// The ids, in hexadecimal, of earlier clusters whose backups you do not want to restore. A member without data
    /// refuses to form a new cluster while it finds backups of any other cluster, because its data may just have been
    /// lost. A cluster whose archive has writes that it lacks names a longer id in its warning, with which you give those
    /// writes up. Default empty.
    /// </summary>
    public IReadOnlyList<string> IgnoreBackupsOf { get; set; } = [];

    /// <summary>
    /// Returns the storage and the name of the URL in <see cref="RestoreFrom"/>. If it is null, <see cref="BackupStorage"/>
    /// is used.
    /// </summary>
    internal Func<CancellationToken, Task<(LoomBackupStorage Storage, string Name)>>? LocateRestore { get; set; }

    /// <summary>Gets a sentence each second that says where the restore of <see cref="RestoreFrom"/> is, and then null.</summary>
    internal Action<string?>? ShowRestore { get; set; }

    internal ArchivePace ArchivePace { get; set; } = new();

    /// <summary>
    /// Returns whether the operator gave the <c>loom</c> node the flag with this name. It is null if an application has
    /// set these options.
    /// </summary>
    internal Func<string, bool>? HasFlag { get; set; }

    /// <summary>
    /// For tests: an artificial delay for the frames that arrive from each datacenter. The frames of one peer keep
    /// their order. Default empty.
    /// </summary>
    internal IReadOnlyDictionary<string, TimeSpan> TestPeerDelays { get; set; } =
        new SortedDictionary<string, TimeSpan>(StringComparer.Ordinal);

    /// <summary>
    /// How records and typed payloads become JSON. Give every process the same. A trimmed or native program sets the
    /// <c>Options</c> of its <c>JsonSerializerContext</c>. Default null: as <c>LoomSerializer.Json</c> does, with
    /// reflection.
    /// </summary>
    public JsonSerializerOptions? JsonOptions { get; set; }

    /// <summary>
    /// Where the store writes its log. By default <c>AddLoom</c> uses the logging of the host, and
    /// <c>LoomStore.OpenAsync</c> logs nothing.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>The quota in bytes that <see cref="QuotaBytes"/> stands for, or 0 if there is no limit.</summary>
    internal long EffectiveQuotaBytes =>
        QuotaBytes switch
        {
            < 0 => 0,
            0 => StoreOptionTable.UsualQuotaBytes,
            _ => QuotaBytes,
        };

    /// <summary>
    /// For tests: is called before disk space is allocated for records, and may throw to simulate a full disk.
    /// </summary>
    internal Action<long>? BeforeAllocateRecords { get; set; }

    /// <summary>
    /// For the package Loom.Testing: the replica to use in place of one on a disk. The property cannot name the
    /// replica's real type, because that belongs to a higher layer.
    /// </summary>
    internal IAsyncDisposable? TestReplica { get; set; }

    /// <summary>Returns a section's text, or the texts of its array joined by commas. An array of objects has none.</summary>
    private static string TextOf(IConfigurationSection? section) =>
        section is null ? ""
        : section.Value is { Length: > 0 } text ? text
        : string.Join(',', section.GetChildren().Select(child => child.Value).OfType<string>());

    internal LoomOptions Copy() => (LoomOptions)MemberwiseClone();

    internal RaftNodeOptions ToRaft() =>
        new()
        {
            Name = Name,
            Datacenter = Datacenter,
            DataDirectory = DataDirectory,
            InitialCluster = InitialCluster,
            JoinOnly = JoinOnly,
            FormsWithStandbys = FormsWithStandbys,
            Seeds = Seeds,
            Login = User.Length > 0 ? new Raft.Model.PeerLogin(User, Password) : null,
            ClusterToken = ClusterToken,
            ListenPeerUrls = ListenPeerUrls,
            PeerTls = PeerTls,
            AdvertiseClientUrls = AdvertiseClientUrls,
            HeartbeatInterval = HeartbeatInterval,
            ElectionTimeout = ElectionTimeout,
            PlacementGoal = PlacementGoal,

            // The limit ignores MaxRequestBytes, because each member must accept what any other member has accepted.
            MaxProposalBytes = MaxRequestBytesLimit + (512 * 1024),
            SnapshotCount = SnapshotCount,
            SnapshotCatchUpEntries = SnapshotCatchUpEntries,
            MinFreeDiskBytes = MinFreeDiskBytes,
            SnapshotBytesPerSecond = SnapshotBytesPerSecond,
            RequestTimeout = RequestTimeout,
            AutopilotFailoverDelay = AutopilotFailoverDelay,
            AutopilotRemovalDelay = AutopilotRemovalDelay,
            LeaveOnStop = LeaveOnStop,
            TrustedNetwork = TrustedNetwork,
            PreferredDatacenters = PreferredDatacenters,
            FirstSettings = SharedSetting.FirstValues(this),
            ChosenSettings = [.. SharedSetting.Chosen(this).Select(one => one.Name)],
            TestPeerDelays = TestPeerDelays,
            LoggerFactory = LoggerFactory,
        };

    /// <summary>
    /// Returns a sentence for each invalid option, which names the property and the fix. The list is empty if all
    /// options are valid.
    /// </summary>
    internal List<string> Errors() =>
        [
            // The Raft node checks the bounds of its own options too, in the same words, so Union drops duplicates.
            .. ToRaft().Errors().Union(StoreOptionTable.All.SelectMany(row => row.Errors(this))),
            .. ReadLeaseText.Errors(ReadLeasePrefixes),
            .. SingleMember && (Seeds.Count > 0 || InitialCluster.Count > 1)
                ? ["SingleMember is set, but Seeds or InitialCluster names other servers: remove SingleMember."]
                : (string[])[],
            .. StoreOptionTable
                .All.Where(row =>
                    Seeds.Count > 0 && row.Has(OptionTraits.KeepsFiles) && row.Report(this) != row.Report(new())
                )
                .Select(row => $"An observer keeps no file when it stops: set {row.Entry.Name} on members only."),
            .. Seeds.Count == 0 && (User.Length > 0 || Password.Length > 0)
                ?
                [
                    "Only an observer logs in, and these options do not enable authentication: remove User and Password.",
                ]
                : (string[])[],
            .. Seeds.Count > 0 && (User.Length > 0) != (Password.Length > 0)
                ? ["An observer's login needs both User and Password: set the other one too."]
                : (string[])[],
            .. Seeds.Count > 0 && RestoreFrom.Length > 0
                ? ["An observer copies its data from a member: set RestoreFrom on members only."]
                : (string[])[],
            .. AutoCompactionPeriod != TimeSpan.Zero && AutoCompactionRevisions > 0
                ? ["AutoCompactionPeriod and AutoCompactionRevisions are both set: set one of them to 0."]
                : (string[])[],
        ];
}
