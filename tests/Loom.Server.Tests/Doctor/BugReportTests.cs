using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Loom.Client.Protos.Admin;
using Loom.Raft;
using Loom.Server.Certificates;
using Loom.Server.Cli.Diagnosis;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>
/// Goal: <c>loom debug collect</c> gathers what a bug report needs, gives no secret away, and changes nothing. Method: two
/// nodes and an embedded member, in which every key, value, name and password holds the same word.
/// </summary>
[TestFixture]
internal sealed class BugReportTests
{
    private const string Secret = "xyzzy";
    private const string Token = "token-" + Secret;
    private static readonly string[] Root = ["--user", "root:password-" + Secret];

    [Test]
    [Category(Tier.Slow)]
    public async Task A_report_has_the_facts_and_no_secret_online_and_from_directories()
    {
        using CertificateFolder tls = new();
        tls.Write("peer", tls.Issuer.Issue("peer", ["127.0.0.1"], CertificateUse.Server | CertificateUse.Client));
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(peerTls: true);
        string[] flags =
        [
            .. new[] { "--peer-cert-file", tls["peer.crt"], "--peer-key-file", tls["peer.key"] },
            .. new[]
            {
                "--peer-trusted-ca-file",
                tls["ca.crt"],
                "--initial-cluster-token",
                Token,
                "--bcrypt-cost",
                "4",
            },
            // A busy machine must not cost the cluster its quorum under a write.
            .. new[] { "--election-timeout", "3s" },
        ];
        cluster.Start(0, flags);
        cluster.Start(1, flags);
        await using LoomStore embedded = await LoomStore.OpenAsync(Embedded(cluster, tls));
        await cluster.WaitUntilReadyAsync();
        string[] east = ["--endpoints", cluster.Endpoint(0)];
        string[] secrets = [Secret, File.ReadLines(tls["peer.key"]).ElementAt(1), await KeepSecretsAsync(embedded)];

        CommandRun saved = await CommandRun.OfAsync(["backup", "save", cluster.At("backup"), .. east, .. Root]);
        Assert.That(saved.Code, Is.Zero, saved.Error);

        // A node and an application with the same settings do not differ, and the application needs no client port.
        await DoctorRun.UntilAsync(run => run.IsWell(3), [.. east, .. Root]);
        await RefusesAllButRootAsync(cluster.At("refused.tar.gz"), east);
        await ShowsUsersOnlyTheStatusAsync(east, Path.GetDirectoryName(cluster.At("any"))!);

        string[] online = [.. east, .. Root, "--wait", "15s"];
        Dictionary<string, string> files = await Wait.UntilAsync(
            () => CollectAsync(cluster.At("online.tar.gz"), secrets, online),
            found =>
                found.Count == 15
                && found["events.txt"].Contains("\tsouth1\tInformation\t3412\t", StringComparison.Ordinal)
        );
        Assert.That(files["README.txt"], Does.EndWith("Not collected:\n- metrics of south1: it has no client port\n"));
        Assert.That(files["members/west1/metrics.txt"], Does.Contain("loom_raft_has_leader"));
        Assert.That(
            files["members/west1/settings.txt"],
            Does.Contain($"--listen-client-urls\t{cluster.ClientUrl(1)}\n")
        );
        Assert.That(files["members/south1/settings.txt"], Does.Contain("LoomOptions.ElectionTimeout\t3 s\n"));
        Assert.That(files["members/south1/status.json"], Does.Contain("\"users_enabled\": true"));
        Assert.That(files["doctor.json"], Does.Contain("CN=peer"));
        Assert.That(
            files["events.txt"],
            Does.Contain("MemberChangeAsked\t" + EventLines.LeftOut).And.Contain("This member starts")
        );

        await cluster.StopAsync(1);
        files = await Wait.UntilAsync(
            () => CollectAsync(cluster.At("online.tar.gz"), secrets, online),
            found => found.ContainsKey("members/east1/status.json")
        );
        Assert.That(files["README.txt"], Does.Contain("- status, settings, metrics and events of west1: west1 "));

        await embedded.DisposeAsync();
        DoctorRun alone = await DoctorRun.UntilAsync(
            run => run.Names("no-quorum") && run.Examined == 1,
            [.. east, .. Root]
        );
        Assert.That(alone.Run.Code, Is.EqualTo(9));
        await FromDirectoriesAsync(cluster, secrets);
    }

    [Test]
    public async Task An_archive_replaces_no_file_and_never_lies_in_a_data_directory()
    {
        using ProcessCluster cluster = new([]);
        string data = Directory.CreateDirectory(Path.Combine(cluster.Root, "data", "raft")).Parent!.FullName;
        File.WriteAllText(Path.Combine(data, "lock"), "");
        string kept = Path.Combine(cluster.Root, "kept");
        File.WriteAllText(kept, "mine");
        string before = Fingerprint(cluster.Root);

        (string[] Arguments, string Error)[] refused =
        [
            ([data, "--file", kept], "exists"),
            (["--file", Path.Combine(data, "raft", "report")], "would lie in the data directory"),
            ([cluster.Root, "--file", Path.Combine(cluster.Root, "report")], "would lie in the data directory"),
            ([Path.Combine(cluster.Root, "absent"), "--file", kept + "2"], "there is no directory"),
        ];
        foreach ((string[] arguments, string error) in refused)
        {
            CommandRun run = await CommandRun.OfAsync(["debug", "collect", .. arguments]);
            Assert.That(run.Code, Is.EqualTo(1));
            Assert.That(run.Error, Does.Contain(error));
        }

        Assert.That(Fingerprint(cluster.Root), Is.EqualTo(before));
    }

    [TestCase(2014, "The cluster has formed", true)]
    [TestCase(2008, "It belongs to a cluster with the token \"a\", not \"b\".", false)]
    [TestCase(3101, "The job mail/ann failed", false)]
    [TestCase(9999, "An event of a later version", false)]
    public void An_event_keeps_its_text_only_if_that_is_known_to_be_harmless(int id, string text, bool isKept) =>
        Assert.That(
            EventLines.Of([new MemberEvent { Id = id, Text = text }]),
            Does.EndWith($"\t{id}\t\t{(isKept ? text : EventLines.LeftOut)}\n")
        );

    [Test]
    public void A_name_of_a_member_cannot_leave_its_folder_or_take_that_of_another()
    {
        ReportArchive archive = new(DateTimeOffset.UnixEpoch);
        Assert.That(
            ((string[])["a/b", "a.b"]).Select(name => archive.NewFolder("members", name)),
            Is.EqualTo(new[] { "members/a_b", "members/a_b-2" })
        );
    }

    /// <summary>The first member still runs, the second has a damaged file, the third is whole.</summary>
    private static async Task FromDirectoriesAsync(InProcessCluster<ServeRun> cluster, string[] secrets)
    {
        string[] directories = [.. Enumerable.Range(0, 3).Select(i => cluster.DirectoryOf(cluster.Names[i]))];
        string checkpoint = Directory.GetFiles(Path.Combine(directories[1], "records"), "checkpoint-*").Max()!;
        File.WriteAllBytes(checkpoint, File.ReadAllBytes(checkpoint)[..^1]);
        string before = Fingerprint(directories[1]) + Fingerprint(directories[2]);

        Dictionary<string, string> files = await CollectAsync(cluster.At("offline.tar.gz"), secrets, directories);

        Assert.That(Fingerprint(directories[1]) + Fingerprint(directories[2]), Is.EqualTo(before));
        Assert.That(files["README.txt"], Does.Contain($"- identity, log and checkpoints of {directories[0]}: "));
        Assert.That(files["directories/east1/events.txt"], Does.Contain("MemberStarted"));
        Assert.That(files["directories/west1/verify.txt"], Does.Contain("damage "));
        Assert.That(
            files["directories/south1/verify.txt"],
            Does.Match(@"member +south1(.|\n)*log +entries(.|\n)*starts +yes")
        );
        Assert.That(files["directories/south1/files.txt"], Does.Contain(".log\t"));
        Assert.That(files["directories/south1/members.txt"], Does.Contain(cluster.PeerUrl(0)));
        Assert.That(files["directories/south1/events.txt"], Does.Contain("MemberChangeAsked"));
        Assert.That(
            LoomDirectory.ReadEvents(directories[2]).Select(kept => kept.Text),
            Has.Some.Contain(Secret),
            "without a secret in the events, this test shows nothing"
        );
    }

    private static async Task RefusesAllButRootAsync(string file, string[] endpoint)
    {
        foreach (
            string[] command in (string[][])
                [
                    ["doctor"],
                    ["debug", "collect", "--file", file],
                ]
        )
        {
            foreach (
                (string[] user, string code) in (ValueTuple<string[], string>[])
                    [([], "LOOM1050"), (["--user", $"ann-{Secret}:pw"], "LOOM1066")]
            )
            {
                CommandRun run = await Wait.UntilAsync(
                    () => CommandRun.OfAsync([.. command, .. endpoint, .. user, "--wait", "15s"]),
                    ended => ended.Error.Contains(code, StringComparison.Ordinal)
                );
                Assert.That((run.Code, run.Output), Is.EqualTo((1, "")));
            }
        }
    }

    private static async Task ShowsUsersOnlyTheStatusAsync(string[] endpoint, string dataDirectories)
    {
        string[] status = ["status", "-o", "json", .. endpoint];
        Assert.That((await CommandRun.OfAsync(status)).Error, Does.Contain("LOOM1050"));
        CommandRun run = await Wait.UntilAsync(
            () => CommandRun.OfAsync([.. status, "--user", $"ann-{Secret}:pw"]),
            ended => ended.Output.Contains("\"report\":", StringComparison.Ordinal)
        );
        Assert.That(run.Output, Does.Contain("\"activity\":null,\"root\":null"));
        Assert.That(run.Output, Does.Not.Contain("\"activity\":{").And.Not.Contain("\"root\":{"));
        Assert.That(run.Output, Does.Not.Contain(dataDirectories));
    }

    /// <summary>Returns a token of root. A change of members puts the name of its user among the events.</summary>
    private static async Task<string> KeepSecretsAsync(LoomStore store)
    {
        await Wait.UntilAsync(() => Task.FromResult(store.Status.Raft), raft => raft.AppliedIndex > 0);
        await store.PutAsync(Encoding.UTF8.GetBytes("key-" + Secret), Encoding.UTF8.GetBytes("value-" + Secret));
        await store.Auth.AddUserAsync("root", "password-" + Secret);
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann-" + Secret, "pw");
        await store.Auth.AddUserAsync("admin-" + Secret, "pw");
        await store.Auth.GrantRoleAsync("admin-" + Secret, "root");
        await store.Auth.EnableAsync();
        Member self = store.Status.Configuration.Find(store.Status.Raft.MemberId)!;
        await store.As(LoomIdentity.FromUser("admin-" + Secret)).Cluster.UpdatePeerUrlsAsync(self.Id, self.PeerUrls);
        return (await store.Auth.AuthenticateAsync("root", "password-" + Secret)).Text;
    }

    private static LoomOptions Embedded(InProcessCluster<ServeRun> cluster, CertificateFolder tls) =>
        new()
        {
            Name = cluster.Names[2],
            DataDirectory = cluster.DirectoryOf(cluster.Names[2]),
            ClusterToken = Token,
            PasswordCost = 4,
            ElectionTimeout = TimeSpan.FromSeconds(3),
            RequestTimeout = TimeSpan.FromMinutes(1),
            PeerTls = new TlsOptions
            {
                CertificateFile = tls["peer.crt"],
                KeyFile = tls["peer.key"],
                TrustedCaFile = tls["ca.crt"],
            },
            InitialCluster = cluster.Layout.Members,
        };

    /// <summary>The files of the archive by their names; none if the command failed. No file may hold a secret.</summary>
    private static async Task<Dictionary<string, string>> CollectAsync(
        string path,
        string[] secrets,
        string[] arguments
    )
    {
        Dictionary<string, string> files = [];
        CommandRun run = await CommandRun.OfAsync(["debug", "collect", "--file", path, "--force", .. arguments]);
        if (run.Code != 0)
        {
            TestContext.Out.WriteLine(run.Error);
            return files;
        }

        await using GZipStream unzipped = new(File.OpenRead(path), CompressionMode.Decompress);
        await using TarReader tar = new(unzipped);
        while (await tar.GetNextEntryAsync() is { } entry)
        {
            using StreamReader reader = new(entry.DataStream ?? Stream.Null, leaveOpen: true);
            string text = files[entry.Name["loom-debug/".Length..]] = await reader.ReadToEndAsync();
            Assert.That(secrets.Where(secret => text.Contains(secret, StringComparison.Ordinal)), Is.Empty, entry.Name);
        }

        Assert.That(new FileInfo(path).UnixFileMode, Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        return files;
    }

    /// <summary>Every name, time of change and byte below a directory.</summary>
    private static string Fingerprint(string directory) =>
        string.Join(
            '\n',
            Directory
                .GetFileSystemEntries(directory, "*", SearchOption.AllDirectories)
                .Append(directory)
                .Order(StringComparer.Ordinal)
                .Select(path =>
                    $"{path} {File.GetLastWriteTimeUtc(path).Ticks} {(File.Exists(path) ? Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))) : "")}"
                )
        );
}
