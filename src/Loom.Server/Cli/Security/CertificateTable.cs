using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Loom.Server.Certificates;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Security;

/// <summary>One certificate in the output of <c>loom certs</c>.</summary>
internal sealed record CertificateOutput(string File, string Name, string Expires, IReadOnlyList<string> Hosts)
    : IJsonOutput;

/// <summary>Prints the certificates in a CA's folder.</summary>
internal static class CertificateTable
{
    /// <summary>
    /// Prints a table of the certificates in the folder of <c>loom certs</c>, with the file, the expiry and the hosts
    /// of each.
    /// </summary>
    /// <param name="data">The writer of the command's output.</param>
    /// <param name="path">The folder of the CA.</param>
    /// <param name="names">The members and clients to list, or null for all of them and the CAs.</param>
    public static void Write(DataWriter data, string path, IReadOnlyList<string>? names = null)
    {
        using AuthorityFolder authority = new(path);
        string[] authorities = names is null ? [CertificateFiles.Ca, CertificateFiles.PeerCa] : [];
        data.Records<CertificateOutput, CertificateOutput>(
            [
                .. authorities.Select(pair => Read(path, pair)),
                .. (names ?? authority.Names).SelectMany(name =>
                    authority.PairsOf(name).Select(pair => Read(Path.Combine(path, name), pair))
                ),
            ],
            one => one,
            "certificates",
            ["FILE", "EXPIRES", "HOSTS"],
            one => [one.File, one.Expires, string.Join(',', one.Hosts)],
            isWide: true
        );
    }

    private static CertificateOutput Read(string folder, string pair)
    {
        string file = CertificateFiles.Certificate(folder, pair);
        using X509Certificate2 certificate = X509CertificateLoader.LoadCertificateFromFile(file);
        return new(
            file,
            certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false),
            certificate.NotAfter.ToUniversalTime().ToString("s", CultureInfo.InvariantCulture) + "Z",
            Issuer.HostsOf(certificate)
        );
    }
}
