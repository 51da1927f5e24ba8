using System.Diagnostics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Hostile;

/// <summary>
/// Goal: clients that try wrong passwords and leave do not shut out those with the right one. Method: a login alone
/// gives the time of a hash; then many more are begun and given up, on each way in, and the next login may take a
/// fraction of the time of their hashes.
/// </summary>
[TestFixture]
internal sealed class LoginFloodTests
{
    private const string Password = "secret";
    private const int Flood = 60;

    [TestCase("1.1", false)]
    [TestCase("1.1", true)]
    [TestCase("2.0", true)]
    [Category(Tier.Slow)]
    public async Task Logins_whose_clients_have_left_cost_nothing(string version, bool tls)
    {
        using CertificateFolder folder = new();
        await using TestNode node = await TestNode.StartAsync(
            options: new LoomOptions { PasswordCost = 11 },
            tls: tls ? folder.Port(mutual: false) : null
        );
        await node.Store.Auth.AddUserAsync("root", Password);
        await node.Store.Auth.GrantRoleAsync("root", "root");
        await node.Store.Auth.EnableAsync();
        using HttpClient http = Client(node, folder, version, tls);
        await LoginAsync(http, Password, default);
        TimeSpan one = await TimeAsync(http);

        using (CancellationTokenSource leaving = new())
        {
            Task<HttpStatusCode>[] flood =
            [
                .. Enumerable.Range(0, Flood).Select(i => LoginAsync(http, $"guess {i}", leaving.Token)),
            ];
            await Task.Delay(one * 3);
            await leaving.CancelAsync();
            Assert.That(async () => await Task.WhenAll(flood), Throws.InstanceOf<OperationCanceledException>());
        }

        // The machine may be busier now than it was before: what counts is the longer one of two logins alone.
        TimeSpan behind = await TimeAsync(http),
            after = await TimeAsync(http);
        Assert.That(behind, Is.LessThan((after > one ? after : one) * (Flood / 3)));
    }

    private static async Task<TimeSpan> TimeAsync(HttpClient http)
    {
        long began = Stopwatch.GetTimestamp();
        Assert.That(await LoginAsync(http, Password, default), Is.EqualTo(HttpStatusCode.OK));
        return Stopwatch.GetElapsedTime(began);
    }

    private static HttpClient Client(TestNode node, CertificateFolder folder, string version, bool tls)
    {
        X509ChainPolicy trust = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile(folder["ca.crt"]);
        SocketsHttpHandler handler = new() { SslOptions = { CertificateChainPolicy = trust } };
        return new HttpClient(handler)
        {
            BaseAddress = new Uri($"{(tls ? "https" : "http")}://{node.Endpoint}"),
            DefaultRequestVersion = Version.Parse(version),
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    private static async Task<HttpStatusCode> LoginAsync(
        HttpClient http,
        string password,
        CancellationToken cancellationToken
    )
    {
        using StringContent body = new(
            $$"""{"name":"root","password":"{{password}}"}""",
            Encoding.UTF8,
            "application/json"
        );
        using HttpResponseMessage response = await http.PostAsync(
            new Uri("/v3/auth/authenticate", UriKind.Relative),
            body,
            cancellationToken
        );
        return response.StatusCode;
    }
}
