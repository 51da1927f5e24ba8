using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;

namespace Loom.Page.Tests.Support;

/// <summary>Gives the doctor something to see: a certificate that ends in ten days, and daily backups that fail in the west.</summary>
internal static class Ailments
{
    public static void Give(LoomOptions options)
    {
        string folder = Directory.CreateDirectory(options.DataDirectory + "-files").FullName;
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 certificate = new CertificateRequest(
            $"CN={options.Name}",
            key,
            HashAlgorithmName.SHA256
        ).CreateSelfSigned(now.AddDays(-300), now.AddDays(options.Datacenter == "east" ? 10.5 : 300));
        options.PeerTls = new TlsOptions
        {
            CertificateFile = Path.Combine(folder, "peer.crt"),
            KeyFile = Path.Combine(folder, "peer.key"),
        };
        File.WriteAllText(options.PeerTls.CertificateFile, certificate.ExportCertificatePem());
        File.WriteAllText(options.PeerTls.KeyFile, key.ExportPkcs8PrivateKeyPem());

        // No folder can be made in the place of a file.
        options.BackupDirectory =
            options.Datacenter == "west" ? options.PeerTls.KeyFile : Path.Combine(folder, "backups");
    }

    /// <summary>Until each member has taken its backup, or has failed to.</summary>
    public static async Task SettleAsync(InProcessCluster<WebApplication> fleet, params string[] names)
    {
        await fleet.Store(names[0]).PutAsync("saved", "yes");
        await Wait.UntilAsync(() =>
            names
                .Select(name => ((LoomStore)fleet.Store(name)).Replica)
                .All(replica => replica.Archive is { From: not null } or { Problem: not null })
        );
    }
}
