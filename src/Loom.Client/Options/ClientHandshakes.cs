using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Client.Options;

/// <summary>Whom a client trusts, and what it shows. The files are read once, when this is made.</summary>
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

    /// <summary>What the client shows. Null: nothing.</summary>
    public X509Certificate2? Certificate => certificate?.TargetCertificate;

    /// <summary>For one channel.</summary>
    public SslClientAuthenticationOptions With(string host) =>
        new()
        {
            ClientCertificateContext = certificate,
            EnabledSslProtocols = tls.Protocols,
            CipherSuitesPolicy = TlsFiles.SuitesOf(tls),
            CertificateChainPolicy = TlsFiles.ChainPolicy(authorities),
            RemoteCertificateValidationCallback = (_, shown, _, errors) =>
            {
                // The exception carries the reason, which a plain refusal would lose.
                TlsCheck check = new();
                return check.Dialled(tls, authorities, host, shown as X509Certificate2, errors) ? true
                    : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                        ? throw new WrongHostException(check.Refusal)
                    : throw new AuthenticationException(check.Refusal);
            },
        };
}
