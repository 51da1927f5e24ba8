using System.Security.Cryptography.X509Certificates;
using Loom.Raft;

namespace Loom.Shared;

/// <summary>A certificate that a port shows or trusts, or why its files cannot be used.</summary>
internal sealed record CertificateFacts
{
    /// <summary>Such as "peer certificate" or "client CA".</summary>
    public string Use { get; set; } = "";

    /// <summary>Empty: it comes from no file that Loom knows.</summary>
    public string File { get; set; } = "";

    public string Subject { get; set; } = "";

    public DateTimeOffset NotBefore { get; set; }

    public DateTimeOffset NotAfter { get; set; }

    /// <summary>Why the files cannot be used. The subject and the times are empty then.</summary>
    public string? Problem { get; set; }

    public static CertificateFacts Of(string use, string file, X509Certificate2 certificate) =>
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
    public static IReadOnlyList<CertificateFacts> Read(string port, TlsOptions? tls)
    {
        if (tls is null)
        {
            return [];
        }

        try
        {
            string pem = TlsFiles.Text(tls.CertificateFile);
            string? trusted = string.IsNullOrEmpty(tls.TrustedCaFile) ? null : TlsFiles.Text(tls.TrustedCaFile);
            TlsMaterial material = TlsMaterial.Of(tls, pem, TlsFiles.Text(tls.KeyFile), trusted);
            X509Certificate2Collection chain = TlsMaterial.Certificates(tls.CertificateFile, pem);
            List<CertificateFacts> found =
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
        catch (TlsFileException fault)
        {
            return
            [
                new CertificateFacts
                {
                    Use = port + " certificate",
                    File = tls.CertificateFile,
                    Problem = fault.Message,
                },
            ];
        }
    }

    /// <summary>A file may keep old CAs that nothing needs. So only one counts: the issuer, else the one that lasts.</summary>
    private static X509Certificate2 AuthorityOf(X509Certificate2 issued, X509Certificate2Collection authorities) =>
        authorities
            .OrderByDescending(one => one.Subject == issued.Issuer)
            .ThenByDescending(one => one.NotAfter)
            .First();
}
