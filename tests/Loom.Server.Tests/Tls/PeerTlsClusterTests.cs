using System.Collections.Concurrent;
using System.Globalization;
using Loom.Server.Certificates;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Tls;

/// <summary>
/// Goal: three datacenters as <c>loom certs init</c> sets them up, mutual TLS for clients and members: Go's client sees
/// https URLs and uses them, all certificates and the CA of the members are renewed while writes flow and members
/// restart, and nothing acknowledged is lost.
/// </summary>
[TestFixture]
internal sealed class PeerTlsClusterTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Certificates_from_loom_certs_init_serve_a_cluster_and_are_renewed_while_it_is_written_to()
    {
        Interop.Require("etcdctl");
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true, peerTls: true);
        CommandRun made = await MakeCertificatesAsync(cluster.At("certs"));
        Assert.That(made.Code, Is.Zero, made.Error);
        Start(cluster, "certs");
        await cluster.WaitUntilReadyAsync();
        UseEtcdctl(cluster);
        using CancellationTokenSource stop = new();
        ConcurrentQueue<string> acknowledged = new();
        Task writes = WriteAsync(cluster, acknowledged, stop.Token);

        // Members of the old and the new CA meet while one after the other is renewed: both are trusted first.
        using Issuer next = Issuer.New("next CA of members", TimeSpan.FromDays(1));
        File.AppendAllText(cluster.At("certs/peer-ca.crt"), next.Pair.Certificate);
        await Task.Delay(1100);
        for (int i = 0; i < cluster.Count; i++)
        {
            Replace(
                next.Issue(cluster.Names[i], ["127.0.0.1", "localhost"], CertificateUse.Server | CertificateUse.Client),
                cluster.At($"certs/{cluster.Names[i]}/peer")
            );
            await cluster.StopAsync(i);
            Start(cluster, i, "certs");
            await cluster.WaitUntilReadyAsync();

            // The writer takes the members in turn, so each of them acknowledges a write after each renewal.
            int wanted = acknowledged.Count + cluster.Count + 1;
            await Wait.UntilAsync(
                () => Task.FromResult(acknowledged.Count),
                count => count >= wanted,
                _ => cluster.Errors()
            );
        }

        await stop.CancelAsync();
        await writes;
        string[] read = Ctl(cluster, 0, "get", "w/", "--prefix", "--keys-only", "--limit=0")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.That(read, Is.SupersetOf(acknowledged), "what was acknowledged is there");
        Assert.That(cluster.Errors(), Does.Not.Contain("is not trusted"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_with_a_certificate_of_another_ca_stays_outside_and_status_says_why()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: true, peerTls: true);
        Assert.That((await MakeCertificatesAsync(cluster.At("certs"))).Code, Is.Zero);
        Assert.That((await MakeCertificatesAsync(cluster.At("others"))).Code, Is.Zero);
        Start(cluster, "certs");
        await cluster.WaitUntilReadyAsync();
        await cluster.StopAsync(2);
        Start(cluster, 2, "others");
        CommandRun status = await Wait.UntilAsync(
            () => CommandRun.OfAsync(["status", "--endpoints", cluster.Endpoint(0), .. Client(cluster)]),
            run => run.Output.Contains("east1 has no connection with south1: its certificate", StringComparison.Ordinal)
        );
        Assert.That(status.Output, Does.Contain("does not come from the CA in"));
        Assert.That(status.Code, Is.EqualTo(9), "two of three serve, and one more failure would stop them");

        // With a certificate of the right CA the trouble is gone.
        await cluster.StopAsync(2);
        Start(cluster, 2, "certs");
        await Wait.UntilAsync(
            () => CommandRun.OfAsync(["status", "--endpoints", cluster.Endpoint(0), .. Client(cluster)]),
            run =>
                !run.Output.Contains("has no connection with", StringComparison.Ordinal)
                && run.Output.Contains("You can lose any one", StringComparison.Ordinal),
            _ => cluster.Errors()
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Members_with_automatic_certificates_find_each_other()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(peerTls: true);
        await cluster.StartAllWithAsync("--peer-auto-tls");
        Assert.That((await CommandRun.OfAsync("put", "k", "v", "--endpoints", cluster.Endpoint(1))).Code, Is.Zero);
        Assert.That(
            (await CommandRun.OfAsync("get", "k", "--endpoints", cluster.Endpoint(2))).Output,
            Is.EqualTo("k\tv\n")
        );
    }

    private static Task<CommandRun> MakeCertificatesAsync(string folder)
    {
        IEnumerable<string> members = ServeKind.ThreeNames;
        return CommandRun.OfAsync([
            "certs",
            "init",
            "--dir",
            folder,
            .. members.Select(name => $"{name}=localhost,127.0.0.1"),
        ]);
    }

    private static void UseEtcdctl(InProcessCluster<ServeRun> cluster)
    {
        Assert.That(Ctl(cluster, 0, "put", "a", "1"), Is.EqualTo("OK\n"));

        string list = Ctl(cluster, 1, "member", "list");
        string status = Ctl(cluster, 1, "endpoint", "status", "--cluster");
        string health = Ctl(cluster, 2, "endpoint", "health", "--cluster");
        for (int i = 0; i < cluster.Count; i++)
        {
            Assert.That(status, Does.Contain($"{cluster.ClientUrl(i)}, "));
            Assert.That(health, Does.Contain($"{cluster.ClientUrl(i)} is healthy"));
            Assert.That(
                list,
                Does.Contain($"started, {cluster.Names[i]}, {cluster.PeerUrl(i)}, {cluster.ClientUrl(i)}, false")
            );
        }
    }

    private static async Task WriteAsync(
        InProcessCluster<ServeRun> cluster,
        ConcurrentQueue<string> acknowledged,
        CancellationToken stop
    )
    {
        for (int i = 0; !stop.IsCancellationRequested; i++)
        {
            string key = string.Create(CultureInfo.InvariantCulture, $"w/{i}");
            string endpoints = string.Join(
                ',',
                Enumerable.Range(0, cluster.Count).Select(n => cluster.Endpoint((i + n) % cluster.Count))
            );
            CommandRun put = await CommandRun.OfAsync(["put", key, "v", "--endpoints", endpoints, .. Client(cluster)]);
            if (put.Code == ExitCode.Ok)
            {
                acknowledged.Enqueue(key);
            }
        }
    }

    private static void Start(InProcessCluster<ServeRun> cluster, string certificates)
    {
        for (int i = 0; i < cluster.Count; i++)
        {
            Start(cluster, i, certificates);
        }
    }

    private static void Start(InProcessCluster<ServeRun> cluster, int i, string certificates)
    {
        string own = cluster.At($"{certificates}/{cluster.Names[i]}");
        cluster.Start(
            i,
            "--cert-file",
            own + "/server.crt",
            "--key-file",
            own + "/server.key",
            "--client-cert-auth",
            "--trusted-ca-file",
            cluster.At(certificates + "/ca.crt"),
            "--peer-cert-file",
            own + "/peer.crt",
            "--peer-key-file",
            own + "/peer.key",
            "--peer-client-cert-auth",
            "--peer-trusted-ca-file",
            cluster.At(certificates + "/peer-ca.crt")
        );
    }

    private static void Replace(IssuedPair pair, string path)
    {
        File.Delete(path + ".crt");
        File.Delete(path + ".key");
        PairFiles.Write(pair, path + ".crt", path + ".key");
    }

    private static string[] Client(InProcessCluster<ServeRun> cluster) =>
        [
            "--cacert",
            cluster.At("certs/ca.crt"),
            "--cert",
            cluster.At("certs/root/client.crt"),
            "--key",
            cluster.At("certs/root/client.key"),
        ];

    private static string Ctl(InProcessCluster<ServeRun> cluster, int member, params string[] arguments) =>
        Interop.Run("etcdctl", ["--endpoints", cluster.Endpoint(member), .. Client(cluster), .. arguments]);
}
