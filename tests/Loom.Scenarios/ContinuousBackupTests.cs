using System.Globalization;
using Google.Protobuf;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Continuous, encrypted backups of real processes: killed, on a full disk, and restored.</summary>
[Category(Tier.Slow)]
public sealed class ContinuousBackupTests
{
    private const string Failures = "loom_backup_failures_total";

    private static readonly ByteString Secret = ByteString.CopyFromUtf8("a value that must not be seen. ");
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private string root = "";

    private string Folder => Path.Combine(root, "backups");

    private string KeyFile => Path.Combine(root, "key");

    private string[] Flags => ["--backup-dir", Folder, "--backup-key-file", KeyFile];

    [SetUp]
    public async Task CreateRootAsync()
    {
        root = Directory.CreateTempSubdirectory("loom-backups-").FullName;
        await RunAsync("backup", "key", KeyFile);
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_cluster_is_restored_from_its_archive()
    {
        long revision;
        uint hash;
        using (ProcessCluster old = await Clusters.NewThree(root, Flags).ServeAsync())
        {
            revision = await FillAsync(old, megabytes: 2);
            hash = HashOf(old.Members[0], revision);
            await ArchivedAsync(old, revision);
        }

        await RunAsync("backup", "test", Folder, "--backup-key-file", KeyFile);
        using ProcessCluster restored = Clusters.NewThree(Path.Combine(root, "new"));
        string[] restore =
        [
            "backup",
            "restore",
            Folder,
            $"--rev={revision}",
            $"--backup-key-file={KeyFile}",
            "--bump-revision=0",
        ];
        await Task.WhenAll(restored.Members.Select(member => RunAsync([.. restore, .. restored.FlagsOf(member)])));
        await restored.ServeAsync();
        Assert.That(restored.Members.Select(node => HashOf(node, revision)), Has.All.EqualTo(hash));
        Assert.That(await FillAsync(restored, megabytes: 1), Is.GreaterThan(revision));
        Assert.That(
            await MetricAsync(restored.Members[0], Failures),
            Is.Null,
            "these members have no place for backups"
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_kill_in_the_middle_of_a_backup_leaves_no_plaintext_and_no_broken_backup()
    {
        using ProcessCluster cluster = await Clusters.OneAsync(Flags);
        MemberProcess node = cluster.Members[0];
        long revision = await FillAsync(cluster, megabytes: 24);
        await ArchivedAsync(cluster, revision);

        // The backup may end between the look and the kill. Then the next one is tried.
        for (int tries = 0; node.IsRunning; tries++)
        {
            Assert.That(tries, Is.LessThan(30), "no kill has hit a backup");
            node.Kill();
            Array.ForEach(Files("*.base"), File.Delete);
            cluster.Start(node);
            await UntilAsync(cluster, () => HasPart() || Files("*.base").Length > 0);
            node.Kill();
            if (!HasPart())
            {
                cluster.Start(node);
            }
        }

        string part = Files("*.base.part").Single();
        Assert.That(
            Files("*").Select(file => File.ReadAllBytes(file).AsSpan().IndexOf(Secret.Span)),
            Has.All.EqualTo(-1)
        );
        Assert.That(Files("*.base"), Is.Empty);

        cluster.Start(node);
        await cluster.WaitUntilServingAsync();
        revision = await FillAsync(cluster, megabytes: 1);
        await ArchivedAsync(cluster, revision);
        Assert.That(File.Exists(part), Is.False);
        await RunAsync("backup", "test", Folder, "--backup-key-file", KeyFile);
        Assert.That(await node.TerminateAsync(), Is.Zero);

        bool HasPart() => Files("*.base.part").Any(file => new FileInfo(file) is { Exists: true, Length: > 1 << 20 });
    }

    /// <summary>The member does not look at free space here, so its writes really fail.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_full_disk_of_the_backups_harms_neither_the_member_nor_the_older_backups()
    {
        using SmallDisk disk = SmallDisk.Mount(Folder, 48);
        using ProcessCluster cluster = await Clusters.OneAsync([.. Flags, "--min-free-disk-bytes", "0"]);
        MemberProcess node = cluster.Members[0];
        await cluster.Members[0].Kv().PutAsync(new PutRequest { Key = Secret });
        await ArchivedAsync(cluster, 2);

        disk.Fill();
        long revision = await FillAsync(cluster, megabytes: 3);
        await AfterAFailureAsync(cluster, node);
        await cluster.UntilAsync(async () => await MetricAsync(node, "loom_backup_unarchived_seconds") > 3);

        Assert.That(node.Tail(), Does.Contain("No space left"));
        Assert.That(
            (await LoomBackup.TestRestoreAsync(Folder, LoomBackupKeys.Load(KeyFile))).Revision.Number,
            Is.LessThan(revision)
        );

        revision = await FillAsync(cluster, megabytes: 1);
        disk.Free();
        await ArchivedAsync(cluster, revision);
        Assert.That(await LoomBackup.ListAsync(Folder), Has.Count.EqualTo(1), "the archive has no gap");
    }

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

    private Task ArchivedAsync(ProcessCluster cluster, long revision) =>
        UntilAsync(cluster, () => Files("*.base").Length > 0 && Files($"*-r{revision}-*.log").Length > 0);

    private string[] Files(string pattern) =>
        Directory.Exists(Folder) ? [.. Directory.GetFiles(Folder, pattern).Order(StringComparer.Ordinal)] : [];
}
