using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Two of three datacenters are lost for good. What docs/operate/lost-majority.md says is done here, with real
/// processes.
/// </summary>
[TestFixture]
internal sealed partial class RecoverCommandTests
{
    private const int Keys = 200;

    /// <summary>A member that was alone needs no recovery.</summary>
    private const string AcceptRisk = "--accept-risk=test";
    private string root = "";

    [SetUp]
    public void MakeRoot() => root = Directory.CreateTempSubdirectory("loom-recover-").FullName;

    [TearDown]
    public void RemoveRoot() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task The_runbook_leads_from_two_lost_datacenters_to_a_cluster_that_takes_writes()
    {
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south", "south2@south/standby"], root);
        long revision = await LoseTwoDatacentersAsync(cluster);
        Queue<string> steps = new(Runbook());

        // On each machine a report, and all of them compared on one.
        string[] reports = [Path.Combine(root, "south1.json"), Path.Combine(root, "south2.json")];
        (string, string)[] named = [("NAME.json", reports[0]), ("OTHER.json", reports[1]), ("NAMES", "east1,west1")];
        string examine = steps.Dequeue();
        foreach (string name in (string[])["south1", "south2"])
        {
            CommandRun examined = await RunAsync(examine.Split(" > ")[0], ("DIR", cluster[name].DataDirectory));
            await File.WriteAllTextAsync(Path.Combine(root, name + ".json"), examined.Output);
        }

        CommandRun compared = await RunAsync(steps.Dequeue(), named);
        Assert.That(
            compared.Output,
            Does.Contain(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"may be lost\tacknowledged writes after revision {revision}: east1 and west1 could acknowledge them without these directories"
                )
            )
        );
        string best = BestDirectory().Match(compared.Output).Groups["path"].Value;
        Assert.That(
            compared.Error,
            Does.Contain(
                $"nothing was changed. Next, on {Environment.MachineName}: loom recover {best} south1.json south2.json --lost east1,west1 --data-dir NEW"
            )
        );

        // There the new cluster, whose member is served with the flags that it always had.
        string made = Path.Combine(root, "new");
        CommandRun recovered = await RunAsync(steps.Dequeue(), [("DIR", best), ("NEW", made), .. named]);
        string survivor = best == cluster["south1"].DataDirectory ? "south1" : "south2";
        Assert.That(recovered.Error, Does.Contain($"start {survivor} as before, but with --data-dir {made}"));
        Assert.That(steps.Dequeue(), Is.EqualTo("loom serve --data-dir NEW"));
        Assert.That(steps, Is.Empty);
        cluster[survivor].DataDirectory = made;
        cluster.Start(survivor, "--initial-cluster-state", "existing");
        await cluster.WaitUntilReadyAsync();
        await RequireWholeAsync(cluster, survivor, revision);
        await GrowAsync(cluster, survivor);
    }

    /// <summary>South1 stops getting writes, and the other two go on before they are lost. No command names the archive.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task The_runbook_loses_no_write_that_the_archive_has()
    {
        string archive = Path.Combine(root, "archive");
        string key = Path.Combine(root, "key");
        LoomBackupKeys keys = LoomBackupKeys.Create(key);
        string[] flags = ["--backup-dir", archive, "--backup-key-file", key];
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        await cluster.StartAsync(flags);
        await PutAsync("south1", 0, 49);
        await cluster["south1"].TerminateAsync();
        await PutAsync("east1", 49, 202);
        cluster.KillAll();

        Queue<string> steps = new(Runbook());
        string report = Path.Combine(root, "south1.json");
        string made = Path.Combine(root, "new");
        (string, string)[] named =
        [
            ("DIR", cluster["south1"].DataDirectory),
            ("NAME.json", report),
            ("OTHER.json", report),
            ("NAMES", "east1,west1"),
            ("NEW", made),
        ];
        await File.WriteAllTextAsync(report, (await RunAsync(steps.Dequeue().Split(" > ")[0], named)).Output);
        Assert.That((await RunAsync(steps.Dequeue(), named)).Output, Does.Contain($"best\tthe archive in {archive}"));

        // An archive that is out of reach stops the command, and so does a key file that is gone.
        string[] blind = ["recover", cluster["south1"].DataDirectory, "--lost=east1,west1", "--data-dir", made];
        File.Move(key, key + ".copy");
        Assert.That(
            (await CommandRun.OfAsync(blind)).Error,
            Does.Contain("may hold more").And.Contain("--without-archive")
        );
        Assert.That(
            (await CommandRun.OfAsync([.. blind, "--without-archive"])).Error,
            Does.Contain("encrypts its backups")
        );
        File.Move(key + ".copy", key);
        Directory.Move(archive, archive + "-moved");
        Assert.That((await CommandRun.OfAsync([.. blind, "--dry-run"])).Error, Does.Contain("--archive PLACE"));
        CommandRun moved = await CommandRun.OfAsync([.. blind, "--dry-run", "--archive", archive + "-moved"]);
        Assert.That(moved.Error, Does.Contain($"would be made from {archive}-moved"));
        Directory.Move(archive + "-moved", archive);

        string[] lines = (await RunAsync(steps.Dequeue(), named)).Output.Split('\n');
        Assert.That(lines, Has.One.StartsWith($"directory\t{cluster["south1"].DataDirectory} "));
        Assert.That(lines, Has.None.StartsWith("not seen"));
        cluster["south1"].DataDirectory = made;
        cluster.Start("south1", flags);
        await cluster.WaitUntilReadyAsync();
        Assert.That((await new KV.KVClient(cluster["south1"].Channel).RangeAsync(All())).Count, Is.EqualTo(251));
        Assert.That((await LoomBackup.VerifyAsync(made + ".backup", keys)).EncryptionKeyId, Is.EqualTo(keys.Ids[0]));
        await cluster["south1"].WaitUntilSaysAsync("is written and verified");

        async Task PutAsync(string member, int first, int count)
        {
            KV.KVClient kv = new(cluster[member].Channel);
            PutResponse[] puts = await Task.WhenAll(
                Enumerable.Range(first, count).Select(i => kv.PutAsync(Put($"key-{i:d4}")).ResponseAsync)
            );
            string piece = $"*-r{puts.Max(put => put.Header.Revision)}-*.log";
            bool Has(string pattern) => Directory.Exists(archive) && Directory.GetFiles(archive, pattern).Length > 0;
            await Wait.UntilAsync(() => Has("*.base") && Has(piece), cluster.Outputs);
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task With_a_backup_folder_for_each_member_the_output_leads_to_those_of_the_lost_members()
    {
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        foreach (string name in cluster.Names)
        {
            cluster.Start(name, "--backup-dir", FolderOf(name));
        }

        await cluster.WaitUntilReadyAsync();
        await PutArchivedAsync(cluster, "south1", "early", FolderOf("south1"));
        await cluster["south1"].TerminateAsync();
        await PutArchivedAsync(cluster, "east1", "late", FolderOf("east1"));
        cluster.KillAll();

        string[] recover = ["recover", cluster["south1"].DataDirectory, "--lost=east1,west1"];
        Assert.That(
            (await CommandRun.OfAsync(recover)).Output,
            Does.Match("may be lost\t.*check each with --archive PLACE")
        );
        Assert.That(
            (await CommandRun.OfAsync([.. recover, "--archive", FolderOf("east1")])).Output,
            Does.Contain($"best\tthe archive in {FolderOf("east1")}").And.Contain("every write up to revision 3")
        );

        string FolderOf(string name) => Path.Combine(root, name + "-archive");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_restore_that_a_recovered_member_advises_stops_that_member()
    {
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        string archive = Path.Combine(root, "archive");
        string made = Path.Combine(root, "new");
        await cluster.StartAsync("--backup-dir", archive);
        await PutArchivedAsync(cluster, "south1", "early", archive);
        await cluster["south1"].TerminateAsync();
        await PutArchivedAsync(cluster, "east1", "late", archive);
        cluster.KillAll();
        await RunAsync(
            $"loom recover {cluster["south1"].DataDirectory} --lost east1,west1 --without-archive --data-dir {made}"
        );
        cluster["south1"].DataDirectory = made;
        cluster.Start("south1", "--backup-dir", archive);
        await cluster["south1"].WaitUntilSaysAsync("To give them up");
        string[] advised = ["--backup-dir", archive, .. RestoreFlags(cluster["south1"].Error)];
        cluster.KillAll();

        foreach (string name in cluster.Names)
        {
            cluster[name].DataDirectory = Path.Combine(root, name + "-restored");
        }

        await cluster.StartAsync(advised);
        Assert.That((await new KV.KVClient(cluster["east1"].Channel).RangeAsync(All())).Count, Is.EqualTo(2));
        cluster["south1"].Kill();
        cluster["south1"].DataDirectory = made;
        cluster.Start("south1");
        await Wait.UntilAsync(() => File.Exists(Path.Combine(made, "replaced")), cluster.Outputs);
    }

    /// <summary>The only member goes on from an old copy of its disk.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_directory_that_has_forked_from_the_archive_is_named_and_both_choices_work()
    {
        using ProcessCluster cluster = new(["south1@south"], root);
        string archive = Path.Combine(root, "archive");
        string copy = Path.Combine(root, "copy");
        await cluster.StartAsync("--backup-dir", archive);
        await PutArchivedAsync(cluster, "south1", "both", archive);
        Interop.Run("cp", ["-a", cluster["south1"].DataDirectory, copy]);
        await PutArchivedAsync(cluster, "south1", "archived", archive);
        cluster.KillAll();
        cluster["south1"].DataDirectory = copy;
        await cluster.StartAsync("--backup-dir", archive);
        await new KV.KVClient(cluster["south1"].Channel).PutAsync(Put("since"));
        await cluster["south1"].TerminateAsync();

        string report = Path.Combine(root, "south1.json");
        await File.WriteAllTextAsync(report, (await CommandRun.OfAsync("recover", copy, "-o", "json")).Output);
        Assert.That(
            (await CommandRun.OfAsync("recover", report)).Output,
            Does.Match("best\tnone: .* that the other lacks")
        );
        string[] recover = ["recover", copy, report, "--data-dir", Path.Combine(root, "new")];
        CommandRun refused = await CommandRun.OfAsync(recover);
        Assert.That(refused.Error, Does.Contain("add --without-archive"));

        Assert.That(
            (await CommandRun.OfAsync([.. recover, "--without-archive"])).Error,
            Does.Contain("hint: start them")
        );
        await cluster.StartAsync("--backup-dir", archive);
        Assert.That(await KeysAsync(), Is.EqualTo(["both", "since"]));
        cluster.KillAll();

        cluster["south1"].DataDirectory = Path.Combine(root, "restored");
        await cluster.StartAsync(["--backup-dir", archive, .. RestoreFlags(refused.Error)]);
        Assert.That(await KeysAsync(), Is.EqualTo(["archived", "both"]));
        await cluster["south1"].WaitUntilSaysAsync("is written and verified");

        async Task<string[]> KeysAsync()
        {
            RangeRequest all = All();
            all.CountOnly = false;
            RangeResponse found = await new KV.KVClient(cluster["south1"].Channel).RangeAsync(all);
            return [.. found.Kvs.Select(one => one.Key.ToStringUtf8())];
        }
    }

    /// <summary>
    /// Each is restored with the command that was printed for it. A lost member that comes back with its old directory
    /// is refused, and keeps it.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_new_cluster_may_begin_with_several_members_and_refuses_the_old_ones()
    {
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        await cluster.StartAsync();
        await new KV.KVClient(cluster["south1"].Channel).PutAsync(Put("kept"));
        cluster.KillAll();

        string old = cluster["east1"].DataDirectory;
        CommandRun recovered = await CommandRun.OfAsync(
            "recover",
            cluster["south1"].DataDirectory,
            "--lost=east1,west1",
            "--data-dir",
            NewOf("south1"),
            "--initial-cluster",
            cluster.InitialCluster
        );
        Assert.That(recovered.Code, Is.Zero, recovered.Error);
        foreach (string name in (string[])["east1", "west1"])
        {
            string line = recovered
                .Error.Split('\n')
                .Single(l => l.StartsWith($"note: for {name}, ", StringComparison.Ordinal));
            string command = line[line.IndexOf("loom backup restore", StringComparison.Ordinal)..];
            await RunAsync(command, ("south1-new.backup", NewOf("south1") + ".backup"), ("NEW", NewOf(name)));
        }

        foreach (string name in cluster.Names)
        {
            cluster[name].DataDirectory = NewOf(name);
            cluster.Start(name);
        }

        await cluster.WaitUntilReadyAsync();
        Assert.That((await new KV.KVClient(cluster["west1"].Channel).RangeAsync(All())).Count, Is.EqualTo(1));

        cluster["east1"].Kill();
        cluster["east1"].DataDirectory = old;
        cluster.Start("east1");
        await cluster["east1"].WaitUntilSaysAsync("Keep the old data directory, and start east1 with a new one");
        cluster["east1"].Kill();
        Assert.That((await CommandRun.OfAsync("verify", old)).Code, Is.Zero);

        string NewOf(string name) => Path.Combine(root, name + "-new");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_quorum_that_is_left_is_named_and_nothing_is_made()
    {
        using ProcessCluster cluster = await StoppedAsync();
        string[] left = [cluster["east1"].DataDirectory, cluster["south1"].DataDirectory];
        CommandRun examined = await CommandRun.OfAsync(["recover", .. left]);
        Assert.That(examined.Code, Is.Zero, examined.Error);
        Assert.That(examined.Output, Does.Contain("quorum\teast1 and south1 can go on alone"));
        string made = Path.Combine(root, "new");
        CommandRun refused = await CommandRun.OfAsync(["recover", .. left, "--data-dir", made]);
        Assert.That((refused.Code, Directory.Exists(made)), Is.EqualTo((1, false)));
        Assert.That(refused.Error, Does.Contain("a quorum").And.Contain("hint: start them"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_advice_for_directories_without_a_state_names_only_what_was_not_tried()
    {
        using ProcessCluster cluster = await StoppedAsync();
        string[] all = [.. cluster.Members.Select(member => member.DataDirectory)];
        foreach (
            string file in all.SelectMany(one => Directory.GetFiles(one, "*", SearchOption.AllDirectories))
                .Where(file => Path.GetFileName(file) != "cluster")
        )
        {
            await File.WriteAllBytesAsync(file, new byte[new FileInfo(file).Length]);
        }

        Assert.That((await CommandRun.OfAsync("recover", all[0])).Error, Does.Contain("copy the directories"));
        Assert.That(
            (await CommandRun.OfAsync(["recover", .. all])).Error,
            Does.Contain("--endpoints OBSERVER")
                .And.Not.Contain("copy the directories")
                .And.Not.Contain("--accept-risk")
        );
    }

    /// <summary>East1 and west1 acknowledge a write, and are lost. South1 and a backup of east1's disk lack it.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task An_old_copy_of_a_directory_does_not_prove_that_nothing_is_lost()
    {
        using ProcessCluster cluster = await StoppedAsync();
        string copy = Path.Combine(root, "copy");
        using (Process copying = Process.Start("cp", ["-r", cluster["east1"].DataDirectory, copy]))
        {
            await copying.WaitForExitAsync();
        }

        await cluster.StartAsync();
        await new KV.KVClient(cluster["south1"].Channel).PutAsync(Put("kept"));
        await cluster["south1"].TerminateAsync();
        await new KV.KVClient(cluster["east1"].Channel).PutAsync(Put("lost"));
        cluster.KillAll();

        string report = Path.Combine(root, "south1.json");
        CommandRun examined = await CommandRun.OfAsync("recover", cluster["south1"].DataDirectory, "-o", "json");
        await File.WriteAllTextAsync(report, examined.Output);
        CommandRun compared = await CommandRun.OfAsync("recover", copy, report, "--lost=west1");
        Assert.That(compared.Output, Does.Contain("It is an old copy").And.Contain("may be lost\t"));
        Assert.That(compared.Error, Does.Contain("the data of east1 is not in order"));
    }

    /// <summary>
    /// Each of two survivors is the best where only it is looked at. Where two clusters are made all the same, they can
    /// be told apart.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_survivor_begins_no_cluster_until_every_other_voter_is_looked_at_or_named_as_lost()
    {
        using ProcessCluster cluster = await StoppedAsync();
        string made = Path.Combine(root, "new");
        CommandRun refused = await CommandRun.OfAsync(
            "recover",
            cluster["south1"].DataDirectory,
            "--lost=east1",
            "--data-dir",
            made
        );
        Assert.That((refused.Code, Directory.Exists(made)), Is.EqualTo((1, false)));
        Assert.That(
            refused.Error,
            Does.Contain("nothing is known of west1, which may hold more")
                .And.Contain("loom recover DIR -o json > FILE")
                .And.Contain("--lost east1,west1")
        );
        Assert.That(refused.Output, Does.Contain("not seen\twest1:").And.Contain("may be lost\t"));

        HashSet<long> epochs = [];
        HashSet<string> backups = [];
        foreach (string name in (string[])["south1", "west1"])
        {
            string others = string.Join(',', cluster.Names.Where(other => other != name));
            CommandRun run = await CommandRun.OfAsync(
                "recover",
                cluster[name].DataDirectory,
                "--lost",
                others,
                "--data-dir",
                $"{made}-{name}",
                "-o",
                "json"
            );
            Assert.That(run.Code, Is.Zero, run.Error);
            using JsonDocument report = JsonDocument.Parse(run.Output);
            Assert.That(report.RootElement.GetProperty("not_examined").GetArrayLength(), Is.EqualTo(2));
            epochs.Add(report.RootElement.GetProperty("epoch").GetInt64());
            backups.Add(report.RootElement.GetProperty("hash").GetString()!);
        }

        Assert.That((epochs.Count, backups.Count), Is.EqualTo((1, 2)), "the cluster's id is a hash of the backup's");
    }

    /// <summary>Killed when this appears: a part of the backup, the whole of it, and each part of the directory.</summary>
    [TestCase(".backup.part")]
    [TestCase(".backup")]
    [TestCase("/restored")]
    [TestCase("/records")]
    [TestCase("/cluster")]
    [Category(Tier.Full)]
    public async Task A_recovery_that_is_killed_is_run_again(string moment)
    {
        const int Records = 1000;
        string data = Path.Combine(root, "old"),
            made = Path.Combine(root, "new");
        await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = data }))
        {
            foreach (int[] some in Enumerable.Range(0, Records).Chunk(100))
            {
                await Task.WhenAll(some.Select(i => store.PutAsync(BitConverter.GetBytes(i), new byte[8_000])));
            }
        }

        using (Process killed = Start(data, made))
        {
            while (!killed.HasExited && !Path.Exists(made + moment))
            {
                await Task.Delay(1);
            }

            killed.Kill();
            await killed.WaitForExitAsync();
        }

        Assert.That(Path.Exists(made + moment) || File.Exists(made + ".backup"), Is.True);
        CommandRun again = await CommandRun.OfAsync("recover", data, "--data-dir", made, AcceptRisk);
        Assert.That(again.Code, Is.Zero, again.Error);
        await using LoomStore recovered = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = made });
        Assert.That(recovered.Status.KeyCount, Is.EqualTo(Records));
    }

    [Test]
    public async Task A_file_that_is_no_report_is_named()
    {
        string file = Path.Combine(root, "letter");
        await File.WriteAllTextAsync(file, "Dear");
        CommandRun run = await CommandRun.OfAsync("recover", file);
        Assert.That(run.Code, Is.EqualTo(1));
        Assert.That(
            run.Error,
            Does.StartWith($"error: {file} ")
                .And.Contain("no report")
                .And.Match("\nhint: .*loom recover DIR -o json > FILE")
        );
    }

    /// <summary>Returns the flags for a restore that this advice names.</summary>
    private static IEnumerable<string> RestoreFlags(string advice) =>
        Regex
            .Matches(advice, @"(--restore-from|--replaces|--restore-bump-revision) (\S*\w)")
            .Select(flag => $"{flag.Groups[1]}={flag.Groups[2]}")
            .Distinct();

    private static async Task PutArchivedAsync(ProcessCluster cluster, string member, string key, string archive)
    {
        PutResponse put = await new KV.KVClient(cluster[member].Channel).PutAsync(Put(key));
        bool Has(string pattern) => Directory.Exists(archive) && Directory.GetFiles(archive, pattern).Length > 0;
        await Wait.UntilAsync(() => Has("*.base") && Has($"*-r{put.Header.Revision}-*.log"), cluster.Outputs);
    }

    /// <summary>Three voters that have formed a cluster, and do not run any more.</summary>
    private async Task<ProcessCluster> StoppedAsync()
    {
        ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"], root);
        try
        {
            await cluster.StartAsync();
            cluster.KillAll();

            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Everything is written through south1, so what was acknowledged is in its log. Returns the last revision.
    /// </summary>
    private static async Task<long> LoseTwoDatacentersAsync(ProcessCluster cluster)
    {
        await cluster.StartAsync();
        KV.KVClient kv = new(cluster["south1"].Channel);
        PutResponse[] puts = await Task.WhenAll(
            Enumerable.Range(0, Keys).Select(i => kv.PutAsync(Put($"key-{i:d4}")).ResponseAsync)
        );
        foreach (string name in (string[])["east1", "west1"])
        {
            cluster[name].Kill();
            Directory.Delete(cluster[name].DataDirectory, recursive: true);
        }

        await Task.WhenAll(cluster["south1"].TerminateAsync(), cluster["south2"].TerminateAsync());
        return puts.Max(put => put.Header.Revision);
    }

    private static async Task RequireWholeAsync(ProcessCluster cluster, string name, long revision)
    {
        RangeResponse all = await new KV.KVClient(cluster[name].Channel).RangeAsync(All());
        Assert.That(all.Count, Is.EqualTo(Keys));

        // A client that watched the old cluster goes on where it stood.
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(
            cluster[name].Channel
        ).Watch();
        await watch.RequestStream.WriteAsync(
            new WatchRequest
            {
                CreateRequest = new WatchCreateRequest
                {
                    Key = ByteString.CopyFromUtf8("key-0000"),
                    StartRevision = revision + 1,
                },
            }
        );
        WatchResponse response;
        do
        {
            Assert.That(await watch.ResponseStream.MoveNext(CancellationToken.None), Is.True);
            response = watch.ResponseStream.Current;
        } while (!response.Canceled);

        Assert.That(response.CompactRevision, Is.EqualTo(all.Header.Revision));
        PutResponse put = await new KV.KVClient(cluster[name].Channel).PutAsync(Put("since"));
        Assert.That(put.Header.Revision, Is.EqualTo(all.Header.Revision + 1));
        CommandRun status = await CommandRun.OfAsync("status", "--endpoints", cluster[name].Endpoint, "-o", "json");
        Assert.That(status.Output, Does.Match("\"epoch\":1\\b"));
    }

    /// <summary>Two new members: all three are restored from one backup.</summary>
    private async Task GrowAsync(ProcessCluster alone, string survivor)
    {
        string file = Path.Combine(root, "grown.backup");
        Assert.That(
            (await CommandRun.OfAsync("backup", "save", file, "--endpoints", alone[survivor].Endpoint)).Code,
            Is.Zero
        );
        alone[survivor].Kill();
        string directory = Directory.CreateDirectory(Path.Combine(root, "grown")).FullName;
        using ProcessCluster cluster = new(["south1@south", "north1@north", "mid1@mid"], directory);
        foreach (string name in cluster.Names)
        {
            Assert.That((await cluster.RestoreAsync(file, name)).Code, Is.Zero);
            cluster.Start(name);
        }

        await cluster.WaitUntilReadyAsync();
        foreach (string name in cluster.Names)
        {
            Assert.That((await new KV.KVClient(cluster[name].Channel).RangeAsync(All())).Count, Is.EqualTo(Keys + 1));
        }
    }

    /// <summary>The commands of the page, in order.</summary>
    private static IEnumerable<string> Runbook()
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "operate", "lost-majority.md"));
        return ShellBlock()
            .Matches(page)
            .SelectMany(block =>
                block
                    .Groups["lines"]
                    .Value.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            );
    }

    private static async Task<CommandRun> RunAsync(string command, params (string Word, string Value)[] names)
    {
        string[] words = command.Split(' ');
        Assert.That(words[0], Is.EqualTo("loom"));
        CommandRun run = await CommandRun.OfAsync([
            .. words[1..].Select(word => names.FirstOrDefault(name => name.Word == word).Value ?? word),
        ]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run;
    }

    private static Process Start(string data, string made) =>
        CommandRun.Start("recover", data, "--data-dir", made, AcceptRisk);

    private static PutRequest Put(string key) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("v") };

    private static RangeRequest All() =>
        new()
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            CountOnly = true,
        };

    [GeneratedRegex("^best\t(?<path>.+) of south[12]: its log reaches furthest", RegexOptions.Multiline)]
    private static partial Regex BestDirectory();

    [GeneratedRegex("```sh\n(?<lines>.*?)```", RegexOptions.Singleline)]
    private static partial Regex ShellBlock();
}
