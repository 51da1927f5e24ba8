using System.Net;
using System.Net.Sockets;
using System.Security.Claims;
using System.Security.Cryptography.X509Certificates;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Mapping;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>Goal: the library opens no unprotected port unless it is told to, and each advice of its refusals works.</summary>
internal sealed class SafeDefaultsTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_peer_port_beyond_loopback_needs_checked_certificates_or_a_trusted_network([Values] bool trusts)
    {
        using CertificateFolder files = new();
        int port = FreePorts.Take();
        string scheme = trusts ? "http" : "https";
        LoomOptions options = new()
        {
            Name = "a",
            DataDirectory = files["data"],
            InitialCluster = [new InitialMember("a", "a", MemberRole.Voter, [$"{scheme}://127.0.0.1:{port}"])],
            ListenPeerUrls = [$"{scheme}://0.0.0.0:{port}"],
            PeerTls = trusts
                ? null
                : new TlsOptions { CertificateFile = files["server.crt"], KeyFile = files["server.key"] },
        };
        await Assert.ThatAsync(
            () => LoomStore.OpenAsync(options),
            ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains("TrustedNetwork")
        );

        options.TrustedNetwork = trusts;
        options.PeerTls?.TrustedCaFile = files["ca.crt"];
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("k", "1");
    }

    [Test]
    public async Task A_client_endpoint_beyond_loopback_needs_tls([Values("0.0.0.0", "*")] string host)
    {
        await using WebMember member = new($"Kestrel:Endpoints:Loom:Url=http://{host}:{{port}}");
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.MapLoom();

        await Assert.ThatAsync(
            () => member.App.StartAsync(),
            ErrorCode.IsThrown(LoomErrorCode.CannotOpen).And.Message.Contains("TrustedNetwork")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Other_machines_are_served_only_while_users_are_enabled()
    {
        using CertificateFolder files = new();
        await using WebMember member = Secure(files, "Loom:PasswordCost=4");
        member.App.MapLoom();
        await member.App.StartAsync();
        using HttpClient other = OtherMachine(member, files);
        Assert.That(await PutAsync(other), Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await other.GetStringAsync(new Uri("/livez", UriKind.Relative)), Is.Not.Empty);
        await Wait.UntilAsync(() =>
            member.Log.Lines.Any(line => line.Contains("loom auth enable", StringComparison.Ordinal))
        );

        string[] local =
        [
            "--endpoints",
            $"https://{member.ClientAddress}",
            "--cacert",
            files["ca.crt"],
            "--timeout",
            "60s",
        ];
        await CommandRun.OfAsync(["user", "add", "root:secret", .. local]);
        CommandRun enable = await CommandRun.OfAsync(["auth", "enable", .. local]);
        Assert.That(enable.Code, Is.Zero, enable.Error);
        other.DefaultRequestHeaders.Add("token", (await member.Store.Auth.AuthenticateAsync("root", "secret")).Text);
        Assert.That(await PutAsync(other), Is.EqualTo(HttpStatusCode.OK));

        await member.Store.Auth.DisableAsync();
        Assert.That(await PutAsync(other), Is.EqualTo(HttpStatusCode.Forbidden));
    }

    [Test]
    public async Task A_client_that_an_endpoint_refuses_is_told_so_and_not_of_an_outage()
    {
        await using WebMember member = new([]);
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        member.App.Use(_ =>
            context =>
            {
                context.Response.ContentType = "application/grpc";
                ErrorResponse.WriteGrpc(context.Response.Headers, EndpointProtection.NoAuthorization());
                return Task.CompletedTask;
            }
        );
        member.App.MapLoom();
        await member.App.StartAsync();
        await using LoomClient client = new(new LoomClientOptions { Endpoints = [$"http://{member.ClientAddress}"] });

        await Assert.ThatAsync(
            () => client.PutAsync("k", 1),
            ErrorCode.IsThrown(LoomErrorCode.PermissionDenied).And.Message.Contains("loom auth enable")
        );
        CommandRun put = await CommandRun.OfAsync("put", "k", "v", "--endpoints", member.ClientAddress);
        Assert.That(put.Error, Does.Contain("loom auth enable"));
    }

    [TestCase(false, HttpStatusCode.Forbidden)]
    [TestCase(true, HttpStatusCode.OK)]
    public async Task Being_signed_in_to_the_application_is_not_enough(bool namesRole, HttpStatusCode expected)
    {
        using CertificateFolder files = new();
        await using WebMember member = Secure(files);
        member.Builder.Services.AddAuthorization();
        member.App.Use(
            (context, next) =>
            {
                context.User = new ClaimsPrincipal(
                    new ClaimsIdentity([new Claim(ClaimTypes.Role, "operator")], "test")
                );
                return next(context);
            }
        );
        member.App.UseAuthorization();
        IEndpointConventionBuilder routes = member.App.MapLoom().RequireAuthorization();
        if (namesRole)
        {
            routes.RequireAuthorization(policy => policy.RequireRole("operator"));
        }

        await member.App.StartAsync();
        using HttpClient other = OtherMachine(member, files);
        Assert.That(await PutAsync(other), Is.EqualTo(expected));
    }

    [TestCase("Loom:TrustedNetwork=true")]
    [TestCase("Kestrel:Endpoints:Loom:ClientCertificateMode=RequireCertificate")]
    public async Task A_trusted_network_or_a_checked_certificate_admits_other_machines(string setting)
    {
        using CertificateFolder files = new();
        using X509Certificate2 client = X509Certificate2.CreateFromPemFile(files["client.crt"], files["client.key"]);
        await using WebMember member = Secure(files, setting);
        member.Builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.ConfigureHttpsDefaults(https =>
                https.ClientCertificateValidation = (shown, _, _) => shown.Thumbprint == client.Thumbprint
            )
        );
        member.App.MapLoom();
        await member.App.StartAsync();

        using HttpClient other = OtherMachine(member, files, client);
        Assert.That(await PutAsync(other), Is.EqualTo(HttpStatusCode.OK));
    }

    private static WebMember Secure(CertificateFolder files, params string[] settings)
    {
        WebMember member = new([
            "Kestrel:Endpoints:Loom:Url=https://0.0.0.0:{port}",
            $"Kestrel:Endpoints:Loom:Certificate:Path={files["server.crt"]}",
            $"Kestrel:Endpoints:Loom:Certificate:KeyPath={files["server.key"]}",
            .. settings,
        ]);
        member.AddLoom().AddClientEndpoint().AddEtcdApi();
        return member;
    }

    /// <summary>Returns a client that calls from another address than the one that it calls.</summary>
    private static HttpClient OtherMachine(WebMember member, CertificateFolder files, X509Certificate2? own = null)
    {
        X509ChainPolicy trust = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile(files["ca.crt"]);
        SocketsHttpHandler handler = new()
        {
            SslOptions = { CertificateChainPolicy = trust, ClientCertificates = own is null ? null : [own] },
            ConnectCallback = async (context, token) =>
            {
                Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(IPEndPoint.Parse("127.0.0.2:0"));
                await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, token);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        return new HttpClient(handler) { BaseAddress = new Uri($"https://{member.ClientAddress}") };
    }

    private static async Task<HttpStatusCode> PutAsync(HttpClient http)
    {
        using StringContent body = new("""{"key":"aw=="}""");
        using HttpResponseMessage response = await http.PostAsync(new Uri("/v3/kv/put", UriKind.Relative), body);
        return response.StatusCode;
    }
}
