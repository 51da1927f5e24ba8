using Loom.Simulation.Engine;
using Loom.Simulation.Network;
using Loom.Simulation.Observers;

namespace Loom.Simulation.Cluster;

/// <summary>A member as the seed places it.</summary>
/// <param name="Name">Of the machine, and of the member on it.</param>
/// <param name="Datacenter">Where it stands.</param>
/// <param name="Role">What the member is when the cluster is formed.</param>
/// <param name="IsSpare">The cluster is formed without it; a change of the members may take it in.</param>
internal readonly record struct Place(string Name, int Datacenter, MemberRole Role, bool IsSpare = false);

/// <summary>
/// Everything that a seed draws before it starts: topology, timings, disks, clocks, workload, and how often what goes
/// wrong.
/// Each kind of fault is off in about half of the seeds (swarm testing): what is always on hides what is rare.
/// </summary>
internal sealed record Swarm
{
    public const ulong FirstWithCounters = 4000;

    /// <summary>All seeds that tests had pinned before read leases lie below.</summary>
    public const ulong FirstWithReadLeases = 2_000_000;

    /// <summary>From this seed on, callers that change the members also change the goal (E13).</summary>
    public const ulong FirstWithGoalChanges = 2_100_000;

    /// <summary>From this seed up to <see cref="FirstWithObservers"/>, read leases mostly cover only some keys (G9).</summary>
    public const ulong FirstWithLeasedPrefixes = 2_500_000;

    /// <summary>From this seed on there are observers. Half of these seeds have read leases.</summary>
    public const ulong FirstWithObservers = 3_000_000;

    /// <summary>From this seed on there are no observers. Half of these seeds have damaged records (S9).</summary>
    public const ulong FirstWithDamagedRecords = 4_000_000;

    /// <summary>From this seed on, two thirds of the seeds have a wrong failure detector. All else is as in the seeds before.</summary>
    public const ulong FirstWithWrongDetectors = 5_000_000;

    /// <summary>From this seed on, writes share entries (P7), and odd seeds add to a counter. Three in ten have observers again.</summary>
    public const ulong FirstWithSharedEntries = 6_000_000;

    /// <summary>From this seed on, every fourth one loses its leader while all disks are slow (<see cref="SlowDisks"/>).</summary>
    public const ulong FirstWithSlowDisks = 7_000_000;

    /// <summary>From this seed on, a caller on each member takes turns at one hot key (X5).</summary>
    public const ulong FirstWithTurns = 8_000_000;

    /// <summary>From this seed on, members also compare their hashes by time, as in production (S5).</summary>
    public const ulong FirstWithTimedReports = 9_000_000;

    /// <summary>From this seed on, each one ends with more writes than some links carry (<see cref="NarrowLinks"/>).</summary>
    public const ulong FirstWithNarrowLinks = 10_000_000;

    /// <summary>From this seed on, members keep their logs for a missing member, as in production (L9).</summary>
    public const ulong FirstWithReboots = 10_500_000;

    /// <inheritdoc cref="Loom.Raft.Proposals.ReplicaOptions.RebootTime"/>
    public long RebootTime { get; init; }

    /// <summary>The time between two reports of a hash, in ns, or 0.</summary>
    public long ReportInterval { get; init; }

    public DetectorKind Detector { get; init; }

    /// <summary>How long a write waits for others to join it, ns. 0: no write shares its entry.</summary>
    public long WritesWait { get; init; }

    /// <summary>Mean time between two additions to the counter (X4), ns. 0: there are none.</summary>
    public long AddEvery { get; init; }

    /// <summary>Mean time between two groups of transactions (X4), ns. With 0 there are none.</summary>
    public long GroupEvery { get; init; }

    public required IReadOnlyList<Place> Places { get; init; }

    public PlacementGoal Goal { get; init; }

    public bool ChangesGoal { get; init; }

    public long Heartbeat { get; init; }

    public long ElectionTimeout { get; init; }

    public required NetworkRates Network { get; init; }

    public long WriteLatency { get; init; }

    public long FlushLatency { get; init; }

    public double SlowFlush { get; init; }

    public long SlowFlushBy { get; init; }

    public int SegmentBytes { get; init; }

    public int InflightMessages { get; init; }

    /// <summary>So few appends may be under way to a member that the clients can write faster than it gets the entries.</summary>
    public bool HasNarrowWindow => InflightMessages <= 4;

    public long AppendBytes { get; init; }

    public double ClockSkew { get; init; }

    public long SafetyPhase { get; init; }

    public int Clients { get; init; }

    public long ThinkTime { get; init; }

    public int WindowKeys { get; init; }

    public int MaxValueBytes { get; init; }

    /// <summary>Mean time between faults of a kind, ns; 0 = never.</summary>
    public long CrashEvery { get; init; }

    /// <summary>Share of crashes that cut the power: what was not flushed is lost or torn, block by block.</summary>
    public double PowerCut { get; init; }

    /// <summary>Share of crashes that take a whole datacenter, and all members.</summary>
    public double CrashDatacenter { get; init; }

    public double CrashAll { get; init; }

    public long DownFor { get; init; }

    public long PartitionEvery { get; init; }

    public long PartitionFor { get; init; }

    public long PauseEvery { get; init; }

    public long PauseFor { get; init; }

    public long ClogEvery { get; init; }

    public long FlushErrorEvery { get; init; }

    public long WipeEvery { get; init; }

    public long DamageEvery { get; init; }

    /// <summary>Mean time until records are damaged on all members at once.</summary>
    public long DamageRecordsEvery { get; init; }

    /// <summary>Mean time between old copies of a disk that are put back.</summary>
    public long OldCopyEvery { get; init; }

    public long TransferEvery { get; init; }

    public long ConfigureEvery { get; init; }

    /// <summary>
    /// Share of new leaders that are at once cut off from some members, and stopped soon after: their last entries are
    /// where logs part.
    /// </summary>
    public double HuntLeaders { get; init; }

    /// <summary>Mean time between damage to the logs of all members; 0: there is none.</summary>
    public long DamageEntriesEvery { get; init; }

    public double DamagedProposals { get; init; }

    /// <summary>Applied entries from checkpoint to checkpoint.</summary>
    public long CheckpointEntries { get; init; }

    /// <summary>How long the disk takes for a checkpoint, on average.</summary>
    public long CheckpointLatency { get; init; }

    /// <summary>
    /// Share of starts at which the newest checkpoint of the records turns out to be damaged, and the one before must
    /// do.
    /// </summary>
    public double BadCheckpoint { get; init; }

    /// <summary>
    /// Applied entries that stay in a log; few, so that who was away for a moment needs a snapshot, or so many that
    /// nobody ever does.
    /// </summary>
    public long CatchUpEntries { get; init; }

    /// <summary>Bytes of log kept for members behind, and for one that collects a snapshot.</summary>
    public long RetainedBytes { get; init; }

    public long PinnedBytes { get; init; }

    public long PinFor { get; init; }

    /// <summary>
    /// Mean time until a member asks for a snapshot that it needs: so long it is heard, and has no data.
    /// </summary>
    public long CopyDelay { get; init; }

    /// <summary>Bytes of a snapshot's chunk.</summary>
    public int ChunkBytes { get; init; }

    /// <summary>
    /// Share of starts at which a member behind whose checkpoints entries have left the log finds none of them whole.
    /// </summary>
    public double LostState { get; init; }

    /// <summary>Mean time between resets of a random connection.</summary>
    public long ResetEvery { get; init; }

    /// <summary>Mean time between two proposals about leases; 0: there are none.</summary>
    public long LeaseEvery { get; init; }

    /// <summary>Mean time between disks that become full.</summary>
    public long FullDiskEvery { get; init; }

    public long FullDiskFor { get; init; }

    /// <summary>Mean time between changes of the members; 0: there are none.</summary>
    public long ChangeEvery { get; init; }

    /// <summary>
    /// Mean time between members that come back under another address, or with another version; 0: none does, and all
    /// members are let in.
    /// </summary>
    public long MoveEvery { get; init; }

    /// <summary>A voter that is unheard for so long gives its vote to a standby (E7); 0: the autopilot is off.</summary>
    public long FailoverDelay { get; init; }

    /// <summary>From this round trip on, a member counts commitment itself (E9); long.MaxValue: none does.</summary>
    public long FarRoundTrip { get; init; }

    /// <summary>How long a read lease lasts at first (G2); 0: this seed has none.</summary>
    public long ReadLeaseDuration { get; init; }

    /// <summary>Read leases begin with named prefixes, and each change of that setting draws other prefixes (G9).</summary>
    public bool HasLeasedPrefixes { get; init; }

    /// <summary>Mean time between changes of the setting for read leases.</summary>
    public long SwitchReadLeasesEvery { get; init; }

    /// <summary>Mean time between faults that aim at read leases.</summary>
    public long ReadLeaseFaultEvery { get; init; }

    /// <summary>Durations for which a member keeps its lease after its last read. Few make it release and ask often.</summary>
    public int ReadLeaseIdleDurations { get; init; } = 30;

    public ObserverDraw Observers { get; init; }

    public int Voters => Places.Count(p => p.Role == MemberRole.Voter && !p.IsSpare);

    public static Swarm Draw(ulong seed, SimRandom random)
    {
        SimRandom leases = random.Split("read leases");
        Swarm swarm = DrawFaults(seed, random);
        if (seed < FirstWithReadLeases)
        {
            return swarm;
        }

        if (seed is >= FirstWithLeasedPrefixes and < FirstWithObservers)
        {
            swarm = leases.Chance(0.7) ? swarm.Calmer() : swarm;
            return swarm.WithReadLeases(leases).WithLeasedPrefixes(seed, random.Split("prefixes"));
        }

        if (seed >= FirstWithWrongDetectors)
        {
            swarm = swarm with { Detector = (DetectorKind)(seed % 3) };
        }

        if (seed >= FirstWithNarrowLinks)
        {
            swarm = swarm.WithRoomForLoad();
        }

        if (seed >= FirstWithReboots)
        {
            swarm = swarm with { RebootTime = 20 * swarm.ElectionTimeout };
        }

        if (seed >= FirstWithSharedEntries)
        {
            long wait = random.Split("shared entries").Between(1, 4) * swarm.ThinkTime;
            swarm = swarm with { WritesWait = Math.Min(wait, swarm.Heartbeat), Clients = swarm.Clients + 4 };
            swarm = swarm with { AddEvery = seed % 2 == 1 ? 2 * swarm.Heartbeat : 0 };
            swarm = swarm with { GroupEvery = seed % 10 is 0 or 3 or 8 or 9 ? 2 * swarm.Heartbeat : 0 };
        }

        if (seed >= FirstWithDamagedRecords && (seed < FirstWithSharedEntries || seed % 10 is not (3 or 6 or 9)))
        {
            swarm = leases.Chance(0.25) ? swarm.WithReadLeases(leases) : swarm;
            return (seed % 10) switch
            {
                1 or 4 or 5 => swarm.WithDamagedRecords(random.Split("records")),
                2 or 7 => swarm.WithDamagedEntries(random.Split("entries")),
                _ => swarm,
            };
        }

        swarm = leases.Chance(0.5) ? swarm.Calmer() : swarm;
        if (seed < FirstWithObservers)
        {
            return swarm.WithReadLeases(leases);
        }

        return (leases.Chance(0.5) ? swarm.WithReadLeases(leases) : swarm) with
        {
            Observers = ObserverDraw.Of(random.Split("observers"), swarm.ElectionTimeout),
            Clients = Math.Min(swarm.Clients, 3),
        };
    }

    /// <summary>The same faults with a large fleet. Each observer keeps every value in memory, so values are small.</summary>
    public Swarm WithFleet(int observers) =>
        this with
        {
            Observers = Observers with { Count = observers, Clients = 8 },
            MaxValueBytes = 30,
        };

    /// <summary>Large values, and no other limit than bandwidth that keeps a healed cluster from committing them at once.</summary>
    private Swarm WithRoomForLoad() =>
        this with
        {
            MaxValueBytes = 20_000,
            InflightMessages = 256,
            Network = Network with { Reorder = 0 },
            SlowFlush = 0,
            Detector = DetectorKind.Right,
        };

    /// <summary>No member loses its disk or its state here: it may keep the only good copy of a record.</summary>
    private Swarm WithDamagedRecords(SimRandom random) =>
        this with
        {
            DamageRecordsEvery = random.Between(1, 8) * ElectionTimeout,
            CheckpointEntries = Math.Min(CheckpointEntries, random.Between(5, 60)),
            WipeEvery = 0,
            DamageEvery = 0,
            OldCopyEvery = 0,
            LostState = 0,
        };

    /// <summary>Small segments, so that entries are old soon. No other fault takes a disk or a state.</summary>
    private Swarm WithDamagedEntries(SimRandom random) =>
        WithDamagedRecords(random) with
        {
            DamageRecordsEvery = 0,
            DamageEntriesEvery = random.Between(1, 8) * ElectionTimeout,
            CheckpointEntries = CheckpointEntries,
            SegmentBytes = 64 * 1024,
            BadCheckpoint = 0,
        };

    /// <summary>Beside other faults, a cluster seldom has leases out. So half of the seeds have few of them.</summary>
    private Swarm Calmer() =>
        this with
        {
            CrashEvery = 5 * CrashEvery,
            PartitionEvery = 5 * PartitionEvery,
            ClogEvery = 5 * ClogEvery,
            HuntLeaders = 0,
            WipeEvery = 0,
            DamageEvery = 0,
            OldCopyEvery = 0,
            FullDiskEvery = 0,
        };

    /// <summary>Leases lean on the rates of the clocks. So these stay within the rated error, and often reach it.</summary>
    private Swarm WithReadLeases(SimRandom random) =>
        this with
        {
            ReadLeaseDuration = ElectionTimeout * random.Pick([1, 2, 2, 2, 4, 6]) / 2,
            SwitchReadLeasesEvery = Rate(random, 0.3, 5, 30, ElectionTimeout),
            ReadLeaseIdleDurations = random.Pick([1, 3, 30, 30]),
            TransferEvery = TransferEvery > 0 ? TransferEvery : Rate(random, 0.3, 4, 20, ElectionTimeout),
            ReadLeaseFaultEvery = Rate(random, 0.7, 3, 10, ElectionTimeout),
            ClockSkew = 0.1,
        };

    /// <summary>In half of these seeds writes share entries, and a third have observers.</summary>
    private Swarm WithLeasedPrefixes(ulong seed, SimRandom random)
    {
        Swarm swarm = this with
        {
            HasLeasedPrefixes = true,
            SwitchReadLeasesEvery = Rate(random, 0.7, 3, 15, ElectionTimeout),
        };
        if (seed % 2 == 0)
        {
            long wait = random.Between(1, 4) * ThinkTime;
            swarm = swarm with { WritesWait = Math.Min(wait, Heartbeat), Clients = Clients + 4 };
        }

        return seed % 3 == 0 ? swarm with { Observers = ObserverDraw.Of(random, ElectionTimeout) } : swarm;
    }

    private static Swarm DrawFaults(ulong seed, SimRandom random)
    {
        SimRandom votes = random.Split("autopilot");
        bool movesVotes = seed % 10 == 9;
        bool moves = seed % 10 == 8 && seed % 100 != 98;
        IReadOnlyList<Place> drawn = DrawPlaces(random);
        IReadOnlyList<Place> places = movesVotes ? WithStandbys(votes) : drawn;
        bool several = places.Where(p => p.Role == MemberRole.Voter).Select(p => p.Datacenter).Distinct().Count() > 1;
        long election = random.Pick<long>([50, 100, 100, 200, 300, 1000]) * Ns.Millisecond;
        // So that votes come back in the few seconds that a seed has.
        election = movesVotes ? Math.Min(election, 200 * Ns.Millisecond) : election;
        NetworkRates network = NetworkRates.Draw(random, election);
        SimRandom checkpoints = random.Split("checkpoints");
        SimRandom copies = random.Split("old copies");
        SimRandom snapshots = random.Split("snapshots");
        SimRandom leases = random.Split("leases");
        SimRandom changes = random.Split("changes of the members");
        long changeEvery = Rate(changes, ChangesMembers(seed) ? 1 : 0, 2, 20, election);
        long safety = (random.Between(20, 60) * election) + (random.Between(1, 3) * Ns.Second);
        return new Swarm
        {
            Places = changeEvery > 0 ? WithSpares(places, changes) : places,
            ChangeEvery = changeEvery,
            ChangesGoal = seed >= FirstWithGoalChanges,
            ReportInterval = seed >= FirstWithTimedReports ? 200 * Ns.Millisecond : 0,
            FarRoundTrip = HasCounters(seed) ? random.Split("counters").Pick([0, 0, 0, Ns.Millisecond]) : long.MaxValue,
            MoveEvery = moves ? random.Split("moves").Between(3, 15) * election : 0,
            FailoverDelay = movesVotes ? votes.Between(3, 6) * election : 0,
            Goal = several && random.Chance(0.25) ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            ElectionTimeout = election,
            Heartbeat = election / 10,
            Network = network,
            WriteLatency = random.Between(5, 100) * Ns.Microsecond,
            FlushLatency = random.Between(100, election / 20 / Ns.Microsecond) * Ns.Microsecond,
            SlowFlush = random.Chance(0.3) ? random.Double() * 0.05 : 0,
            SlowFlushBy = random.Between(10, 400) * Ns.Millisecond,
            SegmentBytes = random.Pick([64, 128, 256, 1024]) * 1024,
            // A wide window over a network that reorders is answered by refusals, each of which makes the leader send
            // the window again. Channels are TCP: it is no setting to live in.
            InflightMessages = network.Reorder > 0 ? random.Pick([1, 4]) : random.Pick([1, 4, 256]),
            AppendBytes = random.Pick([200L, 4096L, 256L << 10]),
            // Far beyond real crystals in some seeds: only read leases may lean on clock rates (G2), ReadIndex and elections
            // must not.
            ClockSkew = random.Chance(0.5) ? random.Double() * (random.Chance(0.6) ? 0.4 : 0.05) : 0,
            SafetyPhase = Math.Min(safety, 8 * Ns.Second),
            Clients = (int)random.Between(2, 8),
            ThinkTime = random.Between(2, 60) * Ns.Millisecond,
            WindowKeys = (int)random.Between(2, 6),
            MaxValueBytes =
                random.Chance(0.2) ? 20_000
                : random.Chance(0.5) ? 400
                : 30,
            CrashEvery = Rate(random, 0.75, 3, 20, election),
            PowerCut = random.Pick([0.0, 0.5, 1.0, 1.0]),
            CrashDatacenter = random.Chance(0.4) ? random.Double() * 0.5 : 0,
            CrashAll = random.Chance(0.5) ? random.Double() * 0.5 : 0,
            DownFor = random.Between(1, 50) * election / 10,
            PartitionEvery = Rate(random, 0.6, 3, 20, election),
            PartitionFor = random.Between(5, 60) * election / 10,
            PauseEvery = Rate(random, 0.4, 4, 30, election),
            PauseFor = random.Between(1, 40) * election / 10,
            ClogEvery = Rate(random, 0.3, 3, 20, election),
            FlushErrorEvery = Rate(random, 0.2, 10, 60, election),
            // A member without a directory is not greeted by the rules of those that move.
            WipeEvery = Rate(random, moves ? 0 : 0.35, 6, 40, election),
            DamageEvery = Rate(random, moves ? 0 : 0.15, 10, 60, election),
            OldCopyEvery = Rate(copies, moves ? 0 : 0.3, 3, 20, election),
            TransferEvery = Rate(random, 0.3, 4, 30, election),
            ConfigureEvery = Rate(random, 0.4, 3, 20, election),
            ResetEvery = Rate(random, 0.4, 1, 10, election),
            DamagedProposals = random.Chance(0.2) ? 0.02 : 0,
            HuntLeaders = random.Chance(0.35) ? 0.3 + (random.Double() * 0.7) : 0,
            FullDiskEvery = Rate(random, 0.2, 5, 30, election),
            FullDiskFor = random.Between(5, 60) * election / 10,
            CheckpointEntries = checkpoints.Pick([5L, 20, 100, 100, 1_000, 1_000_000]),
            CheckpointLatency = checkpoints.Between(1, 50) * election / 50,
            BadCheckpoint = checkpoints.Chance(0.3) ? 0.3 : 0,
            CatchUpEntries = snapshots.Pick([0L, 1, 10, 50, 5_000]),
            RetainedBytes = snapshots.Pick([0L, 1_000, 100_000, 256L << 20]),
            PinnedBytes = snapshots.Pick([8L << 20, 4L << 30]),
            // As the product's, always longer than a transfer takes: a pin that ends before it lets the same member
            // begin again for ever (S4).
            PinFor = snapshots.Chance(0.3) ? snapshots.Between(300, 600) * election : 600 * Ns.Second,
            ChunkBytes = (int)snapshots.Between(8_000, 64_000),
            LeaseEvery = leases.Chance(0.35) ? leases.Between(1, 10) * election / 10 : 0,
            LostState = snapshots.Chance(movesVotes ? 0.6 : 0.3) ? 0.2 : 0,
            CopyDelay = movesVotes && votes.Chance(0.4) ? votes.Between(5, 20) * election : 0,
        };
    }

    /// <summary>
    /// By the last digit, not by a draw: so every other seed stays what it was, and its number says what to expect.
    /// </summary>
    private static bool ChangesMembers(ulong seed) => seed % 10 is 0 or 3 or 6;

    /// <summary>By the last digit but one. All seeds that tests had pinned before E9 are spared.</summary>
    private static bool HasCounters(ulong seed) =>
        seed is >= FirstWithCounters and not 426693 && (seed / 10 % 10) is not (2 or 4 or 5 or 8);

    private static long Rate(SimRandom random, double share, int low, int high, long election) =>
        random.Chance(share) ? random.Between(low, high) * election : 0;

    private static Place[] DrawPlaces(SimRandom random)
    {
        int kind = random.Below(100);
        return kind switch
        {
            < 6 => Make((0, MemberRole.Voter)),
            < 40 => Make((0, MemberRole.Voter), (1, MemberRole.Voter), (2, MemberRole.Voter)),
            < 50 => Make((0, MemberRole.Voter), (0, MemberRole.Voter), (0, MemberRole.Voter)),
            < 78 => Make(
                (0, MemberRole.Voter),
                (1, MemberRole.Voter),
                (2, MemberRole.Voter),
                (0, MemberRole.Standby),
                (1, MemberRole.Standby),
                (2, MemberRole.Standby)
            ),
            _ => Make(
                (0, MemberRole.Voter),
                (0, MemberRole.Voter),
                (1, MemberRole.Voter),
                (1, MemberRole.Voter),
                (2, MemberRole.Voter)
            ),
        };
    }

    /// <summary>Three datacenters with a vote each, or two and two and one, and standbys in some or all of them.</summary>
    private static Place[] WithStandbys(SimRandom random)
    {
        int[] voters = random.Chance(0.7) ? [0, 1, 2] : [0, 0, 1, 1, 2];
        int[] standbys = random.Pick<int[]>([
            [0, 1, 2],
            [0, 1, 2],
            [0, 1],
            [2],
            [0, 0],
        ]);
        return Make([
            .. voters.Select(datacenter => (datacenter, MemberRole.Voter)),
            .. standbys.Select(datacenter => (datacenter, MemberRole.Standby)),
        ]);
    }

    /// <summary>Machines that wait for a place: one member may become three, and three five.</summary>
    private static Place[] WithSpares(IReadOnlyList<Place> places, SimRandom random)
    {
        int spares = places.Count == 1 ? 2 : random.Below(3);
        return
        [
            .. places,
            .. Enumerable
                .Range(places.Count, spares)
                .Select(i => new Place($"m{i}", i % 3, MemberRole.Voter, IsSpare: true)),
        ];
    }

    private static Place[] Make(params (int Datacenter, MemberRole Role)[] places) =>
        [.. places.Select((p, i) => new Place($"m{i}", p.Datacenter, p.Role))];
}
