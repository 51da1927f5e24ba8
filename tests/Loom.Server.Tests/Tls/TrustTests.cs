using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.Server.Certificates;
using Loom.Server.Cli.Client;
using Loom.Store.Diagnostics;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Loom.Server.Tests.Tls;

/// <summary>Goal: no credential leaves TLS, a withdrawn CA ends its connections, and no certificate expires unseen.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class TrustTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private CertificateFolder folder = null!;

    [SetUp]
    public void CreateFolder() => folder = new();

    [TearDown]
    public void DeleteFolder() => folder.Dispose();

    [Test]
    [Category(Tier.Full)]
    public async Task A_command_over_TLS_calls_no_advertised_address_without_it()
    {
        using TcpListener cleartext = new(IPAddress.Loopback, 0);
        cleartext.Start();
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true);
        string[] tls = ["--cert-file", folder["server.crt"], "--key-file", folder["server.key"]];
        cluster.Start(0, tls);
        cluster.Start(1, tls);
        cluster.Start(2, [.. tls, "--advertise-client-urls", $"http://{cleartext.LocalEndpoint}"]);
        await cluster.WaitUntilReadyAsync();

        string[] client = ["--endpoints", cluster.ClientUrl(0), "--cacert", folder["ca.crt"], "--user", "root:secret"];
        await Wait.UntilAsync(
            () => CommandRun.OfAsync(["status", .. client]),
            run =>
                cleartext.Pending()
                || run.Output.Contains($"http://{cleartext.LocalEndpoint}", StringComparison.Ordinal)
        );
        await CommandRun.OfAsync(["member", "wait", "south1", "--for", "1s", .. client]);

        Assert.That(cleartext.Pending(), Is.False);
    }

    [Test]
    public async Task A_withdrawn_CA_ends_the_connections_of_its_clients_and_no_others()
    {
        using Issuer old = Issuer.New("old CA", TimeSpan.FromDays(2));
        folder.Write("revoked", old.Issue("revoked", [], CertificateUse.Client));
        string kept = await File.ReadAllTextAsync(folder["ca.crt"]);
        await File.WriteAllTextAsync(folder["ca.crt"], kept + old.Pair.Certificate);
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: true));
        using GrpcChannel revoked = Connect(node, "revoked"),
            trusted = Connect(node, "client");
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> ending = await WatchAsync(revoked),
            staying = await WatchAsync(trusted);

        await File.WriteAllTextAsync(folder["ca.crt"], kept);
        folder.AMomentLater();

        await Assert.ThrowsAsync<RpcException>(() => ending.ResponseStream.MoveNext().WaitAsync(Minute));
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        Assert.That(await staying.ResponseStream.MoveNext().WaitAsync(Minute), Is.True);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Status_page_and_metrics_tell_of_an_expiring_certificate_and_a_withdrawn_CA_cuts_its_member_off()
    {
        using Issuer old = Issuer.New("old CA", TimeSpan.FromDays(2));
        CertificateUse both = CertificateUse.Server | CertificateUse.Client;
        folder.Write("peer", folder.Issuer.Issue("peer", ["127.0.0.1"], both));
        folder.Write("south", old.Issue("south", ["127.0.0.1"], both, TimeSpan.FromMinutes(10)));
        string kept = await File.ReadAllTextAsync(folder["ca.crt"]);
        await File.WriteAllTextAsync(folder["ca.crt"], kept + old.Pair.Certificate);
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(peerTls: true);
        for (int i = 0; i < cluster.Count; i++)
        {
            string own = folder[i == 2 ? "south" : "peer"];
            cluster.Start(
                i,
                "--peer-cert-file",
                own + ".crt",
                "--peer-key-file",
                own + ".key",
                "--peer-trusted-ca-file",
                folder["ca.crt"]
            );
        }

        await cluster.WaitUntilReadyAsync();
        Task<CommandRun> StatusAsync(int code, string line) =>
            Wait.UntilAsync(
                () => CommandRun.OfAsync("status", "--endpoints", cluster.Endpoint(0)),
                run => run.Code == code && run.Output.Contains(line, StringComparison.Ordinal),
                _ => cluster.Errors()
            );
        string warning = $"The peer certificate in {folder["south.crt"]} expires at";
        Assert.That(
            (await StatusAsync(8, "A member has a warning: south1.")).Output,
            Does.Contain("south1: " + warning)
        );
        Assert.That(
            (await CommandRun.OfAsync("events", "--endpoints", cluster.Endpoint(2))).Output,
            Does.Contain(warning)
        );
        using HttpClient http = new() { DefaultRequestHeaders = { { "x-loom-page", "1" } } };
        Assert.That(
            await http.GetStringAsync(new Uri(cluster.ClientUrl(2) + "/metrics")),
            Does.Contain("loom_peer_certificate_expiry_timestamp_seconds{use=\"peer certificate\"} 1")
        );
        using HttpRequestMessage request = new(HttpMethod.Post, cluster.ClientUrl(0) + "/loom/api/stream");
        using HttpResponseMessage stream = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using StreamReader frames = new(await stream.Content.ReadAsStreamAsync());
        await Wait.UntilAsync(frames.ReadLineAsync, line => line!.Contains(warning, StringComparison.Ordinal));

        await File.WriteAllTextAsync(folder["ca.crt"], kept);
        await StatusAsync(9, "member-cut-off: south1");
    }

    [Test]
    public async Task The_certificate_in_use_counts_when_its_files_cannot_be_used()
    {
        folder.Write(
            "server",
            folder.Issuer.Issue("server", ["127.0.0.1"], CertificateUse.Server, TimeSpan.FromMinutes(10))
        );
        await using TestNode node = await TestNode.StartAsync(tls: folder.Port(mutual: false));
        await File.WriteAllTextAsync(
            folder["server.crt"],
            folder.Issuer.Issue("other key", [], CertificateUse.Server).Certificate
        );
        folder.AMomentLater();

        Assert.That(node.Tls!.Certificates.Single().Subject, Does.Contain("CN=server"));
        CommandRun status = await CommandRun.OfAsync(
            "status",
            "--endpoints",
            node.Endpoint,
            "--cacert",
            folder["ca.crt"]
        );
        Assert.That(status.Output, Does.Contain("default: The client certificate in"));
        Assert.That(status.Code, Is.EqualTo(8));
    }

    [Test]
    public void The_log_warns_once_a_day_from_thirty_days_before()
    {
        FakeTimeProvider time = new();
        DateTimeOffset now = time.GetUtcNow();
        CertificateReport facts = new()
        {
            Use = "peer CA",
            NotBefore = now.AddDays(-335),
            NotAfter = now.AddDays(30.5),
        };
        using CertificateMonitor monitor = new("peer", () => [facts], new Meter("test"), folder.Log, time);
        Assert.That(monitor.Warnings, Is.Empty);

        time.Advance(TimeSpan.FromDays(1));
        time.Advance(TimeSpan.FromHours(1));
        Assert.That(folder.Log.Lines, Has.Length.EqualTo(1).And.All.StartWith("Warning: The peer CA expires at"));
        time.Advance(TimeSpan.FromDays(1));
        Assert.That(folder.Log.Lines, Has.Length.EqualTo(2));

        facts = facts with { NotAfter = now };
        time.Advance(Minute);
        Assert.That(monitor.Warnings.Single(), Does.Contain("expired at"));
    }

    /// <summary>Method: a port takes three seconds for its handshake, as a busy node does. Any response shows that the command waited.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_connection_may_take_as_long_as_the_timeout_says()
    {
        using TcpListener busy = new(IPAddress.Loopback, 0);
        busy.Start();
        string[] client = ["--endpoints", $"https://{busy.LocalEndpoint}", "--cacert", folder["ca.crt"]];
        Task<CommandRun> run = CommandRun.OfAsync(["get", "a", "--timeout", "60s", .. client]);
        using (TcpClient caller = await busy.AcceptTcpClientAsync().WaitAsync(Minute))
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            await using SslStream tls = new(caller.GetStream());
            using X509Certificate2 shown = X509Certificate2.CreateFromPemFile(
                folder["server.crt"],
                folder["server.key"]
            );
            await tls.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificate = shown,
                    ApplicationProtocols = [SslApplicationProtocol.Http2],
                }
            );
            byte[] preface = new byte[3];
            await tls.ReadExactlyAsync(preface);
            Assert.That(preface, Is.EqualTo("PRI"u8.ToArray()));
        }

        await run;
    }

    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(GrpcChannel channel)
    {
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(channel).Watch();
        await watch.RequestStream.WriteAsync(
            new() { CreateRequest = new() { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") } }
        );
        await watch.ResponseStream.MoveNext();
        return watch;
    }

    private GrpcChannel Connect(TestNode node, string name)
    {
        ClientTls tls = ClientTls.Of(folder["ca.crt"], folder[name + ".crt"], folder[name + ".key"], false);
        Uri address = new(Endpoints.Address(node.Endpoint, hasTlsOptions: true));
        SocketsHttpHandler handler = new() { UseProxy = false, SslOptions = tls.Handshakes.With(address.Host) };
        return GrpcChannel.ForAddress(address, new() { HttpHandler = handler, DisposeHttpClient = true });
    }
}
