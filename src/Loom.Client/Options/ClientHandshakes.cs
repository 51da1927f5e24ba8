using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Client.Options;

/// <summary>
/// Holds the CAs that a client trusts and the certificate that it presents, and builds its TLS options from them. The
/// files are read once, by the constructor.
/// </summary>
/// <exception cref="TlsFileException">A file cannot be used.</exception>
internal sealed class ClientHandshakes(TlsOptions tls)
{
    private readonly X509Certificate2Collection? authorities = tls.TrustedCaFile is { } file
        ? TlsMaterial.Roots(file, TlsFiles.Text(file))
        : null;

    private readonly SslStreamCertificateContext? certificate =
        string.IsNullOrEmpty(tls.CertificateFile) != string.IsNullOrEmpty(tls.KeyFile)
            ? throw new TlsFileException("it has only one of CertificateFile and KeyFile", "set both, or none")
        : string.IsNullOrEmpty(tls.CertificateFile) ? null
        : TlsMaterial.Of(tls, TlsFiles.Text(tls.CertificateFile), TlsFiles.Text(tls.KeyFile), null).Certificate;

    /// <summary>The certificate that the client presents, or null if it has none.</summary>
    public X509Certificate2? Certificate => certificate?.TargetCertificate;

    /// <summary>
    /// Returns the TLS options for one channel, which check that the server's certificate names this host.
    /// </summary>
    public SslClientAuthenticationOptions With(string host) =>
        new()
        {
            ClientCertificateContext = certificate,
            EnabledSslProtocols = tls.Protocols,
            CipherSuitesPolicy = TlsFiles.SuitesOf(tls),
            CertificateChainPolicy = TlsFiles.ChainPolicy(authorities),
            RemoteCertificateValidationCallback = (_, shown, _, errors) =>
            {
                // Throw instead of returning false, because only an exception carries the reason to the caller.
                TlsCheck check = new();
                return check.Dialled(tls, authorities, host, shown as X509Certificate2, errors) ? true
                    : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                        ? throw new WrongHostException(check.Refusal)
                    : throw new AuthenticationException(check.Refusal);
            },
        };
}
