using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Store.Diagnostics;

/// <summary>A certificate that a port shows or trusts, or why its files cannot be used.</summary>
internal sealed record CertificateReport
{
    private static readonly TimeSpan Notice = TimeSpan.FromDays(30);

    /// <summary>Such as "peer certificate" or "client CA".</summary>
    public string Use { get; set; } = "";

    /// <summary>Empty: it comes from no file that Loom knows.</summary>
    public string File { get; set; } = "";

    public string Subject { get; set; } = "";

    public DateTimeOffset NotBefore { get; set; }

    public DateTimeOffset NotAfter { get; set; }

    /// <summary>Why the files cannot be used. The subject and the times are empty then.</summary>
    public string? Problem { get; set; }

    /// <summary>
    /// Less than 30 days are left, and less than a quarter of its life. A certificate that lives a day is renewed by a
    /// program, usually after two thirds of its life.
    /// </summary>
    public bool IsDue(DateTimeOffset now) => NotAfter - now < Notice && NotAfter - now < (NotAfter - NotBefore) / 4;

    /// <summary>What a port shows and trusts now.</summary>
    /// <param name="port">"peer" or "client".</param>
    /// <param name="files">The port's.</param>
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

    /// <summary>Reads the files as a start would: the certificate, its intermediates, and the CA.</summary>
    /// <param name="port">"peer" or "client".</param>
    /// <param name="tls">Null: the port speaks cleartext.</param>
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

    /// <summary>A file may keep old CAs that nothing needs. So only one counts: the issuer, else the one that lasts.</summary>
    private static X509Certificate2 AuthorityOf(X509Certificate2 issued, X509Certificate2Collection authorities) =>
        authorities
            .OrderByDescending(one => one.Subject == issued.Issuer)
            .ThenByDescending(one => one.NotAfter)
            .First();
}
