using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Store.Diagnostics;

/// <summary>Describes a certificate that a port presents or trusts, or says why its files cannot be used.</summary>
internal sealed record CertificateReport
{
    private static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    /// <summary>What the certificate is used for, such as "peer certificate" or "client CA".</summary>
    public string Use { get; set; } = "";

    /// <summary>The path of the certificate's file, or empty if Loom knows of no file.</summary>
    public string File { get; set; } = "";

    public string Subject { get; set; } = "";

    public DateTimeOffset NotBefore { get; set; }

    public DateTimeOffset NotAfter { get; set; }

    /// <summary>
    /// Why the files cannot be used, or null if they can. With a problem, the subject and the times are empty.
    /// </summary>
    public string? Problem { get; set; }

    /// <summary>
    /// Returns whether the certificate should be renewed, because less than 30 days and less than a quarter of its
    /// lifetime are left. The quarter avoids warnings about short-lived certificates, which a program usually renews
    /// after two thirds of their lifetime.
    /// </summary>
    public bool IsDue(DateTimeOffset now) => NotAfter - now < Notice && NotAfter - now < (NotAfter - NotBefore) / 4;

    /// <summary>Returns the certificates that a port presents and trusts now.</summary>
    /// <param name="port">"peer" or "client".</param>
    /// <param name="files">The port's loaded TLS files.</param>
    public static IReadOnlyList<CertificateReport> InUse(string port, TlsFiles files) =>
        Of(port, files.Options, files.Current);

    public static CertificateReport Of(string use, string file, X509Certificate2 certificate) =>
        new()
        {
            Use = use,
            File = file,
            Subject = certificate.Subject,
            NotBefore = certificate.NotBefore.ToUniversalTime(),
            NotAfter = certificate.NotAfter.ToUniversalTime(),
        };

    /// <summary>
    /// Reads a port's TLS files as a start would, and returns the certificate, its intermediates and the CA.
    /// </summary>
    /// <param name="port">"peer" or "client".</param>
    /// <param name="tls">The port's TLS options, or null if it uses cleartext.</param>
    public static IReadOnlyList<CertificateReport> Read(string port, TlsOptions? tls)
    {
        if (tls is null)
        {
            return [];
        }

        try
        {
            string pem = TlsFiles.Text(tls.CertificateFile);
            string? trusted = string.IsNullOrEmpty(tls.TrustedCaFile) ? null : TlsFiles.Text(tls.TrustedCaFile);
            return Of(port, tls, TlsMaterial.Of(tls, pem, TlsFiles.Text(tls.KeyFile), trusted));
        }
        catch (TlsFileException exception)
        {
            return
            [
                new CertificateReport
                {
                    Use = port + " certificate",
                    File = tls.CertificateFile,
                    Problem = exception.Message,
                },
            ];
        }
    }

    private static List<CertificateReport> Of(string port, TlsOptions tls, TlsMaterial material)
    {
        X509Certificate2Collection chain = material.Chain;
        List<CertificateReport> found =
        [
            .. chain.Select(
                (one, at) => Of(port + (at == 0 ? " certificate" : " intermediate"), tls.CertificateFile, one)
            ),
        ];
        if (material.Authorities is { } authorities)
        {
            found.Add(Of(port + " CA", tls.TrustedCaFile!, AuthorityOf(chain[^1], authorities)));
        }

        return found;
    }

    /// <summary>
    /// Returns the one CA to report: the certificate's issuer, or else the CA that expires last. The others are
    /// ignored, because a file may keep old CAs that nothing needs.
    /// </summary>
    private static X509Certificate2 AuthorityOf(X509Certificate2 issued, X509Certificate2Collection authorities) =>
        authorities
            .OrderByDescending(one => one.Subject == issued.Issuer)
            .ThenByDescending(one => one.NotAfter)
            .First();
}
