using System.Security.Cryptography.X509Certificates;
using Loom.Core.Options;
using Loom.Server.Certificates;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Server.Tests.Configuration;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Tls;

/// <summary>
/// Goal: what the flags say is what a node opens; a pair is made by <c>--auto-tls</c> only, and kept.
/// </summary>
[TestFixture]
[System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
internal sealed class NodeCertificatesTests
{
    private CertificateFolder folder = null!;

    [SetUp]
    public void MakeCertificates() => folder = new CertificateFolder();

    [TearDown]
    public void RemoveCertificates() => folder.Dispose();

    [Test]
    public void Auto_tls_makes_a_pair_once_for_this_user_alone()
    {
        ServeSettings settings = Settings(
            "--listen-client-urls=https://127.0.0.1:2379",
            "--auto-tls",
            "--data-dir",
            folder["data"]
        );
        Open(settings);
        string certificate = Path.Combine(folder["data"], "fixtures", "client", "cert.pem");
        string key = Path.Combine(folder["data"], "fixtures", "client", "key.pem");
        Assert.That(File.GetUnixFileMode(key), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        foreach (string directory in (string[])["data", "data/fixtures", "data/fixtures/client"])
        {
            Assert.That(
                File.GetUnixFileMode(folder[directory]),
                Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute),
                $"{directory}: the store's data comes there, too"
            );
        }

        using X509Certificate2 made = X509CertificateLoader.LoadCertificateFromFile(certificate);
        Assert.That(made.MatchesHostname("127.0.0.1"), Is.True);
        Assert.That(made.NotAfter, Is.EqualTo(DateTime.Now.AddDays(365)).Within(TimeSpan.FromHours(1)));
        Open(settings);
        Assert.That(
            File.ReadAllText(certificate).ReplaceLineEndings(),
            Is.EqualTo(made.ExportCertificatePem() + "\n"),
            "clients may know it"
        );
    }

    [Test]
    public void A_pair_that_was_given_is_used_and_never_touched()
    {
        string before = File.ReadAllText(folder["server.key"]);
        ServeSettings settings = Settings(
            "--listen-client-urls=https://127.0.0.1:2379",
            "--auto-tls",
            "--cert-file",
            folder["server.crt"],
            "--key-file",
            folder["server.key"]
        );
        Assert.That(settings.Warnings, Has.One.Contains("--auto-tls is ignored"));
        Open(settings);
        Assert.That(File.ReadAllText(folder["server.key"]), Is.EqualTo(before));
    }

    /// <summary>etcd's response: it serves, and warns.</summary>
    [Test]
    public void A_certificate_without_an_https_url_is_left_out_with_a_warning()
    {
        ServeSettings settings = Settings(
            "--cert-file",
            folder["server.crt"],
            "--key-file",
            folder["server.key"],
            "--client-cert-auth"
        );
        Assert.That(settings.ClientTls, Is.Null);
        Assert.That(
            settings.Warnings,
            Has.One.Contains("--key-file are not used").And.One.Contains("--client-cert-auth is not in force")
        );
    }

    [Test]
    public void Urls_with_and_without_tls_may_stand_side_by_side()
    {
        ServeSettings settings = Settings(
            "--listen-client-urls=https://0.0.0.0:2379,http://127.0.0.1:2381",
            "--cert-file",
            folder["server.crt"],
            "--key-file",
            folder["server.key"],
            "--trusted-ca-file",
            folder["ca.crt"],
            "--advertise-client-urls=https://db.example:443"
        );
        Assert.That(settings.ClientTls, Is.Not.Null);
        Assert.That(settings.Store.AdvertiseClientUrls, Is.EqualTo(new[] { "https://db.example:443" }));
        Open(settings);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_node_with_an_expired_certificate_lives_and_is_not_ready_until_it_is_renewed()
    {
        IssuedPair good = new(File.ReadAllText(folder["server.crt"]), File.ReadAllText(folder["server.key"]));
        Expire();
        string metrics = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess node = NodeProgram.Serve(
            folder[""],
            [
                $"--listen-client-urls=https://127.0.0.1:{FreePorts.Take()}",
                $"--listen-metrics-urls={metrics}",
                $"--cert-file={folder["server.crt"]}",
                $"--key-file={folder["server.key"]}",
            ]
        );
        await node.WaitUntilReadyAsync();
        using HttpClient http = new();
        Task UntilAsync(string path, string text) =>
            Wait.UntilAsync(
                async () =>
                {
                    using HttpResponseMessage response = await http.GetAsync(new Uri(metrics + path));
                    return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
                },
                said => said.Contains(text, StringComparison.Ordinal),
                said => said
            );

        await UntilAsync("/readyz", "[-]certificate failed: The client certificate");
        await UntilAsync("/health", "expired at");
        await UntilAsync("/livez", "200 ok");
        await UntilAsync("/readyz?exclude=certificate", "200 ok");
        folder.Write("server", good);
        await UntilAsync("/readyz", "200 ok");
    }

    private void Expire()
    {
        using System.Security.Cryptography.ECDsa key = System.Security.Cryptography.ECDsa.Create();
        using X509Certificate2 expired = new CertificateRequest(
            "CN=late",
            key,
            System.Security.Cryptography.HashAlgorithmName.SHA256
        ).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(-1));
        folder.Write("server", new IssuedPair(expired.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()));
    }

    [Test]
    public void An_expired_certificate_is_a_warning()
    {
        Expire();
        Assert.That(
            Open(
                Settings(
                    "--listen-client-urls=https://127.0.0.1:2379",
                    "--cert-file",
                    folder["server.crt"],
                    "--key-file",
                    folder["server.key"]
                )
            ),
            Has.One.Contains("expired at")
        );
    }

    [Test]
    public void A_file_that_cannot_be_used_ends_the_start()
    {
        ServeSettings settings = Settings(
            "--listen-client-urls=https://127.0.0.1:2379",
            "--cert-file",
            folder["server.crt"],
            "--key-file",
            folder["client.key"]
        );
        Assert.That(
            () => Open(settings),
            Throws
                .TypeOf<ConfigurationException>()
                .With.Message.Contains("does not belong")
                .And.Property("Fix")
                .Contains("made together")
        );
    }

    private static ServeSettings Settings(params string[] arguments) =>
        ServeSettings.From(SettingSourcesTests.Read(arguments));

    private static List<string> Open(ServeSettings settings)
    {
        List<string> said = new();
        using Microsoft.Extensions.Logging.LoggerFactory loggers = new();
        Assert.That(NodeCertificates.OpenClients(settings, loggers, said.Add), Is.Not.Null);
        return said;
    }
}
