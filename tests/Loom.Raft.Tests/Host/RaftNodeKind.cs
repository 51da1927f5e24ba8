using System.Collections.Concurrent;
using System.Security.Cryptography;
using Loom.Raft.Host;
using Loom.TestSupport;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// Each member is a bare <see cref="RaftNode"/> with a <see cref="ListMachine"/>. It is ready when it knows a leader. A
/// changed property applies to each member that starts afterwards.
/// </summary>
internal sealed class RaftNodeKind : MemberKind<RaftNode>
{
    private readonly ConcurrentDictionary<string, ListDisk> disks = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<RaftNode, ListMachine> machines = new();

    /// <summary>Whether machines take checkpoints, on disks that outlive them. Otherwise the log is replayed.</summary>
    public bool HasDisks { get; set; }

    /// <inheritdoc cref="ListMachine.OtherRuleFrom"/>
    public int OtherRuleFrom { get; set; } = int.MaxValue;

    /// <summary>Changes the options of a member before it starts.</summary>
    public Action<RaftNodeOptions> Change { get; set; } = static _ => { };

    /// <summary>How long a member with an empty directory listens for a cluster, or null for the time in production.</summary>
    public TimeSpan? ListenTime { get; set; } = TimeSpan.Zero;

    /// <summary>Replaces the system's monotonic clock, if it is set.</summary>
    public Func<long>? Now { get; set; }

    /// <summary>Replaces the system's date, in ticks, if it is set.</summary>
    public Func<long>? Date { get; set; }

    /// <summary>Creates a cluster in which no member runs yet.</summary>
    /// <param name="members">As for <see cref="ClusterLayout"/>, but the default datacenter of "a" is "dc-a".</param>
    public static InProcessCluster<RaftNode> NewCluster(params string[] members)
    {
        IEnumerable<string> placed = members.Select(member =>
            member.Contains('@') ? member : $"{member.Split('/')[0]}@dc-{member}"
        );
        return new(new ClusterLayout(placed), new RaftNodeKind());
    }

    /// <summary>Creates a cluster of the voters east, west and south, in which no member runs yet.</summary>
    public static InProcessCluster<RaftNode> NewThree() => NewCluster("east", "west", "south");

    public static RaftNodeOptions OptionsOf(ClusterLayout layout, string name) =>
        new()
        {
            Name = name,
            DataDirectory = layout.DirectoryOf(name),
            InitialCluster = layout.Members.Count > 1 ? layout.Members : [],
            AdvertiseClientUrls = [$"http://{name}:2379"],
            HeartbeatInterval = TimeSpan.FromMilliseconds(50),
            ElectionTimeout = TimeSpan.FromMilliseconds(500),
            RequestTimeout = TimeSpan.FromSeconds(60),
        };

    public ListMachine MachineOf(RaftNode node) => machines[node];

    /// <summary>Returns what the machine of a member has on disk.</summary>
    public ListDisk Disk(string name) => disks.GetOrAdd(name, _ => new ListDisk());

    public override Task<RaftNode> StartAsync(ClusterLayout layout, string name) =>
        StartAsync(layout, name, change: null, seekLimit: null);

    public async Task<RaftNode> StartAsync(
        ClusterLayout layout,
        string name,
        Action<RaftNodeOptions>? change,
        TimeSpan? seekLimit
    )
    {
        RaftNodeOptions options = OptionsOf(layout, name);
        Change(options);
        change?.Invoke(options);
        ListMachine machine = new(HasDisks ? Disk(name) : null) { OtherRuleFrom = OtherRuleFrom };
        HostSettings settings = RaftNode.SettingsFor(options, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)));
        RaftNode node = await RaftNode.OpenAsync(
            settings with
            {
                SeekLimit = seekLimit ?? settings.SeekLimit,
                ListenTime = ListenTime,
                Now = Now ?? settings.Now,
                Date = Date ?? settings.Date,
                Silence = TimeSpan.FromSeconds(1),
                LeaderHealth = TimeSpan.FromSeconds(1),

                // A directory that is closed too late stays locked, and this process opens it again.
                CloseLimit = 60_000_000_000,
            },
            machine
        );
        machines[node] = machine;
        return node;
    }

    public override async Task WaitUntilReadyAsync(RaftNode member) =>
        await member.WaitForLeaderAsync(RaftCalls.Soon());

    public override ValueTask StopAsync(RaftNode member)
    {
        machines.TryRemove(member, out _);
        return member.DisposeAsync();
    }

    public override bool IsLeader(RaftNode member) => member.Status.Role == ReplicaRole.Leader;
}
