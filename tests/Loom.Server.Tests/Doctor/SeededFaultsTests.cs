using System.Globalization;
using Loom.Server.Certificates;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>
/// Goal: the doctor finds real faults, and did not report them before. Method: real processes get one fault after the
/// other. No fault is faked inside Loom.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class SeededFaultsTests
{
    [Test]
    public async Task Faults_of_disks()
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south"]);
        string mount = Path.Combine(cluster.Root, "disk");
        using SmallDisk disk = SmallDisk.Mount(mount, 1024);
        string memory = Path.Combine("/dev/shm", Path.GetFileName(cluster.Root));
        string[] quota = ["--quota-backend-bytes", "100000"];
        try
        {
            cluster.Start("east", quota);
            cluster.Start("south", quota);
            cluster.Start("west", [.. quota, "--data-dir", Path.Combine(mount, "west")]);
            await cluster.DoctorUntilAsync(run => run.IsWell(3));

            await cluster.SeedAsync(
                async () =>
                {
                    disk.Freeze();
                    await cluster.LoomAsync("put", "a", "1");
                },
                "member-lags west"
            );
            disk.Thaw();
            await cluster.SeedAsync(() => disk.Leave(300), "disk-low west");
            await cluster.SeedAsync(() => disk.Leave(30), "disk-full west");
            disk.Free();

            await cluster.SeedAsync(() => FillAsync(cluster, 82_000), "quota-near");
            await cluster.SeedAsync(() => FillAsync(cluster, 100_000), "quota-reached");
            DoctorRun moved = await cluster.SeedAsync(
                () =>
                {
                    cluster["west"].Kill();
                    Interop.Run("cp", ["-a", "--sparse=always", Path.Combine(mount, "west"), memory]);
                    cluster.Start("west", [.. quota, "--data-dir", memory]);
                },
                "data-in-memory west"
            );
            Assert.That(moved.Facts!.Members.Single(one => one.Name == "east").Facts!.Root!.Flushes, Is.Positive);
        }
        finally
        {
            // A process that waits for a frozen disk cannot be killed.
            disk.Thaw();
            cluster.KillAll();
            Interop.Run("rm", ["-rf", memory]);
        }
    }

    [Test]
    public async Task Faults_of_settings_limits_clocks_and_certificates()
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south"]);
        foreach (MemberProcess member in cluster.Members)
        {
            member.PeerUrl = member.PeerUrl.Replace("http:", "https:", StringComparison.Ordinal);
        }

        using CertificateFolder tls = new();
        void Issue(string name, TimeSpan life) =>
            tls.Write(name, tls.Issuer.Issue(name, ["127.0.0.1"], CertificateUse.Server | CertificateUse.Client, life));
        string[] Peer(string name) =>
            [
                "--peer-cert-file",
                tls[name + ".crt"],
                "--peer-key-file",
                tls[name + ".key"],
                "--peer-trusted-ca-file",
                tls["ca.crt"],
            ];

        Array.ForEach(cluster.Names, name => Issue(name, TimeSpan.FromDays(1)));
        cluster.Start("east", Peer("east"));
        cluster.Start("south", Peer("south"));
        string[] secure = ["--listen-client-urls", "https://" + cluster["west"].Endpoint];
        cluster.Start(
            "west",
            [.. Peer("west"), .. secure, "--cert-file", tls["server.crt"], "--key-file", tls["server.key"]]
        );
        await cluster.DoctorUntilAsync(run => run.IsWell(3));

        await cluster.SeedAsync(() => Issue("south", TimeSpan.FromMinutes(15)), "certificate-expiring south");
        await cluster.SeedAsync(() => Issue("server", TimeSpan.FromMinutes(-10)), "certificate-invalid west");
        await cluster.SeedAsync(() => File.Copy(tls["east.key"], tls["server.key"], true), "certificate-unusable west");
        Issue("south", TimeSpan.FromDays(1));

        // 140 MiB leave less than 128 MiB beside the 16 MiB of records, whatever the process uses at the moment.
        Dictionary<string, string> environment = new(WrongDate.By("+90s")) { ["DOTNET_GCHeapHardLimit"] = "8C00000" };
        await cluster.SeedAsync(
            () =>
            {
                cluster["south"].Kill();
                string[] odd = ["--election-timeout", "2s"];
                (cluster["south"].Environment, cluster["south"].OpenFiles) = (environment, 1024);
                cluster.Start("south", [.. Peer("south"), .. odd]);
            },
            "clock-offset south",
            "memory-low south",
            "file-limit-low south",
            "settings-differ"
        );
        await cluster.DoctorUntilAsync(run =>
            run.Findings.Where(one => one.StartsWith("clock", StringComparison.Ordinal))
                .SequenceEqual(["clock-offset south"])
            && run.Run.Output.Contains("ahead of 2 other members", StringComparison.Ordinal)
        );
    }

    [Test]
    public async Task Faults_of_the_network()
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south"]);
        int[] behind = FreePorts.Take(2);
        using Relay west = new($"127.0.0.1:{behind[0]}", new Uri(cluster["west"].PeerUrl).Port);
        using Relay south = new($"127.0.0.1:{behind[1]}", new Uri(cluster["south"].PeerUrl).Port);
        cluster.Start("east");
        cluster.Start("west", ["--listen-peer-urls", $"http://127.0.0.1:{behind[0]}"]);
        cluster.Start("south", ["--listen-peer-urls", $"http://127.0.0.1:{behind[1]}"]);
        DoctorRun well = await cluster.DoctorUntilAsync(run => run.IsWell(3));
        Dictionary<string, ulong> ids = well.Facts!.Members.ToDictionary(
            member => member.Name,
            member => ulong.Parse(member.Id, NumberStyles.HexNumber, CultureInfo.InvariantCulture)
        );

        // The doctor asks east, which is at neither end of this link.
        await cluster.SeedAsync(() => south.Delay(230), "link-slow south,west");
        south.Delay(0);
        await cluster.SeedAsync(() => south.Block(ids["west"], ids["south"]), "link-one-way south,west");
        await cluster.SeedAsync(() => west.Block(ids["south"], ids["west"]), "link-cut south,west");

        // An endpoint at the cut does not reach the other end. A second endpoint fills that gap.
        await DoctorRun.UntilAsync(
            run => run.Examined == 2 && run.Names("not-examined south", "link-cut south,west"),
            "--endpoints",
            cluster["west"].Endpoint
        );
        await DoctorRun.UntilAsync(
            run => run.Examined == 3,
            "--endpoints",
            $"{cluster["west"].Endpoint},{cluster["south"].Endpoint}"
        );
        west.Unblock();
        south.Unblock();
        await cluster.DoctorUntilAsync(run => run.IsWell(3));
    }

    [Test]
    public async Task Faults_of_members_and_of_placement()
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south", "east2@east/standby"]);
        string[] still = ["--autopilot-failover-delay", "0"];
        cluster.Start("east", still);
        DoctorRun alone = await cluster.DoctorUntilAsync(run => run.Names("not-ready"));
        Assert.That(alone.Run.Code, Is.EqualTo(9));
        Array.ForEach(cluster.Names[1..], name => cluster.Start(name, still));
        await cluster.DoctorUntilAsync(run => run.IsWell(4));

        await cluster.SeedAsync(() => cluster["south"].Pause(), "member-down south");
        await DoctorRun.UntilAsync(
            run => run.Examined == 3 && run.Names("endpoint-down", "member-down south") && run.Run.Code == 9,
            "--endpoints",
            $"{cluster["south"].Endpoint},{cluster["west"].Endpoint}"
        );
        cluster["south"].Resume();

        await cluster.SeedAsync(
            () => cluster.LoomAsync("member", "promote", "east2", "--accept-risk", "a test"),
            "datacenter-fatal east,east2"
        );
        string[] ignoring =
        [
            "--endpoints",
            cluster["east"].Endpoint,
            "--ignore",
            string.Join(',', DoctorRun.OfThisMachine),
        ];
        await DoctorRun.UntilAsync(run => run.Run.Code == 8, ignoring);
        await DoctorRun.UntilAsync(run => run.Run.Code == 0, [.. ignoring, "--ignore", "datacenter-fatal"]);

        await cluster.SeedAsync(() => cluster["west"].Kill(), "member-down west");
        await cluster.SeedAsync(() => cluster["south"].Kill(), "member-unknown south", "no-quorum");
        cluster.KillAll();
        DoctorRun none = await cluster.DoctorUntilAsync(run => run.Names("endpoint-down"));
        Assert.That((none.Run.Code, none.Examined), Is.EqualTo((6, 0)));
    }

    [Test]
    public async Task Ports_that_take_any_caller()
    {
        if (Interop.Run("unshare", ["--net", "true"], mayFail: true) is { Length: > 0 } refusal)
        {
            TestRun.Lack("a network namespace cannot be made: " + refusal);
        }

        Interop.Require("etcdctl");
        using ProcessCluster cluster = new([]);
        string[] open = ["--listen-client-urls", "http://0.0.0.0:2379", "--listen-peer-urls", "http://0.0.0.0:2380"];
        using WatchedProcess node = NodeProgram.Serve(cluster.Root, [.. open, "--bcrypt-cost", "4"], ownNetwork: true);
        await node.WaitUntilReadyAsync();
        Task<DoctorRun> AskAsync(params string[] more)
        {
            string[] doctor = NodeProgram.Command(
                NodeProgram.Today,
                ["doctor", "-o", "json", "--wait", "15s", .. more]
            );
            string output = node.RunBeside(["sh", "-c", "\"$@\" 2>/dev/null; true", "sh", .. doctor]);
            return Task.FromResult(DoctorRun.Read(new CommandRun(0, output, "")));
        }

        DoctorRun before = await Wait.UntilAsync(() => AskAsync(), run => run.Examined == 1);
        Assert.That(before.Findings, Does.Contain("client-port-open default").And.Contain("peer-port-open default"));

        node.RunBeside("etcdctl", "--command-timeout=60s", "user", "add", "root:secret");
        node.RunBeside("etcdctl", "--command-timeout=60s", "auth", "enable");
        DoctorRun after = await Wait.UntilAsync(() => AskAsync("--user", "root:secret"), run => run.Examined == 1);
        Assert.That(after.Findings, Does.Not.Contain("client-port-open default").And.Contain("users-bypassed default"));
    }

    /// <summary>Puts small values until the data has this size, or a put is refused for the quota.</summary>
    private static Task<long> FillAsync(ProcessCluster cluster, long bytes) =>
        Wait.UntilAsync(
            async () =>
            {
                string[] east = ["--endpoints", cluster["east"].Endpoint];
                CommandRun put = await CommandRun.OfAsync([
                    "put",
                    Guid.NewGuid().ToString(),
                    new string('x', 7_000),
                    .. east,
                ]);
                CommandRun status = await CommandRun.OfAsync(["status", "-o", "json", .. east]);
                return put.Error.Contains("quota", StringComparison.Ordinal) && bytes >= 100_000 ? long.MaxValue
                    : status.Output.Length == 0 ? 0
                    : System.Text.Json.JsonElement.Parse(status.Output).GetProperty("size_in_use_bytes").GetInt64();
            },
            size => size >= bytes
        );
}
