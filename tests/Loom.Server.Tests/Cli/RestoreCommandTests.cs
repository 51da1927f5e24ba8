using System.Diagnostics;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Backup and restore as an operator does them: real processes, the command line, and an old cluster that is gone.
/// </summary>
[TestFixture]
internal sealed class RestoreCommandTests
{
    private const int Keys = 200;
    private readonly string oldRoot = Directory.CreateTempSubdirectory("loom-restore-old-").FullName;
    private string root = "";

    /// <summary>Of the old cluster, with its revision and its hash. All tests read it.</summary>
    private string file = "";
    private long revision;
    private uint oldHash;

    [OneTimeTearDown]
    public void RemoveOldRoot() => Directory.Delete(oldRoot, recursive: true);

    [SetUp]
    public void MakeRoot() => root = Directory.CreateTempSubdirectory("loom-restore-").FullName;

    [TearDown]
    public void RemoveRoot() => Directory.Delete(root, recursive: true);

    [TestCase("loom-cluster", true)]
    [TestCase("second", false)]
    public async Task The_token_of_the_old_cluster_is_named(string token, bool warns)
    {
        CommandRun run = await CommandRun.OfAsync(
            "backup",
            "restore",
            file,
            "--data-dir",
            Path.Combine(root, "new"),
            "--name",
            "other",
            "--initial-cluster",
            "other=http://127.0.0.1:1",
            "--initial-cluster-token",
            token,
            "--dry-run"
        );
        Assert.That(
            (run.Code, run.Error.Contains("has kept the token of its original", StringComparison.Ordinal)),
            Is.EqualTo((0, warns)),
            run.Error
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task One_node_is_restored_and_serves_on()
    {
        string data = Path.Combine(root, "new");
        CommandRun dry = await CommandRun.OfAsync(
            "backup",
            "restore",
            file,
            "--data-dir",
            data,
            "--name",
            "n1",
            "--dry-run",
            "-o",
            "json"
        );
        Assert.That((dry.Code, Directory.Exists(data)), Is.EqualTo((0, false)));
        Assert.That(
            dry.Error,
            Does.Match(
                "^warning: the new cluster is a copy.*\nnote: .*loom resume\nnote: dry run, nothing was written\n$"
            )
        );
        CommandRun run = await CommandRun.OfAsync(
            "backup",
            "restore",
            file,
            "--data-dir",
            data,
            "--name",
            "n1",
            "-o",
            "json"
        );
        string notes = dry.Error.Replace(
            "dry run, nothing was written",
            "start it with: loom serve and the same options. For an application, make this directory its DataDirectory",
            StringComparison.Ordinal
        );
        Assert.That((run.Code, run.Error), Is.EqualTo((0, notes)));
        Assert.That(
            run.Output.Replace("\"dry_run\":false", "\"dry_run\":true", StringComparison.Ordinal),
            Is.EqualTo(dry.Output)
        );
        using JsonDocument json = JsonDocument.Parse(run.Output);
        Assert.That(json.RootElement.GetProperty("revision").GetInt64(), Is.EqualTo(revision + 1_000_000_000));
        Assert.That((await CommandRun.OfAsync("verify", data)).Output, Does.Contain("starts\tyes: "));

        CommandRun twice = await CommandRun.OfAsync("backup", "restore", file, "--data-dir", data, "--name", "n1");
        Assert.That(twice.Code, Is.EqualTo(1));
        Assert.That(
            twice.Error,
            Does.StartWith("error LOOM1025: ")
                .And.Contain(data)
                .And.Contain("Nothing was changed")
                .And.Contain("another name")
                .And.Not.Contain("hint:")
        );

        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess serve = NodeProgram.Serve(
            root,
            ["--data-dir", data, "--name", "n1", "--listen-client-urls", url]
        );
        await serve.WaitUntilReadyAsync();
        using GrpcChannel channel = GrpcChannel.ForAddress(url);
        KV.KVClient kv = new(channel);
        RangeResponse all = await kv.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) }
        );
        Assert.That((all.Count, all.Header.Revision), Is.EqualTo((Keys, revision + 1_000_000_000)));
        Assert.That(all.Kvs.Select(pair => (pair.Version, pair.Value.ToStringUtf8())), Is.All.EqualTo((2, "second")));
        using JsonDocument status = JsonDocument.Parse(
            (await CommandRun.OfAsync("status", "--endpoints", url, "-o", "json")).Output
        );
        Assert.That(
            status.RootElement.GetProperty("members")[0].GetProperty("report").GetProperty("epoch").GetInt64(),
            Is.EqualTo(1)
        );
        RpcException old = Assert.Throws<RpcException>(() =>
            kv.Range(new RangeRequest { Key = ByteString.CopyFromUtf8("a"), Revision = revision })
        )!;
        Assert.That(old.Status.Detail, Is.EqualTo("etcdserver: mvcc: required revision has been compacted"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Three_nodes_and_a_standby_are_restored_from_one_file()
    {
        ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south", "south2@south/standby"], root);
        foreach (string name in cluster.Names)
        {
            CommandRun run = await cluster.RestoreAsync(file, name, "--bump-revision", "0");
            Assert.That(run.Code, Is.Zero, run.Error);
        }

        using (cluster)
        {
            await cluster.StartAsync();
            HashKVResponse[] hashes =
            [
                .. cluster.Names.Select(name =>
                    new Maintenance.MaintenanceClient(cluster[name].Channel).HashKV(
                        new HashKVRequest { Revision = revision }
                    )
                ),
            ];
            Assert.That(hashes.Select(h => h.Hash).Distinct().Count(), Is.EqualTo(1));
            Assert.That(hashes[0].Hash, Is.EqualTo(oldHash));
            PutResponse put = await new KV.KVClient(cluster["south2"].Channel).PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("new"), Value = ByteString.CopyFromUtf8("v") }
            );
            Assert.That(put.Header.Revision, Is.EqualTo(revision + 1));
            foreach (string name in cluster.Names)
            {
                RangeResponse range = await new KV.KVClient(cluster[name].Channel).RangeAsync(
                    new RangeRequest
                    {
                        Key = ByteString.CopyFrom(0),
                        RangeEnd = ByteString.CopyFrom(0),
                        CountOnly = true,
                    }
                );
                Assert.That(range.Count, Is.EqualTo(Keys + 1), name);
            }
        }
    }

    /// <summary>
    /// E1, S8: it begins from the backup no longer, but from what the others hand it, with what was written since.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_member_of_a_restored_cluster_that_loses_its_disk_is_filled_again()
    {
        ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        foreach (string name in cluster.Names)
        {
            Assert.That((await cluster.RestoreAsync(file, name, "--bump-revision", "0")).Code, Is.Zero);
            cluster.Start(name);
        }

        using (cluster)
        {
            await cluster.WaitUntilReadyAsync();
            KV.KVClient kv = new(cluster["east1"].Channel);
            await kv.PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("since"), Value = ByteString.CopyFromUtf8("restored") }
            );
            ulong[] old = await IdsAsync(cluster, "west1");

            cluster["west1"].Kill();
            Directory.Delete(cluster["west1"].DataDirectory, recursive: true);
            Stopwatch clock = Stopwatch.StartNew();
            cluster.Start("west1");
            await cluster.UntilAsync(async () => await IdsAsync(cluster, "west1") is [var id] && id != old[0]);
            await cluster.WaitUntilReadyAsync();
            TestContext.Out.WriteLine($"whole after {clock.Elapsed.TotalSeconds:F1} s");
            KV.KVClient filled = new(cluster["west1"].Channel);
            PutResponse put = await filled.PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("after"), Value = ByteString.CopyFromUtf8("v") }
            );
            Assert.That(put.Header.Revision, Is.EqualTo(revision + 2));
            Assert.That(await HashesAsync(cluster, revision + 2), Has.Exactly(1).Items);

            // And with it the cluster does without another: it counts again.
            cluster["south1"].Kill();
            put = await filled.PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("after"), Value = ByteString.CopyFromUtf8("w") }
            );
            Assert.That(put.Header.Revision, Is.EqualTo(revision + 3));
        }
    }

    /// <summary>One from a backup that was taken later, one not restored at all.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Who_was_not_restored_from_the_same_file_is_refused_by_name()
    {
        string other = await BackupAsync(keys: 2, bytes: 1);
        ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        Assert.That((await cluster.RestoreAsync(file, "east1")).Code, Is.Zero);
        Assert.That((await cluster.RestoreAsync(other, "west1")).Code, Is.Zero);
        using (cluster)
        {
            foreach (string name in cluster.Names)
            {
                cluster.Start(name);
            }

            await cluster["east1"]
                .WaitUntilSaysAsync("west1 and east1 were restored from different backups, or in different ways");
            await cluster["west1"]
                .WaitUntilSaysAsync("east1 and west1 were restored from different backups, or in different ways");
            await cluster["east1"].WaitUntilSaysAsync("east1 was restored from a backup and south1 was not");
            await cluster["south1"]
                .WaitUntilSaysAsync(
                    "east1 was restored from a backup and south1 was not; restore all members of one cluster from the same file, with the same options"
                );
            await Task.Delay(2000);
            Assert.That(cluster.Members.Select(member => member.Error), Has.None.Contains("ready:"), "no node serves");
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Another_bump_is_another_state()
    {
        ProcessCluster cluster = new(["east1@east", "west1@west"], root);
        Assert.That((await cluster.RestoreAsync(file, "east1")).Code, Is.Zero);
        Assert.That((await cluster.RestoreAsync(file, "west1", "--bump-revision", "5")).Code, Is.Zero);
        using (cluster)
        {
            cluster.Start("east1");
            cluster.Start("west1");
            await cluster["east1"].WaitUntilSaysAsync("were restored from different backups, or in different ways");
        }
    }

    /// <summary>The members are only named: whoever serves them needs the certificates.</summary>
    [Test]
    public async Task Members_with_tls_are_restored_without_certificates()
    {
        CommandRun run = await CommandRun.OfAsync(
            "backup",
            "restore",
            file,
            "--data-dir",
            Path.Combine(root, "a1"),
            "--name",
            "a1",
            "--initial-cluster",
            "a1@east=https://127.0.0.1:1,b1@west=https://127.0.0.1:2,c1@south=https://127.0.0.1:3"
        );
        Assert.That(run.Code, Is.Zero, run.Error);
    }

    [TestCase("--name", "x1", "error: this member's name 'x1' is not in --initial-cluster (a1)")]
    [TestCase("--datacenter", "north", "error: --datacenter is north")]
    [TestCase("--bump-revision", "-1", "error LOOM1001: the revision 401 cannot be raised by -1.")]
    [TestCase("--mark-compacted", "--bump-revision=0", "error: --mark-compacted goes with a raised revision")]
    public async Task Options_that_cannot_be_are_refused(string option, string value, string expected)
    {
        string data = Path.Combine(root, "data");
        string[] name = option == "--name" ? [] : ["--name", "a1"];
        CommandRun run = await CommandRun.OfAsync([
            "backup",
            "restore",
            file,
            "--data-dir",
            data,
            "--initial-cluster",
            "a1@east=http://127.0.0.1:1",
            .. name,
            option,
            value,
        ]);
        Assert.That(run.Code, Is.Not.Zero);
        Assert.That(run.Error, Does.StartWith(expected));
        Assert.That(Directory.Exists(data), Is.False);
    }

    /// <summary>Killed at points that are spread over the time of a whole one.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_restore_that_is_killed_leaves_what_is_refused_or_free_never_a_part_of_the_state()
    {
        const int Keys = 3000;
        int kills = TestRun.IsThorough ? 12 : 4;
        string large = await BackupAsync(Keys, bytes: 8_000);
        Stopwatch clock = Stopwatch.StartNew();
        using (Process whole = StartRestore(large, "whole"))
        {
            await whole.WaitForExitAsync();
            Assert.That(whole.ExitCode, Is.Zero);
        }

        TimeSpan time = clock.Elapsed;
        SortedDictionary<string, int> met = new(StringComparer.Ordinal);

        // On a machine that is busier than it was for the whole one, the middle of it comes later.
        for (int round = 0; round < kills || (round < 40 && !met.ContainsKey("refused")); round++)
        {
            string name = $"killed-{round}",
                data = Path.Combine(root, name);
            using Process restore = StartRestore(large, name);
            await Task.Delay(time * (4 + (12 * (round % kills) / kills)) / 16);
            restore.Kill();
            await restore.WaitForExitAsync();
            string found = await OpenAsync(data, Keys);
            met[found] = met.GetValueOrDefault(found) + 1;
            if (found == "refused" && met[found] == 1)
            {
                // The same command is enough, as for a Job that Kubernetes starts again.
                using Process again = StartRestore(large, name);
                await again.WaitForExitAsync();
                Assert.That(await OpenAsync(data, Keys), Is.EqualTo("whole"));
            }

            if (Directory.Exists(data))
            {
                Directory.Delete(data, recursive: true);
            }
        }

        TestContext.Out.WriteLine(string.Join(", ", met.Select(m => $"{m.Key} {m.Value}")));
        Assert.That(met.Keys, Is.SubsetOf((string[])["free", "refused", "whole"]));
        Assert.That(met, Does.ContainKey("refused"), "at least once it was killed in the middle");
    }

    /// <summary>Two, while one takes the place of the other.</summary>
    private static async Task<ulong[]> IdsAsync(ProcessCluster cluster, string name)
    {
        MemberListResponse list = await new Cluster.ClusterClient(cluster["east1"].Channel).MemberListAsync(
            new MemberListRequest()
        );
        return [.. list.Members.Where(member => member.Name == name).Select(member => member.ID)];
    }

    /// <summary>The different ones.</summary>
    private static async Task<IEnumerable<uint>> HashesAsync(ProcessCluster cluster, long revision)
    {
        SortedSet<uint> hashes = [];
        foreach (string name in cluster.Names)
        {
            // A linearizable read first: HashKV answers from what is applied.
            _ = await new KV.KVClient(cluster[name].Channel).RangeAsync(
                new RangeRequest { Key = ByteString.CopyFromUtf8("since") }
            );
            hashes.Add(
                (
                    await new Maintenance.MaintenanceClient(cluster[name].Channel).HashKVAsync(
                        new HashKVRequest { Revision = revision }
                    )
                ).Hash
            );
        }

        return hashes;
    }

    private Process StartRestore(string backup, string name) =>
        CommandRun.Start("backup", "restore", backup, "--data-dir", Path.Combine(root, name));

    private static async Task<string> OpenAsync(string data, int keys)
    {
        if (Raft.RaftRestoration.IsFree(data))
        {
            return "free";
        }

        try
        {
            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = data });
            return store.Status.KeyCount == keys ? "whole" : $"{store.Status.KeyCount} keys";
        }
        catch (LoomException refusal) when (refusal.Message.Contains("did not finish", StringComparison.Ordinal))
        {
            return "refused";
        }
    }

    /// <summary>Of a store that has nothing in common with the old cluster.</summary>
    private async Task<string> BackupAsync(int keys, int bytes)
    {
        string path = Path.Combine(root, "other");
        await using TestNode node = await TestNode.StartAsync();
        foreach (int[] some in Enumerable.Range(0, keys).Chunk(100))
        {
            await Task.WhenAll(some.Select(i => node.Store.PutAsync(BitConverter.GetBytes(i), new byte[bytes])));
        }

        Assert.That((await CommandRun.OfAsync("backup", "save", path, "--endpoints", node.Endpoint)).Code, Is.Zero);
        return path;
    }

    /// <summary>A cluster that is backed up and stopped.</summary>
    [OneTimeSetUp]
    public async Task BackUpOldClusterAsync()
    {
        file = Path.Combine(oldRoot, "backup");
        string url = $"http://127.0.0.1:{FreePorts.Take()}",
            data = Path.Combine(oldRoot, "data");
        using WatchedProcess serve = NodeProgram.Serve(oldRoot, ["--data-dir", data, "--listen-client-urls", url]);
        await serve.WaitUntilReadyAsync();
        using GrpcChannel channel = GrpcChannel.ForAddress(url);
        KV.KVClient kv = new(channel);
        foreach (string value in (string[])["first", "second"])
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, Keys)
                    .Select(i =>
                        kv.PutAsync(
                            new PutRequest
                            {
                                Key = ByteString.CopyFromUtf8($"key-{i:d4}"),
                                Value = ByteString.CopyFromUtf8(value),
                            }
                        ).ResponseAsync
                    )
            );
        }

        HashKVResponse hash = await new Maintenance.MaintenanceClient(channel).HashKVAsync(new HashKVRequest());
        oldHash = hash.Hash;
        CommandRun run = await CommandRun.OfAsync("backup", "save", file, "--endpoints", url["http://".Length..]);
        Assert.That(run.Code, Is.Zero, run.Error);
        await serve.TerminateAsync();
        revision = hash.Header.Revision;
    }
}
