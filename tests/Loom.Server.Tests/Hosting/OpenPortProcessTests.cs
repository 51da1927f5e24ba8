using Loom.Server.Hosting;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: a port that takes any caller is told at start, and what the line says to do ends it. The real processes listen
/// in a network of their own.
/// </summary>
[TestFixture]
internal sealed class OpenPortProcessTests
{
    private const string Warning = "can read and change all keys";
    private string directory = "";

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-open-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task An_open_client_port_is_told_until_there_are_users()
    {
        RequireNetworks();
        using (WatchedProcess open = Start("--bcrypt-cost", "4"))
        {
            await open.WaitUntilSaysAsync("loom: warning: any program that reaches http://0.0.0.0:2379 " + Warning);
            open.RunBeside("etcdctl", "user", "add", "root:secret");
            open.RunBeside("etcdctl", "auth", "enable");
            await open.TerminateAsync();
        }

        using WatchedProcess again = Start();
        await again.WaitUntilReadyAsync();
        await again.TerminateAsync();
        Assert.That(again.Error, Does.Not.Contain(Warning));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_root_password_protects_the_port_from_its_first_moment_and_only_at_the_first_start()
    {
        RequireNetworks();
        string file = Path.Combine(directory, "password");
        await File.WriteAllTextAsync(file, "secret\r\n", System.Text.Encoding.UTF8);
        string[] flags = ["--bcrypt-cost", "4", "--allow-anonymous=false", "--root-password-file", file];
        using (WatchedProcess first = Start(flags))
        {
            await first.WaitUntilReadyAsync();
            first.RunBeside("sh", "-c", "etcdctl get any 2>&1 | grep 'user name is empty'");
            first.RunBeside("etcdctl", "--user=root:secret", "put", "key", "value");
            await first.TerminateAsync();
            Assert.That(first.Error, Does.Not.Contain(Warning));
        }

        await File.WriteAllTextAsync(file, "other");
        using WatchedProcess again = Start(flags);
        await again.WaitUntilReadyAsync();
        again.RunBeside("etcdctl", "--user=root:secret", "get", "key");
        await again.TerminateAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_open_port_for_members_is_told()
    {
        RequireNetworks();
        using WatchedProcess open = Start(
            "--name",
            "a",
            "--initial-cluster",
            "a=http://127.0.0.1:2380,b=http://127.0.0.1:2382",
            "--listen-peer-urls",
            "http://0.0.0.0:2380"
        );
        await open.WaitUntilSaysAsync("Any program that reaches http://0.0.0.0:2380 can pose as a member");
        open.Kill();
    }

    [TestCase("http://127.0.0.1:2379", false, false, false)]
    [TestCase("http://localhost:2379", false, false, false)]
    [TestCase("http://[::1]:2379", false, false, false)]
    [TestCase("http://[::]:2379", false, false, true)]
    [TestCase("http://10.0.0.1:2379", false, true, true)]
    [TestCase("http://10.0.0.1:2379", true, false, false)]
    [TestCase("https://10.0.0.1:2379", false, false, true)]
    [TestCase("https://10.0.0.1:2379", false, true, false)]
    public void Users_certificates_and_loopback_addresses_protect_a_client_port(
        string url,
        bool users,
        bool certificates,
        bool told
    ) =>
        Assert.That(
            OpenClientPort.Warning([url], new TlsOptions { TrustedCaFile = certificates ? "ca.crt" : null }, users),
            told ? Does.Contain(url) : Is.Null
        );

    private WatchedProcess Start(params string[] more) =>
        NodeProgram.Serve(directory, ["--listen-client-urls", "http://0.0.0.0:2379", .. more], ownNetwork: true);

    private static void RequireNetworks()
    {
        Interop.Require("etcdctl");
        Interop.Require("ip", "iproute2");
        if (Environment.UserName != "root")
        {
            TestRun.Lack("a network namespace needs root");
        }
    }
}
