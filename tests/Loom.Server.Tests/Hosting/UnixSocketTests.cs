using System.Net.Sockets;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>Goal: clients reach a node over Unix sockets as they reach etcd, and the socket's file looks after itself.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class UnixSocketTests
{
    private string directory = "";

    private string File => Path.Combine(directory, "loom.sock");

    private string Url => "unix://" + File;

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-unix-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    public async Task Etcdctl_curl_and_loom_reach_a_node_that_has_only_a_socket()
    {
        using WatchedProcess node = Serve(Url);
        await node.WaitUntilSaysAsync($"serves {Url};");
        foreach (EtcdRelease release in Enum.GetValues<EtcdRelease>())
        {
            string Ctl(params string[] words) =>
                Interop.Run(Programs.Require("etcdctl", release), ["--endpoints", Url, .. words]);
            Assert.That(Ctl("put", "a", "1"), Is.EqualTo("OK\n"));
            Assert.That(Ctl("member", "list"), Does.Contain($", {Url}, "));
            Assert.That(Ctl("endpoint", "status"), Does.StartWith(Url));
        }

        Assert.That(Interop.Run("curl", ["-sS", "--unix-socket", File, "http://localhost/readyz"]), Is.EqualTo("ok\n"));
        Assert.That((await LoomAsync("get", "a", "--endpoints", Url)).Output, Does.Contain("1"));
        Assert.That((await LoomAsync("status", "-o", "table", "--endpoints", Url)).Output, Does.Contain("leader"));

        // This command calls through Loom.Client.
        await LoomAsync("lock", "--endpoints", Url, "deploy", "--", "true");

        // A caller without an address can log in, and be refused.
        Interop.Run("etcdctl", ["--endpoints", Url, "user", "add", "root:secret"]);
        Interop.Run("etcdctl", ["--endpoints", Url, "auth", "enable"]);
        Assert.That(
            Interop.Run("etcdctl", ["--endpoints", Url, "--user", "root:wrong", "get", "a"], mayFail: true),
            Does.Contain("authentication failed")
        );
        Assert.That(
            Interop.Run("etcdctl", ["--endpoints", Url, "--user", "root:secret", "get", "a"]),
            Is.EqualTo("a\n1\n")
        );
    }

    /// <summary>etcd 3.5 takes only this form: a file in the working directory, whose name looks like host:port.</summary>
    [Test]
    public async Task A_socket_with_TLS_serves_beside_a_port_and_only_the_port_is_advertised()
    {
        using CertificateFolder tls = new();
        string port = $"https://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess node = Serve(
            "unixs://localhost:2379," + port,
            [
                "--cert-file",
                tls["server.crt"],
                "--key-file",
                tls["server.key"],
                "--client-cert-auth",
                "--trusted-ca-file",
                tls["ca.crt"],
            ]
        );
        await node.WaitUntilReadyAsync();
        string[] trusting = ["--endpoints", $"unixs://{directory}/localhost:2379", "--cacert", tls["ca.crt"]];
        string[] known = [.. trusting, "--cert", tls["client.crt"], "--key", tls["client.key"]];
        Assert.That(
            Interop.Run(Programs.Require("etcdctl"), [.. known, "member", "list"]),
            Does.Contain($", {port}, ").And.Not.Contain("unixs")
        );
        await LoomAsync(["put", "a", "1", .. known]);
        await LoomAsync(["lock", .. known, "deploy", "--", "true"]);
        Assert.That(
            (await CommandRun.OfAsync(["get", "a", .. trusting])).Code,
            Is.Not.Zero,
            "a client without a certificate"
        );
    }

    [Test]
    public async Task The_file_of_a_killed_node_is_replaced_and_a_stopped_node_leaves_none()
    {
        using (WatchedProcess killed = Serve(Url))
        {
            await killed.WaitUntilReadyAsync();
        }

        Assert.That(Path.Exists(File));
        CommandRun refused = await CommandRun.OfAsync("put", "a", "1", "--endpoints", Url);
        Assert.That(refused.Code, Is.EqualTo(6));
        Assert.That(refused.Error, Does.Contain(Url));

        using WatchedProcess node = Serve(Url);
        await node.WaitUntilReadyAsync();
        await LoomAsync("put", "a", "1", "--endpoints", Url);
        Assert.That(await node.TerminateAsync(), Is.Zero);
        Assert.That(Path.Exists(File), Is.False);
    }

    [Test]
    public async Task A_node_takes_neither_a_served_socket_nor_another_file()
    {
        using (Socket served = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            served.Bind(new UnixDomainSocketEndPoint(File));
            served.Listen();
            await RefusedAsync(Url, "the socket is in use");
            Assert.That(Path.Exists(File));
        }

        await System.IO.File.WriteAllTextAsync(File, "");
        await RefusedAsync(Url, "is no socket");
        Assert.That(Path.Exists(File));
    }

    [TestCase("unix://absent/loom.sock", "make the directory")]
    [TestCase("unix://", "which is no Unix socket")]
    [TestCase("unixs://loom.sock", "--cert-file and --key-file must be given")]
    [TestCase("unix://loom.sock,unixs://./loom.sock", "either with TLS or without")]
    public Task A_wrong_socket_ends_the_start(string urls, string error) => RefusedAsync(urls, error);

    private async Task RefusedAsync(string urls, string error)
    {
        using WatchedProcess node = Serve(urls);
        Assert.That(await node.WaitForExitAsync(), Is.Not.Zero);
        Assert.That(node.Error, Does.Contain(error));
        Assert.That(Path.Exists(Path.Combine(directory, "data")), Is.False, "the node has formed a cluster");
    }

    private WatchedProcess Serve(string urls, params string[] flags) =>
        NodeProgram.Serve(
            directory,
            ["--data-dir", "data", "--bcrypt-cost", "4", "--listen-client-urls", urls, .. flags]
        );

    private static async Task<CommandRun> LoomAsync(params string[] arguments)
    {
        CommandRun run = await CommandRun.OfAsync(
            new Dictionary<string, string> { ["LOOM_TIMEOUT"] = "60s", ["PATH"] = "/usr/bin:/bin" },
            arguments
        );
        Assert.That(run.Code, Is.Zero, run.Error);
        return run;
    }
}
