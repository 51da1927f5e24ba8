using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.Store;
using Loom.TestSupport;
using NUnit.Framework;
using LoomCluster = Loom.Scenarios.Processes.LoomCluster;

namespace Loom.Scenarios;

/// <summary>Scheduled, encrypted backups of real processes: killed, cut off, on a full disk, and restored.</summary>
[NonParallelizable]
[Category(Tier.Slow)]
public sealed class ScheduledBackupTests
{
    private const string LastSuccess = "loom_backup_last_success_timestamp_seconds";
    private const string Failures = "loom_backup_failures_total";

    private static readonly ByteString Secret = ByteString.CopyFromUtf8("a value that must not be seen. ");
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private string root = "";

    private string Folder => Path.Combine(root, "backups");

    private string KeyFile => Path.Combine(root, "key");

    private string[] Flags => ["--backup-schedule", "1s", "--backup-dir", Folder, "--backup-key-file", KeyFile];

    [SetUp]
    public async Task CreateRootAsync()
    {
        root = Directory.CreateTempSubdirectory("loom-backups-").FullName;
        await RunAsync("backup", "key", KeyFile);
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_cluster_is_restored_from_the_scheduled_backup_of_its_last_member()
    {
        long revision;
        uint hash;
        using (LoomCluster old = await LoomCluster.StartThreeAsync(root, null, [.. Flags, "--backup-keep", "2"]))
        {
            revision = await FillAsync(old, megabytes: 2);
            hash = HashOf(old, old.Nodes[0], revision);
            await UntilAsync(old, () =>
                old.Nodes.All(node => Files($"loom-{node.Name}-*-r{revision}.backup").Length >= 2)
            );

            // The last member has no quorum. Its first failure comes after any backup that had begun before.
            old.Nodes[0].Kill();
            old.Nodes[1].Kill();
            LoomProcess alone = old.Nodes[2];
            await AfterAFailureAsync(old, alone);
            await AfterAFailureAsync(old, alone);
            string[] before = Files("*");
            await AfterAFailureAsync(old, alone);
            Assert.That(Files("*"), Is.EqualTo(before));
            Assert.That(Files($"loom-{alone.Name}-*"), Has.Length.EqualTo(2));
            Assert.That(
                await MetricAsync(alone, LastSuccess),
                Is.EqualTo(TimeOf(LoomBackup.List(Folder).Last(file => file.Member == alone.Name)))
            );
        }

        string backup = LoomBackup.List(Folder).Last(file => file.Member == "south").Path;
        await RunAsync("backup", "test", backup, "--backup-key-file", KeyFile);
        List<LoomProcess> members = [];
        using LoomCluster restored = await LoomCluster.StartThreeAsync(Path.Combine(root, "new"), node =>
        {
            // No member starts before all three are prepared, and a restore needs the addresses of all.
            members.Add(node);
            if (members.Count == 3)
            {
                Task.WaitAll(members.Select(member => RestoreAsync(backup, member, members)));
            }
        });
        Assert.That(restored.Nodes.Select(node => HashOf(restored, node, revision)), Has.All.EqualTo(hash));
        Assert.That(await FillAsync(restored, megabytes: 1), Is.GreaterThan(revision));
        Assert.That(await MetricAsync(restored.Nodes[0], Failures), Is.Null, "these members schedule no backups");
    }

    [Test]
    public async Task A_kill_in_the_middle_of_a_backup_leaves_no_plaintext_and_no_broken_backup()
    {
        using LoomCluster cluster = await LoomCluster.StartOneAsync([.. Flags, "--backup-keep", "2"]);
        LoomProcess node = cluster.Nodes[0];
        long revision = await FillAsync(cluster, megabytes: 24);
        await UntilAsync(cluster, () => Files($"*-r{revision}.backup").Length > 0);

        // The backup may end between the look and the kill. Then the next one is tried.
        for (int tries = 0; node.IsRunning; tries++)
        {
            Assert.That(tries, Is.LessThan(30), "no kill has hit a backup");
            await UntilAsync(cluster, HasPart);
            node.Kill();
            if (!HasPart())
            {
                cluster.Start(node);
            }
        }

        string part = Files("*.part").Single();
        Assert.That(
            Files("*").Select(file => File.ReadAllBytes(file).AsSpan().IndexOf(Secret.Span)),
            Has.All.EqualTo(-1)
        );
        Assert.That(Files("*.backup"), Is.Not.Empty);
        Array.ForEach(Files("*.backup"), file => LoomBackup.TestRestore(file, LoomBackupKeys.Load(KeyFile)));

        cluster.Start(node);
        await cluster.WaitUntilServingAsync();
        revision = await FillAsync(cluster, megabytes: 1);
        await UntilAsync(cluster, () => Files($"*-r{revision}.backup").Length > 0);
        Assert.That(File.Exists(part), Is.False);
        Assert.That(await node.TerminateAsync(), Is.Zero);

        bool HasPart() => Files("*.part").Any(file => new FileInfo(file) is { Exists: true, Length: > 1 << 20 });
    }

    /// <summary>The member does not look at free space here, so its writes really fail.</summary>
    [Test]
    public async Task A_full_disk_of_the_backups_harms_neither_the_member_nor_the_older_backups()
    {
        using SmallDisk disk = SmallDisk.Mount(Folder, 48);
        using LoomCluster cluster = await LoomCluster.StartOneAsync([
            .. Flags,
            "--backup-keep",
            "1",
            "--min-free-disk-bytes",
            "0",
        ]);
        LoomProcess node = cluster.Nodes[0];
        await UntilAsync(cluster, () => Files("*.backup").Length > 0);

        // A backup that ran meanwhile may have freed some blocks, but fewer than the larger state needs.
        disk.Fill();
        long revision = await FillAsync(cluster, megabytes: 3);
        await AfterAFailureAsync(cluster, node);
        string[] before = Files("*.backup");
        await AfterAFailureAsync(cluster, node);

        Assert.That(node.Output(), Does.Contain("No space left"));
        Assert.That(Files("*.backup"), Is.EqualTo(before).And.Length.EqualTo(1));
        Assert.That(
            LoomBackup.TestRestore(before[0], LoomBackupKeys.Load(KeyFile)).Revision.Number,
            Is.LessThan(revision)
        );

        revision = await FillAsync(cluster, megabytes: 1);
        disk.Free();
        await UntilAsync(cluster, () => Files($"*-r{revision}.backup").Length > 0 && !File.Exists(before[0]));
    }

    private static double TimeOf(LoomBackupFile file) => file.Time.ToUnixTimeSeconds();

    private static uint HashOf(LoomCluster cluster, LoomProcess node, long revision) =>
        cluster.Maintenance(node).HashKV(new HashKVRequest { Revision = revision }).Hash;

    /// <summary>Returns the revision of the last put. A put that meets an election is repeated.</summary>
    private static async Task<long> FillAsync(LoomCluster cluster, int megabytes)
    {
        ByteString value = ByteString.CopyFromUtf8(string.Concat(Enumerable.Repeat(Secret.ToStringUtf8(), 34_000)));
        long revision = 0;
        for (int done = 0, failed = 0; done < megabytes; )
        {
            try
            {
                PutRequest put = new() { Key = ByteString.CopyFromUtf8($"key-{done}"), Value = value };
                revision = (await cluster.Kv(cluster.Nodes[0]).PutAsync(put)).Header.Revision;
                done++;
            }
            catch (Grpc.Core.RpcException) when (++failed < 20)
            {
                await cluster.WaitUntilServingAsync();
            }
        }

        await cluster.WaitUntilServingAsync();
        return revision;
    }

    private static async Task<double?> MetricAsync(LoomProcess node, string name) =>
        (await Http.GetStringAsync(new Uri(node.Endpoint + "/metrics")))
            .Split('\n')
            .Where(line => line.StartsWith(name + " ", StringComparison.Ordinal))
            .Select(line => (double?)double.Parse(line[name.Length..], CultureInfo.InvariantCulture))
            .SingleOrDefault();

    private static async Task AfterAFailureAsync(LoomCluster cluster, LoomProcess node)
    {
        double? before = await MetricAsync(node, Failures);
        await UntilAsync(cluster, async () => await MetricAsync(node, Failures) > before, pause: 100);
    }

    private static Task UntilAsync(LoomCluster cluster, Func<bool> condition) =>
        UntilAsync(cluster, () => Task.FromResult(condition()), pause: 5);

    private static async Task UntilAsync(LoomCluster cluster, Func<Task<bool>> condition, int pause)
    {
        Stopwatch waited = Stopwatch.StartNew();
        while (!await condition())
        {
            Assert.That(waited.Elapsed, Is.LessThan(TimeSpan.FromMinutes(3)), cluster.Outputs);
            await Task.Delay(pause);
        }
    }

    private static async Task RunAsync(params string[] arguments)
    {
        string[] command = NodeProgram.Command(NodeProgram.Today, arguments);
        using WatchedProcess process = new();
        process.Start(command[0], command[1..]);
        for (int tries = 0; process.IsRunning && tries < 6_000; tries++)
        {
            await Task.Delay(30).ConfigureAwait(false);
        }

        Assert.That(process.ExitCode, Is.Zero, () => process.Tail(20));
    }

    private Task RestoreAsync(string backup, LoomProcess member, List<LoomProcess> all) =>
        RunAsync(
            "restore",
            backup,
            $"--backup-key-file={KeyFile}",
            "--bump-revision=0",
            $"--name={member.Name}",
            $"--data-dir={member.DataDirectory}",
            $"--initial-cluster={string.Join(',', all.Select(node => node.ClusterEntry))}",
            "--initial-cluster-token=scenarios"
        );

    private string[] Files(string pattern) =>
        Directory.Exists(Folder) ? [.. Directory.GetFiles(Folder, pattern).Order(StringComparer.Ordinal)] : [];
}
