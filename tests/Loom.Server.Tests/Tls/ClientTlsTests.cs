using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using Loom.Server.Certificates;
using Loom.Server.Errors;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Tls;

/// <summary>
/// Goal: the client port with TLS, one-sided and mutual, serves Go's client, curl and our own command line; whoever
/// should not get in does not; certificates are renewed under way; handshakes that nobody finishes keep nobody out.
/// </summary>
[TestFixture]
internal sealed class ClientTlsTests
{
    private CertificateFolder folder = null!;

    [SetUp]
    public void MakeCertificates() => folder = new CertificateFolder();

    [TearDown]
    public void RemoveCertificates() => folder.Dispose();

    [TestCase(false)]
    [TestCase(true)]
    [Category(Tier.Slow)]
    public async Task Etcdctl_speaks_tls(bool mutual)
    {
        Interop.Require("etcdctl");
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual));
        string[] secure = mutual
            ? ["--cacert", folder["ca.crt"], "--cert", folder["client.crt"], "--key", folder["client.key"]]
            : ["--cacert", folder["ca.crt"]];
        foreach (string endpoint in (string[])[node.Endpoint, "https://" + node.Endpoint])
        {
            string Ctl(params string[] arguments) =>
                Interop.Run("etcdctl", ["--endpoints", endpoint, .. secure, .. arguments]);
            Assert.That(Ctl("put", "a", "1"), Is.EqualTo("OK\n"));
            Assert.That(Ctl("get", "a"), Is.EqualTo("a\n1\n"));
            Assert.That(Ctl("endpoint", "health"), Does.Contain($"{endpoint} is healthy"));
            Assert.That(Ctl("endpoint", "status"), Does.Contain($"{endpoint}, 1001, 3.5."));
            Assert.That(Ctl("member", "list"), Does.Contain("1001, started, default, "));
            string lease = Ctl("lease", "grant", "60").Split(' ')[1];
            Assert.That(Ctl("lease", "keep-alive", "--once", lease), Does.Contain("keepalived with TTL(60)"));
            using FollowedProgram watch = new("etcdctl", ["--endpoints", endpoint, .. secure, "watch", "a", "--rev=2"]);
            Assert.That(await watch.ReadAsync("PUT\na\n1\n".Length), Is.EqualTo("PUT\na\n1\n"));
        }
    }

    /// <summary>
    /// Goal: with --client-cert-auth a certificate is a login, as on etcd: its common name is the user, a token goes
    /// before it, and the JSON gateway does not look at it.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_common_name_of_a_client_s_certificate_is_its_user()
    {
        Interop.Require("etcdctl");
        await using TestNode node = await TestNode.StartAsync(
            options: new LoomOptions { PasswordCost = 4 },
            tls: folder.Port(mutual: true)
        );
        foreach (string name in (string[])["root", "ann"])
        {
            folder.Write(name, folder.Issuer.Issue(name, [], CertificateUse.Client));
        }

        string Ctl(string who, params string[] arguments) =>
            Interop.Run(
                "etcdctl",
                [
                    "--endpoints",
                    node.Endpoint,
                    "--cacert",
                    folder["ca.crt"],
                    "--cert",
                    folder[who + ".crt"],
                    "--key",
                    folder[who + ".key"],
                    "--command-timeout=10s",
                    .. arguments,
                ],
                mayFail: true
            );
        Ctl("root", "user", "add", "root", "--no-password");
        Ctl("root", "user", "grant-role", "root", "root");
        Ctl("root", "user", "add", "ann:pa");
        Ctl("root", "role", "add", "a");
        Ctl("root", "role", "grant-permission", "a", "readwrite", "a/", "--prefix");
        Ctl("root", "user", "grant-role", "ann", "a");
        Assert.That(
            Ctl("root", "auth", "enable"),
            Does.Contain("Authentication Enabled"),
            "no password is needed where a certificate does"
        );

        Assert.That(Ctl("ann", "put", "a/1", "1"), Is.EqualTo("OK\n"));
        Assert.That(Ctl("ann", "put", "z", "1"), Does.Contain("etcdserver: permission denied"));
        Assert.That(Ctl("root", "put", "z", "1"), Is.EqualTo("OK\n"));
        Assert.That(
            Ctl("client", "get", "a/1"),
            Does.Contain("etcdserver: permission denied"),
            "there is no such user"
        );
        Assert.That(
            Ctl("root", "--user", "ann:pa", "put", "z", "2"),
            Does.Contain("etcdserver: permission denied"),
            "who logs in is who he says"
        );
        Assert.That(Ctl("ann", "--user", "ann:wrong", "get", "a/1"), Does.Contain("authentication failed"));
        Assert.That(
            Interop.Run(
                "curl",
                [
                    "-s",
                    "--cacert",
                    folder["ca.crt"],
                    "--cert",
                    folder["root.crt"],
                    "--key",
                    folder["root.key"],
                    $"https://{node.Endpoint}/v3/kv/range",
                    "-d",
                    """{"key":"eg=="}""",
                ]
            ),
            Does.Contain("etcdserver: user name is empty")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_lease_is_kept_alive_over_tls()
    {
        Interop.Require("etcdctl");
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: false));
        string[] to = ["--endpoints", node.Endpoint, "--cacert", folder["ca.crt"]];
        string lease = Interop.Run("etcdctl", [.. to, "lease", "grant", "6"]).Split(' ')[1];
        using FollowedProgram alive = new("etcdctl", [.. to, "lease", "keep-alive", lease]);
        string line = $"lease {lease} keepalived with TTL(6)\n";
        Assert.That(
            await alive.ReadAsync(2 * line.Length),
            Is.EqualTo(line + line),
            "a second renewal on the same stream"
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Who_should_not_get_in_does_not()
    {
        Interop.Require("etcdctl");
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        using Issuer stranger = Issuer.New("another CA", TimeSpan.FromDays(1));
        folder.Write("stranger", stranger.Issue("client", [], CertificateUse.Client));
        folder.Write("other-ca", stranger.Pair);
        Task<string> Ctl(params string[] options) =>
            Task.Run(() =>
                Interop.Run(
                    "etcdctl",
                    ["--endpoints", node.Endpoint, "--command-timeout=2s", "--dial-timeout=1s", .. options, "get", "a"],
                    mayFail: true
                )
            );
        Task<string> With(string ca, string pair) =>
            Ctl("--cacert", folder[ca + ".crt"], "--cert", folder[pair + ".crt"], "--key", folder[pair + ".key"]);

        Assert.That(
            Interop.Run(
                "etcdctl",
                [
                    "--endpoints",
                    node.Endpoint,
                    "--cacert",
                    folder["ca.crt"],
                    "--cert",
                    folder["client.crt"],
                    "--key",
                    folder["client.key"],
                    "get",
                    "a",
                ]
            ),
            Is.Empty,
            "who may, gets in"
        );

        // Go's client tries until its time is over, so they do it side by side.
        Task<string> none = Ctl("--cacert", folder["ca.crt"]),
            another = With("ca", "stranger"),
            server = With("ca", "server"),
            mistrusts = With("other-ca", "client"),
            cleartext = Ctl();
        Assert.That(await none, Does.Contain("Error:"), "no certificate");
        Assert.That(await another, Does.Contain("Error:"), "of another CA");
        Assert.That(await server, Does.Contain("Error:"), "of a server, not for clients");
        Assert.That(await mistrusts, Does.Contain("Error:"), "the client trusts another CA");
        Assert.That(await cleartext, Does.Contain("Error:"), "cleartext");
        Assert.That(folder.Log.Lines, Has.Some.Contains("Refused a client at 127.0.0.1"));
        Assert.That(() => node.Server.Connections.Unfinished, Is.Zero.After(60_000, 20));
    }

    [Test]
    public async Task Curl_speaks_both_protocols_and_is_told_when_it_should_have()
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: false));
        string Curl(params string[] arguments) =>
            Interop.Run("curl", ["-s", "--cacert", folder["ca.crt"], .. arguments]);
        Assert.That(
            Curl("--http1.1", "-w", " %{http_version}", $"https://{node.Endpoint}/version"),
            Does.Contain("etcdserver").And.EndWith(" 1.1")
        );
        Assert.That(
            Curl("--http2", "-w", " %{http_version}", $"https://{node.Endpoint}/version"),
            Does.Contain("etcdserver").And.EndWith(" 2")
        );
        Assert.That(
            Curl("-w", " %{http_code}", $"http://{node.Endpoint}/version"),
            Is.EqualTo("Client sent an HTTP request to an HTTPS server.\n 400"),
            "as Go's server says it"
        );
        Assert.That(folder.Log.Lines, Has.Some.Contains("it speaks cleartext, and this port speaks TLS"));
    }

    [Test]
    public async Task An_address_without_tls_beside_one_with_it_serves_the_same()
    {
        await using TestNode node = await TestNode.StartAsync(
            settings => settings with { ListenClientUrls = [.. settings.ListenClientUrls, "http://127.0.0.1:0"] },
            tls: folder.Port(mutual: false)
        );
        Assert.That(
            Interop.Run("curl", ["-s", "--cacert", folder["ca.crt"], node.Server.Addresses.Bound[0] + "/version"]),
            Does.Contain("etcdserver")
        );
        Assert.That(
            Interop.Run("curl", ["-s", node.Server.Addresses.Bound[1] + "/version"]),
            Does.Contain("etcdserver")
        );
    }

    [Test]
    public async Task A_renewed_certificate_is_shown_to_the_next_connection_and_open_ones_go_on()
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: false));
        using SecureConnection before = new(node.Endpoint);
        Assert.That(before.Subject, Does.Contain("CN=server"));
        folder.Write("server", folder.Issuer.Issue("renewed", ["127.0.0.1"], CertificateUse.Server));
        folder.AMomentLater();
        using SecureConnection after = new(node.Endpoint);
        Assert.That(after.Subject, Does.Contain("CN=renewed"));
        Assert.That(before.Ask("GET /version HTTP/1.1\r\nHost: x\r\n\r\n"), Does.StartWith("HTTP/1.1 200"));
    }

    /// <summary>
    /// Method: open more connections than may be in a handshake, of which each third sent half of a first record; then
    /// clients must get in at once.
    /// </summary>
    [Test]
    public async Task Handshakes_that_nobody_finishes_keep_nobody_out()
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: false));
        int port = int.Parse(node.Endpoint.Split(':')[1], CultureInfo.InvariantCulture);
        List<TcpClient> held = new();
        try
        {
            for (int i = 0; i < ClientConnections.MaxUnfinished + 200; i++)
            {
                TcpClient client = new("127.0.0.1", port);
                held.Add(client);
                if (i % 3 == 0)
                {
                    client.GetStream().Write([0x16, 0x03, 0x01, 0x02]);
                }
            }

            Assert.That(
                () => node.Server.Connections.Unfinished,
                Is.InRange(ClientConnections.MaxUnfinished / 2, ClientConnections.MaxUnfinished).After(60_000, 20)
            );
            Stopwatch time = Stopwatch.StartNew();
            for (int i = 0; i < 5; i++)
            {
                using SecureConnection honest = new(node.Endpoint);
                Assert.That(honest.Ask("GET /version HTTP/1.1\r\nHost: x\r\n\r\n"), Does.StartWith("HTTP/1.1 200"));
            }

            Assert.That(time.Elapsed, Is.LessThan(TlsPort.Limit), "they waited for no handshake to time out");
            Assert.That(node.Server.Connections.Unfinished, Is.LessThanOrEqualTo(ClientConnections.MaxUnfinished));
        }
        finally
        {
            held.ForEach(client => client.Dispose());
        }

        Assert.That(() => node.Server.Connections.Unfinished, Is.Zero.After(60_000, 20));
    }

    [Test]
    public async Task The_command_line_speaks_tls_and_says_what_is_wrong()
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        string[] trusting = ["--endpoints", node.Endpoint, "--cacert", folder["ca.crt"]];
        string[] mutual = [.. trusting, "--cert", folder["client.crt"], "--key", folder["client.key"]];
        Assert.That((await CommandRun.OfAsync(["put", "k", "v", .. mutual])).Code, Is.Zero);
        CommandRun got = await CommandRun.OfAsync([
            "get",
            "k",
            "--endpoints",
            "https://" + node.Endpoint,
            "--insecure-skip-tls-verify",
            "--cert",
            folder["client.crt"],
            "--key",
            folder["client.key"],
        ]);
        Assert.That((got.Code, got.Output), Is.EqualTo((0, "k\tv\n")), got.Error);
        Assert.That((await CommandRun.OfAsync(["status", .. mutual])).Code, Is.Zero);
        CommandRun stranger = await CommandRun.OfAsync(["put", "k", "w", .. trusting]);
        Assert.That(stranger.Error, Does.Contain("--cert and --key"));
        Assert.That(stranger.Code, Is.EqualTo(ExitCode.Unreachable), "nothing was written, so nothing is unknown");
        CommandRun unknown = await CommandRun.OfAsync(["get", "k", "--endpoints", "https://" + node.Endpoint]);
        Assert.That(unknown.Error, Does.Contain("machine's CAs").And.Contain("--cacert"));
        CommandRun cleartext = await CommandRun.OfAsync(["get", "k", "--endpoints", "http://" + node.Endpoint]);
        Assert.That(cleartext.Error, Does.Contain("https://"));
        CommandRun write = await CommandRun.OfAsync(["put", "k", "w", "--endpoints", "http://" + node.Endpoint]);
        Assert.That(write.Code, Is.EqualTo(ExitCode.Unreachable), write.Error);
        CommandRun name = await CommandRun.OfAsync([
            "get",
            "k",
            .. mutual[2..],
            "--endpoints",
            node.Endpoint.Replace("127.0.0.1", "[::ffff:127.0.0.1]", StringComparison.Ordinal),
        ]);
        Assert.That(name.Error, Does.Contain("not good for the host").And.Contain("name the member by a host"));
        CommandRun half = await CommandRun.OfAsync([
            "get",
            "k",
            "--endpoints",
            node.Endpoint,
            "--cert",
            folder["client.crt"],
        ]);
        Assert.That(half.Code, Is.EqualTo(ExitCode.Usage));
        Assert.That(half.Error, Does.Match("^error: --cert .*without --key\nhint: .*private key"));
    }

    /// <summary>
    /// Goal: who does what each hint says gets a response in the end. Method: from a cleartext call on, each hint is
    /// taken at its word.
    /// </summary>
    [Test]
    public async Task Each_hint_of_the_command_line_leads_on()
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        await node.Store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        List<string> call = ["get", "k", "--endpoints", "http://" + node.Endpoint];
        await RequireHintAsync("if it speaks TLS, write https:// before it");
        call[3] = "https://" + node.Endpoint;
        await RequireHintAsync("--cacert FILE");
        call.AddRange("--cacert", folder["ca.crt"]);
        await RequireHintAsync("name one that its CA signed with --cert and --key");
        call.AddRange("--cert", folder["client.crt"], "--key", folder["client.key"]);
        Assert.That((await CommandRun.OfAsync([.. call])).Output, Is.EqualTo("k\tv\n"));

        async Task RequireHintAsync(string hint)
        {
            CommandRun run = await CommandRun.OfAsync([.. call]);
            Assert.That((run.Code, run.Error), Is.EqualTo((ExitCode.Unreachable, run.Error)));
            Assert.That(run.Error, Does.Contain(hint));
        }
    }

    [TestCase("LOOM_")]
    [TestCase("ETCDCTL_")]
    public async Task The_command_line_reads_its_certificates_from_variables(string prefix)
    {
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        Dictionary<string, string> environment = new()
        {
            [prefix + "ENDPOINTS"] = node.Endpoint,
            [prefix + "CACERT"] = folder["ca.crt"],
            [prefix + "CERT"] = folder["client.crt"],
            [prefix + "KEY"] = folder["client.key"],
        };
        Assert.That(await CommandRun.OfAsync(environment, "put", "k", "v"), Has.Property("Code").Zero);
    }

    [Test]
    public async Task The_command_line_says_when_the_node_has_no_tls()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.That(
            (await CommandRun.OfAsync("get", "k", "--endpoints", "https://" + node.Endpoint)).Error,
            Does.Contain("does not speak TLS").And.Contain("write http:// before it")
        );
        Assert.That(
            (await CommandRun.OfAsync("put", "k", "v", "--endpoints", "http://" + node.Endpoint)).Code,
            Is.Zero
        );
    }
}
