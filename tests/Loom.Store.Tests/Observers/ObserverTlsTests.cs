using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Observers;

/// <summary>A peer port with TLS, whose CA also signs the certificates of clients.</summary>
[Category(Tier.Slow)]
internal sealed class ObserverTlsTests
{
    [Test]
    public async Task OnlyACertificateForObserversOrOfAMemberIsFed()
    {
        using Authority authority = new();
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            options.PeerTls = authority.Issue(options.Name, names => names.AddIpAddress(IPAddress.Loopback));
            options.InitialCluster =
            [
                .. options.InitialCluster.Select(member =>
                    member with
                    {
                        PeerUrls = [$"https{member.PeerUrls[0][4..]}"],
                    }
                ),
            ];
        });

        LoomStore client = await cluster.OpenObserverAsync("dc0", options =>
            options.PeerTls = authority.Issue("app", names => names.AddDnsName("app.example"))
        );
        await Wait.UntilAsync(() =>
            client.Status.Raft.Problem?.Contains("hold loom-observer", StringComparison.Ordinal) == true
        );
        Assert.That(client.Status.Raft.AppliedIndex, Is.Zero);

        LoomStore observer = await cluster.OpenObserverAsync("dc1", options =>
            options.PeerTls = authority.Issue("web", names => names.AddDnsName("loom-observer"))
        );
        await ObserverCalls.RetryAsync(async () => await observer.PutAsync("a"u8.ToArray(), new byte[500_000]));
        Assert.That(observer.Get("a"u8.ToArray())?.Value.Length, Is.EqualTo(500_000));

        // Its snapshot fills the socket, and records of TLS end anywhere.
        await Task.WhenAll(
            Enumerable
                .Range(0, 20)
                .Select(i =>
                    ObserverCalls.RetryAsync(async () => await observer.PutAsync(new[] { (byte)i }, new byte[500_000]))
                )
        );
        LoomStore late = await cluster.OpenObserverAsync("dc2", options =>
            options.PeerTls = authority.Issue("late", names => names.AddDnsName("loom-observer"))
        );
        await ObserverCalls.RetryAsync(async () => await late.ReadBarrierAsync());
        Assert.That(
            late.Range(new RangeQuery(KeyRange.All)).KeyValues.Sum(pair => pair.Value.Length),
            Is.EqualTo(21 * 500_000)
        );
    }

    private sealed class Authority : IDisposable
    {
        private readonly string folder = Directory.CreateTempSubdirectory("loom-ca-").FullName;
        private readonly X509Certificate2 root;

        public Authority()
        {
            using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            CertificateRequest request = new("CN=ca", key, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
            root = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        }

        public TlsOptions Issue(string name, Action<SubjectAlternativeNameBuilder> addNames)
        {
            using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
            SubjectAlternativeNameBuilder names = new();
            addNames(names);
            request.CertificateExtensions.Add(names.Build());
            using X509Certificate2 made = request.Create(
                root,
                root.NotBefore,
                root.NotAfter,
                RandomNumberGenerator.GetBytes(8)
            );
            return new TlsOptions
            {
                CertificateFile = Write($"{name}.pem", made.ExportCertificatePem()),
                KeyFile = Write($"{name}.key", key.ExportPkcs8PrivateKeyPem()),
                TrustedCaFile = Write($"{name}-ca.pem", root.ExportCertificatePem()),
            };
        }

        public void Dispose()
        {
            root.Dispose();
            Directory.Delete(folder, recursive: true);
        }

        private string Write(string name, string text)
        {
            string path = Path.Combine(folder, name);
            File.WriteAllText(path, text);
            return path;
        }
    }
}
