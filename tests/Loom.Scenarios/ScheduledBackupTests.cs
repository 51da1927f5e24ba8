using System.Globalization;
using Google.Protobuf;
using Loom.Client.Protos.Etcd;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Scheduled, encrypted backups of real processes: killed, cut off, on a full disk, and restored.</summary>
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
        using (ProcessCluster old = await Clusters.NewThree(root, [.. Flags, "--backup-keep", "2"]).ServeAsync())
        {
            revision = await FillAsync(old, megabytes: 2);
            hash = HashOf(old.Members[0], revision);
            await UntilAsync(old, () =>
                old.Members.All(node => Files($"loom-{node.Name}-*-r{revision}.backup").Length >= 2)
            );

            // The last member has no quorum. Its first failure comes after any backup that had begun before.
            old.Members[0].Kill();
            old.Members[1].Kill();
            MemberProcess alone = old.Members[2];
            await AfterAFailureAsync(old, alone);
            await AfterAFailureAsync(old, alone);
            string[] before = Files("*");
            await AfterAFailureAsync(old, alone);
            Assert.That(Files("*"), Is.EqualTo(before));
            Assert.That(Files($"loom-{alone.Name}-*"), Has.Length.EqualTo(2));
            Assert.That(
                await MetricAsync(alone, LastSuccess),
                Is.EqualTo(TimeOf((await LoomBackup.ListAsync(Folder)).Last(file => file.MemberName == alone.Name)))
            );
        }

        string backup = (await LoomBackup.ListAsync(Folder)).Last(file => file.MemberName == "south").Path;
        await RunAsync("backup", "test", backup, "--backup-key-file", KeyFile);
        using ProcessCluster restored = Clusters.NewThree(Path.Combine(root, "new"));
        string[] restore = ["backup", "restore", backup, $"--backup-key-file={KeyFile}", "--bump-revision=0"];
        await Task.WhenAll(restored.Members.Select(member => RunAsync([.. restore, .. restored.FlagsOf(member)])));
        await restored.ServeAsync();
        Assert.That(restored.Members.Select(node => HashOf(node, revision)), Has.All.EqualTo(hash));
        Assert.That(await FillAsync(restored, megabytes: 1), Is.GreaterThan(revision));
        Assert.That(await MetricAsync(restored.Members[0], Failures), Is.Null, "these members schedule no backups");
    }

    [Test]
    public async Task A_kill_in_the_middle_of_a_backup_leaves_no_plaintext_and_no_broken_backup()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([.. Flags, "--backup-keep", "2"]);
        MemberProcess node = cluster.Members[0];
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
        foreach (string file in Files("*.backup"))
        {
            await LoomBackup.TestRestoreAsync(file, LoomBackupKeys.Load(KeyFile));
        }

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
        using ProcessCluster cluster = await Clusters.OneAsync([
            .. Flags,
            "--backup-keep",
            "1",
            "--min-free-disk-bytes",
            "0",
        ]);
        MemberProcess node = cluster.Members[0];
        await cluster.Members[0].Kv().PutAsync(new PutRequest { Key = Secret });
        await UntilAsync(cluster, () => Files("*.backup").Length > 0);

        // A backup that ran meanwhile may have freed some blocks, but fewer than the larger state needs.
        disk.Fill();
        long revision = await FillAsync(cluster, megabytes: 3);
        await AfterAFailureAsync(cluster, node);
        string[] before = Files("*.backup");
        await AfterAFailureAsync(cluster, node);

        Assert.That(node.Tail(), Does.Contain("No space left"));
        Assert.That(Files("*.backup"), Is.EqualTo(before).And.Length.EqualTo(1));
        Assert.That(
            (await LoomBackup.TestRestoreAsync(before[0], LoomBackupKeys.Load(KeyFile))).Revision.Number,
            Is.LessThan(revision)
        );

        revision = await FillAsync(cluster, megabytes: 1);
        disk.Free();
        await UntilAsync(cluster, () => Files($"*-r{revision}.backup").Length > 0 && !File.Exists(before[0]));
    }

    private static double TimeOf(LoomBackupFile file) => file.Time.ToUnixTimeSeconds();

    private static uint HashOf(MemberProcess node, long revision) =>
        node.Maintenance().HashKV(new HashKVRequest { Revision = revision }).Hash;

    /// <summary>Returns the revision of the last put. A put that meets an election is repeated.</summary>
    private static async Task<long> FillAsync(ProcessCluster cluster, int megabytes)
    {
        ByteString value = ByteString.CopyFromUtf8(string.Concat(Enumerable.Repeat(Secret.ToStringUtf8(), 34_000)));
        long revision = 0;
        for (int done = 0, failed = 0; done < megabytes; )
        {
            try
            {
                PutRequest put = new() { Key = ByteString.CopyFromUtf8($"key-{done}"), Value = value };
                revision = (await cluster.Members[0].Kv().PutAsync(put)).Header.Revision;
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

    private static async Task<double?> MetricAsync(MemberProcess node, string name) =>
        (await Http.GetStringAsync(new Uri(node.ClientUrl + "/metrics")))
            .Split('\n')
            .Where(line => line.StartsWith(name + " ", StringComparison.Ordinal))
            .Select(line => (double?)double.Parse(line[name.Length..], CultureInfo.InvariantCulture))
            .SingleOrDefault();

    private static async Task AfterAFailureAsync(ProcessCluster cluster, MemberProcess node)
    {
        double? before = await MetricAsync(node, Failures);
        await cluster.UntilAsync(async () => await MetricAsync(node, Failures) > before);
    }

    private static Task UntilAsync(ProcessCluster cluster, Func<bool> condition) =>
        Wait.UntilAsync(condition, cluster.Outputs);

    private static async Task RunAsync(params string[] arguments)
    {
        using WatchedProcess process = new();
        process.Start(NodeProgram.StartInfo(NodeProgram.Command(NodeProgram.Today, arguments)));
        Assert.That(await process.WaitForExitAsync(), Is.Zero, () => process.Tail(20));
    }

    private string[] Files(string pattern) =>
        Directory.Exists(Folder) ? [.. Directory.GetFiles(Folder, pattern).Order(StringComparer.Ordinal)] : [];
}
