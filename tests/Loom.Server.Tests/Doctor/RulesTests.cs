using Loom.AspNetCore.Doctor;
using Loom.Store.Inspection;
using Loom.TestSupport;
using static Loom.Server.Tests.Doctor.Patient;

namespace Loom.Server.Tests.Doctor;

/// <summary>
/// Goal: each rule finds its fault, names the right members, and is silent just below its limit. Method: one change to
/// the facts of a healthy cluster must give exactly these findings.
/// </summary>
[TestFixture]
internal sealed class RulesTests
{
    private static readonly (string Name, Action<Patient> Spoil, string Findings)[] Cases =
    [
        ("healthy", _ => { }, ""),
        ("dead jobs", p => p.Cluster.Queues = [new() { Dead = 1 }], "Warning jobs-dead"),
        ("jobs that are due", p => p.Cluster.Queues = [new() { Cancelled = 1, OldestDueSeconds = 299 }], ""),
        ("no worker", p => p.Cluster.Queues = [new() { OldestDueSeconds = 300 }], "Warning jobs-overdue"),
        ("parked jobs", p => p.Cluster.Queues = [new() { Parked = 1 }], "Warning jobs-parked"),
        ("failed undo", p => p.Cluster.Queues = [new() { AwaitingUndo = 1 }], "Warning jobs-await-undo"),
        ("misspelled queue", p => p.Cluster.Queues = [new() { WithoutWorker = 1 }], "Warning jobs-without-worker"),
        ("paused queue", p => p.Cluster.Queues = [new() { IsPaused = true }], "Note queue-paused"),
        (
            "a list of another cluster",
            p => p["a"].OtherCluster = "b is in another cluster.",
            "Critical listed-in-other-cluster a"
        ),
        ("a restore without queues", p => p["a"].IsPausedAfterRestore = true, "Note paused-after-restore"),
        ("leases below the warning", p => p["a"].Root!.LeaseShare = 0.79, ""),
        ("many leases", p => p["a"].Root!.LeaseShare = 0.8, "Warning leases-near-limit"),
        ("a catalog below the warning", p => p["a"].Root!.CatalogShare = 0.79, ""),
        ("a large catalog", p => p["a"].Root!.CatalogShare = 0.8, "Warning catalog-near-limit"),
        ("a full catalog", p => p["a"].Root!.CatalogShare = 0.96, "Critical catalog-near-limit"),
        ("no more leases", p => p["a"].Root!.LeaseShare = 1, "Critical leases-near-limit"),
        ("a short lag", p => p.Cluster.Subscriptions = [new() { LagSeconds = 299 }], ""),
        (
            "a long lag",
            p => p.Cluster.Subscriptions = [new() { LagSeconds = 300, IsRunning = true }],
            "Warning subscription-behind"
        ),
        (
            "between two retries",
            p => p.Cluster.Subscriptions = [new() { LagSeconds = 300, Error = "IOException" }],
            "Warning subscription-behind"
        ),
        ("no subscriber", p => p.Cluster.Subscriptions = [new() { LagSeconds = 300 }], "Warning subscription-stopped"),
        ("a stopped update", p => p.Cluster.Updates = [new()], "Warning update-stopped"),
        ("orphans", p => p.Cluster.Orphans = [new()], "Warning table-orphans"),
        ("a build under way", p => p.Cluster.Indexes = [new()], "Note index-not-built"),
        ("a stopped build", p => p.Cluster.Indexes = [new() { HasProblem = true }], "Warning index-not-built"),
        (
            "unknown values",
            p => p.Cluster.Indexes = [new() { IsBuilt = true, HasProblem = true }],
            "Warning index-not-built"
        ),
        ("unused", p => p.Cluster.Indexes = [new() { IsBuilt = true, IsUnused = true }], "Note index-unused"),
        (
            "duplicates",
            p => p.Cluster.Indexes = [new() { IsBuilt = true, HasDuplicates = true }],
            "Warning index-duplicates"
        ),
        ("others a little larger", p => p["a"].Root!.Process.MemoryLimitBytes += 100 * MiB, ""),
        ("a small member", p => p["c"].Root!.Process.MemoryLimitBytes /= 2, "Note history-cut-by-member c"),
        ("a small member cuts history", p => CutHistory(p, spareOfOthers: 2001), "Warning history-cut-by-member c"),
        ("equal members cut history", p => CutHistory(p, spareOfOthers: 2000), ""),
        ("killed", p => p.Kill("c"), "Critical member-down c"),
        ("two killed", KillTwo, "Critical no-quorum; Warning member-unknown b; Warning member-unknown c"),
        ("alone without a quorum", p => p["b"].NoQuorum = true, "Critical member-cut-off b"),
        ("just frozen", p => Freeze(p, isHeard: false), "Critical member-down c"),
        ("slow, and its pings arrive", p => Freeze(p, isHeard: true), "Warning not-examined c"),
        (
            "a late probe on a busy machine",
            p => (p.Link("a", "b").HasAnswered, p.Link("a", "b").IsLate) = (false, true),
            ""
        ),
        ("electing", p => p.Everywhere(m => m.LeaderId = 0), "Critical no-leader"),
        ("long without a leader", p => p.Everywhere(m => m.NoQuorum = true), "Critical no-quorum"),
        ("an observer of another cluster", p => p["b"].RefusedClusterId = 7, "Warning observer-stranded b"),
        ("an observer with lost writes", p => p["b"].Root!.NewerObservers = ["o"], "Warning observer-newer"),
        (
            "that observer, at two members",
            p => (p["b"].Root!.NewerObservers, p["c"].Root!.NewerObservers) = (["o"], ["o"]),
            "Warning observer-newer"
        ),
        ("failed", p => p["b"].Failure = "the disk broke", "Critical member-failed b"),
        ("other data", p => p["b"].DiffersAt = 7, "Critical data-differs b"),
        ("alarm CORRUPT", p => p.Everywhere(m => m.Alarms = [new("CORRUPT", 0xb)]), "Critical data-differs"),
        ("deleted", p => p["b"].HasLostFiles = true, "Critical files-deleted b"),
        ("no copy", p => p.Everywhere(m => m.CommitIndex = 5), "Critical few-copies"),
        (
            "a warning",
            p => p.Member("b").Facts = p["b"] with { Root = null, Warnings = ["Look."] },
            "Warning member-warns b"
        ),
        ("behind", p => p.Link("b", "a").EntriesBehind = 5, "Warning member-lags b"),
        ("copying", p => (p.Link("b", "a").EntriesBehind, p["b"].Copy) = (5, new(0, 0)), "Warning member-lags b"),
        ("cut between two followers", p => Cut(p, "b", "c", "refused"), "Warning link-cut b,c"),
        ("one way", p => Cut(p, "b", "c", null), "Warning link-one-way b,c"),
        ("cut from the asked member", CutFromAsked, "Warning link-cut a,c; Warning not-examined c"),
        ("round trip at the limit", p => p.Link("b", "c").RoundTripMilliseconds = 200, ""),
        ("round trip long", p => p.Link("b", "c").RoundTripMilliseconds = 201, "Warning link-slow b,c"),
        ("round trip very long", p => p.Link("c", "b").RoundTripMilliseconds = 501, "Critical link-slow b,c"),
        ("clock a little off", p => p.MoveClock("b", 900), ""),
        ("clock ahead", p => p.MoveClock("b", 1100), "Warning clock-offset b"),
        ("clock of the asked member behind", p => p.MoveClock("a", -5000), "Warning clock-offset a"),
        ("offset that the round trip explains", p => p.MoveClock("b", 1500, error: 600), ""),
        ("rate that the round trip explains", p => p.WithLeases().SpeedClock("b", 1.5, error: 0.5), ""),
        ("clock fast", p => p.WithLeases().SpeedClock("b", 1.3), "Warning clock-rate b"),
        ("clock of the leader very slow", p => p.WithLeases().SpeedClock("a", -10.3), "Critical clock-rate a"),
        ("clock fast without leases", p => p.SpeedClock("b", 8), "Note clock-rate b"),
        ("one member measures a wrong rate", p => p.WithLeases().Link("a", "b").ClockFasterPercent = 5, ""),
        ("a right clock between two wrong ones", SpeedTwoClocks, "Warning clock-rate b; Warning clock-rate c"),
        ("clock very slow without leases", p => p.SpeedClock("b", -50), "Warning clock-rate b"),
        ("two dates and no majority", LeaveTwoDates, "Critical clock-offset a; Critical clock-offset b"),
        ("clock paused", p => p.WithLeases().Link("a", "b").ClockPause = Pause(59), "Warning clock-paused b"),
        ("clock paused without leases", p => p.Link("a", "b").ClockPause = Pause(1), "Note clock-paused b"),
        ("clock paused long ago", p => p.WithLeases().Link("a", "b").ClockPause = Pause(61), ""),
        ("observer a little off", p => Observe(p, new() { AheadMilliseconds = 1900, FasterPercent = 0.9 }), ""),
        ("observer's date wrong", p => Observe(p, new() { AheadMilliseconds = -2100 }), "Warning clock-offset"),
        ("observer's clock slow", p => Observe(p, new() { FasterPercent = -50 }), "Warning clock-rate"),
        ("observer paused", p => Observe(p, new() { Pause = Pause(1) }), "Note clock-paused"),
        (
            "observer of a fast member",
            p => Observe(p, new() { FasterPercent = -5 }).SpeedClock("b", 5),
            "Note clock-rate b"
        ),
        ("many far reads", p => p.WithLoad("b", reads: 10, writes: 2), "Note read-leases-would-help b"),
        ("few far reads", p => p.WithLoad("b", reads: 9, writes: 0), ""),
        ("far reads beside many writes", p => p.WithLoad("b", reads: 99, writes: 20), ""),
        ("many reads on the leader", p => p.WithLoad("a", reads: 1000, writes: 0), ""),
        ("many near reads", p => p.WithLoad("b", 1000, 0).Link("b", "a").RoundTripMilliseconds = 4.9, ""),
        ("many reads just after a start", p => p.WithLoad("b", 1000, 0)["b"].Root!.Load = new(9, 0, 1000, 0), ""),
        (
            "many writes beside leases for prefixes",
            p =>
                p.WithLeases("b").WithLoad("b", reads: 1, writes: 100).Everywhere(m => m.ReadLeasePrefixes = "config/"),
            ""
        ),
        ("many far reads by lease", p => p.WithLeases("b").WithLoad("b", reads: 1000, writes: 10), ""),
        ("a holder that seldom reads", p => p.WithLeases("b").WithLoad("b", 1, 10), "Note read-lease-costly b"),
        (
            "a leader that has caught up",
            p => p.WithLeases("b").WithLoad("b", 0, 1)["a"].Root!.Load = new(60, 0, 0, 9000),
            ""
        ),
        ("a holder that reads enough", p => p.WithLeases("b").WithLoad("b", reads: 2, writes: 19), ""),
        ("an idle holder beside few writes", p => p.WithLeases("b").WithLoad("b", reads: 0, writes: 9), ""),
        ("disk with room", p => p["b"].Root!.Disk!.FreeBytes = 576 * MiB, ""),
        ("disk low", p => p["b"].Root!.Disk!.FreeBytes = 575 * MiB, "Warning disk-low b"),
        (
            "no room for a snapshot",
            p => (p["b"].Root!.Disk!.FreeBytes, p["b"].SizeInUseBytes) = (900 * MiB, 1000 * MiB),
            "Warning disk-low b"
        ),
        ("disk below its limit", p => p["b"].Root!.Disk!.FreeBytes = 63 * MiB, "Critical disk-full b"),
        ("alarm LOWDISK", p => p["b"].Alarms = [new("LOWDISK", 0xb)], "Critical disk-full b"),
        ("alarm LOWDISK of no member", p => p["b"].Alarms = [new("LOWDISK", 0xf)], ""),
        ("paused", p => p["b"].SpacePause = "no space", "Critical disk-full b"),
        ("enough inodes", p => p["b"].Root!.Disk!.FreeInodes = 100, ""),
        ("few inodes", p => p["b"].Root!.Disk!.FreeInodes = 99, "Warning disk-low b"),
        ("no inodes", p => p["b"].Root!.Disk!.FreeInodes = 0, "Critical disk-full b"),
        ("import runs", p => p["b"].Root!.IsImporting = true, "Warning import-unfinished"),
        ("records were repaired", p => p["b"].Root!.RepairedRecords = 2, "Note records-repaired b"),
        (
            "a write needs it",
            p => (p["b"].HasLostValues, p["b"].ApplyLacksValue) = (true, true),
            "Critical writes-blocked b"
        ),
        ("a value is lost", p => p["b"].HasLostValues = true, "Critical value-lost b"),
        ("an old value is lost", p => p["b"].Root!.LostHistory = "a key", "Warning history-lost b"),
        (
            "a copy may be left",
            p => (p["b"].HasLostValues, p["b"].CopiesMayBeLeft) = (true, true),
            "Critical copy-unreachable b"
        ),
        ("backups fail", p => p["b"].Root!.Archive = new() { Problem = "No space." }, "Warning backup-fails b"),
        ("file system hangs", p => p["b"].Root!.Disk = null, "Warning disk-unreadable b"),
        ("flush at the limit", p => p["b"].Root!.FlushMilliseconds = 50, ""),
        ("flush slow", p => p["b"].Root!.FlushMilliseconds = 51, "Warning disk-slow b"),
        ("flush very slow", p => p["b"].Root!.FlushMilliseconds = 501, "Critical disk-slow b"),
        ("a few slow flushes", p => (p["b"].Root!.Flushes, p["b"].Root!.FlushMilliseconds) = (9, 400), ""),
        ("tmpfs", p => p["b"].Root!.Disk!.FileSystem = "tmpfs", "Warning data-in-memory b"),
        ("nfs", p => p["b"].Root!.Disk!.FileSystem = "nfs4", "Warning data-not-local b"),
        ("quota with room", p => p["b"].SizeInUseBytes = 1599 * MiB, ""),
        ("quota near", p => p.Everywhere(m => m.SizeInUseBytes = 1600 * MiB), "Warning quota-near"),
        ("the smallest quota", p => p["c"].QuotaBytes = 100 * MiB, "Critical quota-reached"),
        ("half is history", p => p.Everywhere(m => (m.Keys, m.Root!.Versions) = (1000, 2000)), ""),
        ("no backup", p => p.Everywhere(m => (m.Keys, m.Root!.GaveBackup) = (1, false)), "Warning no-backups"),
        ("no backup of nothing", p => p.Everywhere(m => m.Root!.GaveBackup = false), ""),
        ("stalled", p => p["b"].Stall = "Its disk has stalled.", "Critical writes-stalled b"),
        ("half of the writes", p => p["b"].Root!.TopWriter = new("bob", "a/", 5000, 50), ""),
        ("most of the writes", p => p["b"].Root!.TopWriter = new("bob", "a/", 5000, 51), "Note writes-flood b"),
        ("erasing", p => p["b"].Root!.PendingErase = 7, "Note erase-pending b"),
        ("lost writes", p => p.Everywhere(m => m.Alarms = [new("LOSTWRITES", 0xb)]), "Critical writes-lost b"),
        ("most is history", p => p.Everywhere(m => (m.Keys, m.Root!.Versions) = (1000, 2001)), "Warning history-large"),
        ("little history", p => p.Everywhere(m => (m.SizeInUseBytes, m.Root!.Versions) = (63 * MiB, 2001)), ""),
        (
            "history as chosen",
            p => p.Everywhere(m => (m.Root!.Settings["AutoCompactionPeriod"], m.Root!.Versions) = ("1 h", 2001)),
            ""
        ),
        ("no quota", p => p.Everywhere(m => m.QuotaBytes = 0), ""),
        ("alarm NOSPACE", p => p.Everywhere(m => m.Alarms = [new("NOSPACE", 0xb)]), "Critical quota-reached"),
        ("memory with room", p => p["b"].Root!.Process.ResidentBytes = 899 * MiB, ""),
        ("memory used", p => p["b"].Root!.Process.ResidentBytes = 901 * MiB, "Warning memory-low b"),
        (
            "memory small",
            p => p["b"].Root!.Process.MemoryLimitBytes = 223 * MiB,
            "Warning memory-low b; Note history-cut-by-member b"
        ),
        ("limits unknown", p => p["b"].Root!.Process = new(), ""),
        ("enough files", p => p["b"].Root!.Process.FileLimit = 4096, ""),
        ("few files", p => p["b"].Root!.Process.FileLimit = 4095, "Warning file-limit-low b"),
        ("files used", p => p["b"].Root!.Process.OpenFiles = 8000, "Warning files-near-limit b"),
        ("certificate with 31 days", p => p["b"].Root!.Certificates = [Certificate(334, 31)], ""),
        (
            "certificate with 29 days",
            p => p["b"].Root!.Certificates = [Certificate(336, 29)],
            "Warning certificate-expiring b"
        ),
        ("short certificate, renewed in time", p => p["b"].Root!.Certificates = [Certificate(2, 1)], ""),
        (
            "short certificate, overdue",
            p => p["b"].Root!.Certificates = [Certificate(2.5, 0.5)],
            "Warning certificate-expiring b"
        ),
        (
            "client certificate expired",
            p => p["b"].Root!.Port!.Certificates = [Certificate(9, -1)],
            "Critical certificate-invalid b"
        ),
        (
            "certificate of the future",
            p => p["b"].Root!.Certificates = [Certificate(-1, 99)],
            "Critical certificate-invalid b"
        ),
        (
            "wrong key",
            p => p["b"].Root!.Certificates = [new() { Problem = "wrong key" }],
            "Warning certificate-unusable b"
        ),
        (
            "public without users",
            p => p["b"].Root!.Port!.OpenUrls = ["http://0.0.0.0:2379"],
            "Warning client-port-open b"
        ),
        (
            "public with users",
            p => (p["b"].Root!.Port!.OpenUrls, p["b"].Root!.UsersEnabled) = (["http://0.0.0.0:2379"], true),
            ""
        ),
        ("peer port public", p => p["b"].Root!.OpenPeerUrls = ["http://0.0.0.0:2380"], "Warning peer-port-open b"),
        (
            "peer port public beside users",
            p => (p["b"].Root!.OpenPeerUrls, p["b"].Root!.UsersEnabled) = (["http://0.0.0.0:2380"], true),
            "Warning users-bypassed b"
        ),
        ("other version", p => p["b"].Version = "1.1.0", "Warning versions-differ"),
        ("too old to be examined", MakeOld, "Warning not-examined c; Warning versions-differ"),
        (
            "upgraded, and not raised",
            p =>
                p.Everywhere(m => (m.FeatureLevel, m.Members) = (1, [new() { Connected = true, ProtocolVersion = 2 }])),
            "Note level-can-rise"
        ),
        ("only a standby knows the backups", BackUpOnStandby, "Warning backups-unknown"),
        (
            "the archive is behind",
            p => p["b"].Root!.Archive = new() { UnarchivedSeconds = 31 },
            "Warning backup-fails b"
        ),
        (
            "the archive is ahead",
            p => p["b"].Root!.Archive = new() { Problem = "It has more.", IsAhead = true },
            "Critical archive-ahead b"
        ),
        (
            "a key is missing",
            p => p["b"].Root!.Archive = new() { KeyProblem = "Gone." },
            "Warning backup-keys-differ b"
        ),
        ("a piece has vanished", p => p["b"].Root!.Archive = new() { Damage = "Lost." }, "Warning backup-damaged b"),
        ("a voter knows the backups", p => p["b"].Root!.Archive = new(), ""),
        ("other timeout", p => p["b"].Root!.Settings["ElectionTimeout"] = "2 s", "Warning settings-differ"),
        (
            "other request size",
            p => p["b"].Root!.Port!.Settings["max-request-bytes"] = "1024",
            "Warning settings-differ"
        ),
        ("a setting that one version lacks", p => p["b"].Root!.Settings.Clear(), ""),
        ("embedded", p => p["b"].Root!.Port = null, ""),
        (
            "mistyped datacenter",
            p => p.Everywhere(m => m.Root!.PreferredDatacenters = ["east", "wset"]),
            "Warning datacenter-unknown a,b,c"
        ),
        ("two voters", p => p.Member("c").Role = "standby", "Warning too-few-voters"),
    ];

    private static readonly (
        string Address,
        EndpointState State,
        string? Cluster,
        bool HasFacts,
        string Findings
    )[] Endpoints =
    [
        ("down", EndpointState.Down, null, true, "Warning endpoint-down"),
        ("down", EndpointState.Down, null, false, "Critical endpoint-down"),
        ("joins", EndpointState.HasNoData, "1", true, "Warning not-ready"),
        ("forms", EndpointState.HasNoData, null, false, "Critical not-ready"),
        ("minority", EndpointState.CannotLogIn, null, true, ""),
        ("minority", EndpointState.CannotLogIn, null, false, "Critical no-quorum"),
        ("foreign", EndpointState.Responds, "2", true, "Critical endpoints-differ"),
    ];

    [Test]
    [Category(Tier.Slow)]
    public void Each_fault_gives_its_findings_and_no_others()
    {
        using IDisposable all = Assert.EnterMultipleScope();
        foreach ((string name, Action<Patient> spoil, string findings) in Cases)
        {
            Patient patient = new();
            spoil(patient);
            Assert.That(string.Join("; ", patient.Findings), Is.EqualTo(findings), name);
        }
    }

    [Test]
    public void An_endpoint_is_critical_only_when_no_other_one_gives_facts()
    {
        using IDisposable all = Assert.EnterMultipleScope();
        foreach ((string address, EndpointState state, string? cluster, bool hasFacts, string findings) in Endpoints)
        {
            Observations others = hasFacts ? new Patient().Seen : new Observations([], null);
            Observations seen = others with { Endpoints = [.. others.Endpoints, new(address, state, cluster)] };
            Assert.That(string.Join("; ", Lines(seen)), Is.EqualTo(findings), address);
        }
    }

    [TestCase("copy", false)]
    [TestCase("copy copy down", false)]
    [TestCase("copy down", true)]
    [TestCase("down down copy", true)]
    [TestCase("member member copy", false)]
    [TestCase("original copy copy", true)]
    public void A_copy_is_named_unless_the_endpoints_mean_it(string endpoints, bool isNamed)
    {
        Observations seen = new Patient().Seen with { Endpoints = [.. endpoints.Split(' ').Select(Endpoint)] };
        seen.Cluster!.Members[1].ClientUrls = ["http://member"];

        Finding? found = Diagnosis.Of(seen).SingleOrDefault(finding => finding.Check == Checks.EndpointsDiffer);

        Assert.That(found?.Seen, isNamed ? Does.Contain("Cluster 2, a restored copy of 1, responds") : Is.Null);

        static EndpointReport Endpoint(string kind) =>
            kind switch
            {
                "original" => new(kind, EndpointState.Responds, "1"),
                "copy" => new(kind, EndpointState.Responds, "2") { CopyOf = "1" },
                _ => new(kind, EndpointState.Down),
            };
    }

    [TestCase("x", "Note too-few-voters")]
    [TestCase("x x x", "Note datacenter-fatal a,b,c")]
    [TestCase("x x y", "Warning datacenter-fatal a,b; Warning writes-in-one-datacenter a,b")]
    [TestCase("x x y y", "Warning datacenter-fatal a,b; Warning datacenter-fatal c,d")]
    [TestCase("x x y y z", "")]
    public void Placement(string datacenters, string findings) =>
        Assert.That(string.Join("; ", new Patient(datacenters.Split(' ')).Findings), Is.EqualTo(findings));

    [Test]
    public void With_the_goal_of_two_datacenters_a_loss_stops_writes_and_loses_none()
    {
        Patient patient = new("x", "x", "y");
        patient.Cluster.NeedsTwoDatacenters = true;
        Assert.That(patient.Findings, Is.Not.Empty.And.None.Contains("writes-in-one-datacenter"));
    }

    [Test]
    public void A_lost_voter_is_a_warning_while_another_one_may_be_lost()
    {
        Patient patient = new("v", "w", "x", "y", "z");
        patient.Kill("e");
        Assert.That(patient.Findings, Is.EqualTo(new[] { "Warning member-down e" }));
    }

    [Test]
    public void A_finding_says_what_was_seen()
    {
        Patient patient = new();
        patient.MoveClock("b", -90_000);
        patient.WithLoad("b", reads: 500, writes: 3).SpeedClock("b", -8.33);
        patient["c"].Root!.Settings["ElectionTimeout"] = "2 s";
        Cut(patient, "a", "c", null);
        Assert.That(
            Diagnosis.Of(patient.Seen).Select(finding => finding.Seen),
            Is.SupersetOf(
                new[]
                {
                    "The clock of b is 90 s behind 2 other members.",
                    "The clock of b runs 8.3 % slower than that of 2 other members.",
                    "b made 500 linearizable reads a second, up to 80 ms from the leader. The cluster had 3 writes a second.",
                    "Only the direction from c to a works. a cannot connect to c: refused.",
                    "--election-timeout (LoomOptions.ElectionTimeout) is 1 s on a, b; 2 s on c.",
                }
            )
        );
    }

    [Test]
    public void Every_code_has_a_case_here()
    {
        string found = string.Join(
            ' ',
            [.. Cases.Select(one => one.Findings), .. Endpoints.Select(one => one.Findings)]
        );
        Assert.That(
            Checks.All.Select(check => check.Code).Except(found.Split(' ', ';')),
            Is.EqualTo(new[] { "datacenter-fatal", "writes-in-one-datacenter" }),
            "those are in the test of placement"
        );
    }

    private static PauseReport Pause(int minutesAgo) =>
        new() { Milliseconds = 8000, AgeMilliseconds = minutesAgo * 60_000 };

    private static Patient Observe(Patient patient, ObserverClockReport clock)
    {
        patient["b"].Root!.ObserverClocks = [clock with { Name = "edge" }];
        return patient;
    }

    private static void LeaveTwoDates(Patient patient)
    {
        patient.MoveClock("b", 1e10);
        patient.Everywhere(member => member.Root!.LacksDate = true);
        patient.Link("a", "c").ClockOffsetMilliseconds = patient.Link("c", "b").ClockOffsetMilliseconds = null;
    }

    private static void SpeedTwoClocks(Patient patient)
    {
        patient.WithLeases().SpeedClock("b", 3);
        patient.SpeedClock("c", -3);
    }

    private static void BackUpOnStandby(Patient patient)
    {
        Patient four = new("east", "west", "south", "east");
        four.Member("d").Role = "standby";
        four["d"].Root!.Archive = new();
        patient.Cluster.Members = four.Cluster.Members;
    }

    private static void CutHistory(Patient patient, long spareOfOthers)
    {
        patient.Everywhere(member => member.SpareVersions = spareOfOthers);
        patient["c"].SpareVersions = 1000;
        patient["c"].CutsHistory = true;
    }

    private static void KillTwo(Patient patient)
    {
        patient.Kill("b");
        patient.Kill("c");
    }

    private static void Freeze(Patient patient, bool isHeard)
    {
        patient.Silence("c", isHeard);
        foreach (string other in (string[])["a", "b"])
        {
            (patient.Link(other, "c").HasAnswered, patient.Link(other, "c").IsLate) = (false, true);
        }
    }

    private static void Cut(Patient patient, string one, string other, string? problemOfOther)
    {
        patient.Disconnect(one, other, "refused");
        patient.Disconnect(other, one, problemOfOther);
    }

    private static void CutFromAsked(Patient patient)
    {
        patient.Disconnect("a", "c", "refused");
        patient.Silence("c", isHeard: false);
    }

    private static void MakeOld(Patient patient)
    {
        patient.Silence("c", isHeard: true);
        patient.Link("a", "c").ProtocolVersion = patient.Link("b", "c").ProtocolVersion = 2;
    }
}
