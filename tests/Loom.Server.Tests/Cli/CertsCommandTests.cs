using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Loom.Server.Certificates;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Goal: what <c>loom certs</c> makes can be used as it says, keys are their user's alone, and only a rotation
/// replaces a key.
/// </summary>
[TestFixture]
[System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
internal sealed class CertsCommandTests
{
    private string directory = null!;

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-certs-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task Every_pair_comes_from_its_ca_and_is_good_for_the_hosts()
    {
        string to = Path.Combine(directory, "certs");
        string[] names = ["localhost", "127.0.0.1", "::1", "db.example", "10.1.2.3"];
        string all = string.Join(',', names);
        CommandRun run = await CertsAsync($"init east1={all} west1={all} south1={all}");
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(run.Output, Does.Contain($"{to}/west1/server.crt").And.Contain($"{to}/ca.crt"));
        (string, string, string[])[] expected =
        [
            ("root/client", "ca", []),
            ("east1/server", "ca", names),
            ("west1/server", "ca", names),
            ("south1/server", "ca", names),
            ("east1/peer", "peer-ca", names),
            ("west1/peer", "peer-ca", names),
            ("south1/peer", "peer-ca", names),
        ];
        foreach ((string pair, string ca, string[] hosts) in expected)
        {
            using X509Certificate2 leaf = X509Certificate2.CreateFromPemFile(
                Path.Combine(to, pair + ".crt"),
                Path.Combine(to, pair + ".key")
            );
            Assert.That(Vouches(Path.Combine(to, ca + ".crt"), Path.Combine(to, pair + ".crt")), Is.True, pair);
            Assert.That(hosts, Is.All.Matches<string>(host => leaf.MatchesHostname(host!)), pair);
        }

        foreach (string key in Directory.EnumerateFiles(to, "*.key", SearchOption.AllDirectories))
        {
            Assert.That(File.GetUnixFileMode(key), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite), key);
        }
    }

    [Test]
    public async Task What_is_there_is_not_replaced()
    {
        File.WriteAllText(Path.Combine(directory, "ca.crt"), "mine");
        CommandRun run = await CommandRun.OfAsync("certs", "init", "a=h", "--dir", directory);
        Assert.That(run.Code, Is.EqualTo(ExitCode.Failure));
        Assert.That(run.Error, Does.Contain("nothing in it is replaced"));
        Assert.That(Directory.EnumerateFileSystemEntries(directory), Has.Exactly(1).Items);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_empty_folder_behind_a_link_is_filled()
    {
        string vault = Directory.CreateDirectory(Path.Combine(directory, "vault")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(directory, "certs"), vault);
        await SucceedAsync("init a=a.example");
        Assert.That(
            Directory.GetFileSystemEntries(vault).Select(Path.GetFileName),
            Is.EquivalentTo(["a", "root", "ca.crt", "ca.key", "peer-ca.crt", "peer-ca.key"])
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_with_a_folder_has_no_open_peer_port_by_mistake()
    {
        await SucceedAsync("init a=127.0.0.1");
        using Process node = CommandRun.Start(
            "serve",
            "--name=a",
            $"--data-dir={At("data")}",
            $"--certs={At("a")}",
            "--initial-cluster=a=http://127.0.0.1:1"
        );
        Assert.That(await node.StandardError.ReadLineAsync(), Does.Contain("the peer URL http://127.0.0.1:1 is http"));
    }

    [Category(Tier.Slow)]
    [TestCase("init east1", 2, "the member east1 has no host")]
    [TestCase("init a=10.0.1", 2, "'10.0.1' is no host")]
    [TestCase("init a=db.example:2379", 2, "without a port")]
    [TestCase("init a=h a=i", 2, "a would get two folders")]
    [TestCase("init root=h", 2, "root would get two folders")]
    [TestCase("init ../a=h", 2, "cannot be the name")]
    [TestCase("init a=h --ttl 365", 2, "with its unit, from 1h to 36500d")]
    [TestCase("add-client ann", 1, "holds no key of a CA")]
    [TestCase("renew", 1, "holds no key of a CA")]
    public async Task A_refused_command_writes_nothing(string line, int code, string told)
    {
        CommandRun run = await CertsAsync(line);
        Assert.That(run.Code, Is.EqualTo(code), run.Error);
        Assert.That(run.Error, Does.Contain(told));
        Assert.That(Directory.EnumerateFileSystemEntries(directory), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task No_renewal_replaces_a_key_and_a_refused_one_changes_no_file()
    {
        await SucceedAsync("init a=a.example,*.a.example");
        await SucceedAsync("add-member b=10.0.0.2");
        await SucceedAsync("add-client ann");
        Dictionary<string, string> before = Files();
        foreach (
            string line in (string[])
                [
                    "init a=other",
                    "add-member a=other",
                    "add-client a",
                    "add-client ca.key",
                    "renew a missing",
                    "renew a ann=host",
                ]
        )
        {
            Assert.That((await CertsAsync(line)).Code, Is.Not.Zero, line);
            Assert.That(Files(), Is.EquivalentTo(before), line);
        }

        await SucceedAsync("renew");
        Dictionary<string, string> after = Files();
        Assert.That(after.Keys, Is.EquivalentTo(before.Keys));
        string[] leaves = ["a/server", "a/peer", "b/server", "b/peer", "ann/client", "root/client"];
        Assert.That(
            after.Keys.Where(file => after[file] != before[file]),
            Is.EquivalentTo(leaves.Select(pair => At(pair + ".crt")))
        );
        Assert.That(Hosts("a/peer"), Is.EqualTo(new[] { "a.example", "*.a.example" }));
        Assert.That(Hosts("b/server"), Is.EquivalentTo(new[] { "10.0.0.2", "localhost", "127.0.0.1", "::1" }));
        Assert.That(
            after.Keys.Where(file => file.EndsWith(".key", StringComparison.Ordinal)).Select(File.GetUnixFileMode),
            Has.Exactly(8).Items.And.All.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite)
        );
        Assert.That(after.Keys.Where(file => file.EndsWith("ca.key", StringComparison.Ordinal)), Has.Exactly(2).Items);

        // Its keys may have gone to its machine.
        File.Move(At("b/peer.key"), At("away"));
        await SucceedAsync("renew b=10.0.0.3");
        File.Move(At("away"), At("b/peer.key"));
        Assert.That(Hosts("b/peer"), Is.EqualTo(new[] { "10.0.0.3" }));

        File.Copy(At("peer-ca.key"), At("ca.key"), overwrite: true);
        Assert.That((await CertsAsync("add-client bob")).Error, Does.Contain("The key does not belong"));
        Assert.That(Directory.Exists(At("bob")), Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_ca_that_would_end_first_is_extended_and_old_and_new_files_work_together()
    {
        await SucceedAsync("init a=127.0.0.1");
        File.Copy(At("ca.crt"), At("old-ca.crt"));
        Assert.That((await CertsAsync("renew a --ttl 5000d")).Error, Does.Contain("the CA was extended"));
        using X509Certificate2 renewed = X509CertificateLoader.LoadCertificateFromFile(At("a/server.crt"));
        Assert.That(renewed.NotAfter, Is.GreaterThan(DateTime.Now.AddDays(4999)));
        Assert.That(File.ReadAllText(At("a/ca.crt")), Is.EqualTo(File.ReadAllText(At("ca.crt"))));
        Assert.That(Vouches(At("old-ca.crt"), At("a/server.crt")), Is.True);
        Assert.That(Vouches(At("ca.crt"), At("root/client.crt")), Is.True);
        Assert.That(Vouches(At("peer-ca.crt"), At("root/client.crt")), Is.False);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_cluster_runs_on_the_folders_and_takes_renewed_files()
    {
        await SucceedAsync("init east1=127.0.0.1 west1=127.0.0.1 south1=127.0.0.1");
        await SucceedAsync("add-client ann");
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true, peerTls: true);
        for (int i = 0; i < cluster.Count; i++)
        {
            cluster.Start(i, "--certs", At(cluster.Names[i]));
        }

        await cluster.WaitUntilReadyAsync();
        string[] enable = ["auth", "enable", "--no-password"];
        await UntilAsync(["--certs", At("ann"), .. enable], "would lock you out");
        await UntilAsync(["--certs", At("root"), .. enable], "authentication is enabled");
        await UntilAsync(["--certs", At("ann"), "put", "k", "v"], "LOOM1066");
        await UntilAsync(["--certs", At("root"), "put", "k", "v"], "OK");
        string[][] strangers =
        [
            [],
            ["--cert", At("east1/server.crt"), "--key", At("east1/server.key")],
            ["--cert", At("east1/peer.crt"), "--key", At("east1/peer.key")],
        ];
        foreach (string[] shown in strangers)
        {
            CommandRun refused = await LoomAsync(["--cacert", At("ca.crt"), .. shown, "get", "k"]);
            Assert.That(refused.Code, Is.EqualTo(ExitCode.Unreachable), refused.Error);
        }

        await SucceedAsync("renew");
        using X509Certificate2 renewed = X509CertificateLoader.LoadCertificateFromFile(At("east1/server.crt"));
        await Wait.UntilAsync(() => ShownAsync(cluster.Endpoint(0)), shown => shown == renewed.Thumbprint);
        await UntilAsync(["--certs", At("root"), "get", "k"], "k\tv\n");

        Task<CommandRun> LoomAsync(string[] arguments) =>
            CommandRun.OfAsync(["--endpoints", cluster.Endpoint(0), "--timeout", "60s", .. arguments]);
        Task UntilAsync(string[] arguments, string text) =>
            Wait.UntilAsync(
                () => LoomAsync(arguments),
                run => (run.Output + run.Error).Contains(text, StringComparison.Ordinal),
                run => run.Output + run.Error
            );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_rotation_shuts_a_leaked_key_out_and_each_step_works_with_the_one_before()
    {
        await SucceedAsync("init east1=127.0.0.1 west1=127.0.0.1 south1=127.0.0.1");
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true, peerTls: true);
        for (int i = 0; i < cluster.Count; i++)
        {
            cluster.Start(i, "--certs", At(cluster.Names[i]));
        }

        await cluster.WaitUntilReadyAsync();
        string leaked = Keep("root", "leaked");
        string leakedPeer = Keep("east1", "leaked-member");
        Assert.That((await CertsAsync("rotate issue")).Error, Does.Contain("first run: loom certs rotate trust"));
        foreach (string step in (string[])["trust", "trust", "issue", "revoke"])
        {
            string client = Keep("root", Path.GetRandomFileName()),
                member = Keep("east1", Path.GetRandomFileName());
            await SucceedAsync("rotate " + step);
            Assert.That(Vouches($"{member}/peer-ca.crt", At("west1/peer.crt")), Is.True, step);
            Assert.That(Vouches(At("west1/peer-ca.crt"), $"{member}/peer.crt"), Is.True, step);
            await UntilAsync(client, ExitCode.Ok);
            await UntilAsync(At("root"), ExitCode.Ok);
            if (step == "trust")
            {
                Assert.That(
                    (await CertsAsync("rotate revoke")).Error,
                    Does.Contain("first run: loom certs rotate issue")
                );
            }
        }

        File.Copy(At("ca.crt"), $"{leaked}/ca.crt", overwrite: true);
        await UntilAsync(leaked, ExitCode.Unreachable);
        Assert.That(Vouches(At("west1/peer-ca.crt"), $"{leakedPeer}/peer.crt"), Is.False);
        Assert.That(File.ReadAllText(At("root/client.key")), Is.Not.EqualTo(File.ReadAllText($"{leaked}/client.key")));
        Assert.That(
            Directory.GetFiles(At(""), "*.key", SearchOption.AllDirectories).Select(File.GetUnixFileMode),
            Has.Exactly(9).Items.And.All.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite)
        );
        await SucceedAsync("add-client ann");
        await UntilAsync(At("ann"), ExitCode.Ok);

        string Keep(string holder, string name)
        {
            Interop.Run("cp", ["-r", At(holder), Path.Combine(directory, name)]);
            return Path.Combine(directory, name);
        }

        Task UntilAsync(string folder, int code) =>
            Wait.UntilAsync(
                () => CommandRun.OfAsync("--endpoints", cluster.Endpoint(0), "--certs", folder, "put", "k", "v"),
                run => run.Code == code,
                run => run.Error
            );
    }

    private async Task<string> ShownAsync(string endpoint)
    {
        using TcpClient tcp = new();
        await tcp.ConnectAsync(IPEndPoint.Parse(endpoint));
        await using SslStream tls = new(tcp.GetStream());
        ClientTls root = ClientTls.Of(At("ca.crt"), At("root/client.crt"), At("root/client.key"), skipVerify: false);
        SslClientAuthenticationOptions options = root.Handshakes.With("127.0.0.1");
        options.TargetHost = "127.0.0.1";
        await tls.AuthenticateAsClientAsync(options);
        return tls.RemoteCertificate!.GetCertHashString();
    }

    private static bool Vouches(string ca, string certificate)
    {
        using X509Certificate2 leaf = X509CertificateLoader.LoadCertificateFromFile(certificate);
        using X509Chain chain = new();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.ImportFromPemFile(ca);
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        return chain.Build(leaf);
    }

    private string At(string file) => Path.Combine(directory, "certs", file);

    private Task<CommandRun> CertsAsync(string line) =>
        CommandRun.OfAsync(["certs", .. line.Split(' '), "--dir", At("")]);

    private async Task SucceedAsync(string line)
    {
        CommandRun run = await CertsAsync(line);
        Assert.That(run.Code, Is.Zero, run.Error);
    }

    private Dictionary<string, string> Files() =>
        Directory
            .EnumerateFiles(directory, "*", SearchOption.AllDirectories)
            .ToDictionary(file => file, File.ReadAllText);

    private string[] Hosts(string pair)
    {
        using X509Certificate2 certificate = X509Certificate2.CreateFromPemFile(At(pair + ".crt"), At(pair + ".key"));
        return Issuer.HostsOf(certificate);
    }
}
