using System.Net.Security;
using System.Security.Authentication;

namespace Loom;

/// <summary>
/// The TLS settings of one port: the certificate that it presents, and the certificates that it accepts.
/// </summary>
/// <remarks>
/// The files are in PEM format. Loom picks up renewed files without a restart, at the next connection and at most a
/// second late. Open connections keep the certificate with which they started.
/// </remarks>
public sealed class TlsOptions
{
    /// <summary>
    /// The path of the file with the certificate to present, followed by its intermediates. It is required. Between
    /// members, the certificate must be valid for both server and client authentication.
    /// </summary>
    public string CertificateFile { get; set; } = "";

    /// <summary>
    /// The path of the file with the private key of <see cref="CertificateFile"/>. It is required, and the key must
    /// have no passphrase.
    /// </summary>
    public string KeyFile { get; set; } = "";

    /// <summary>
    /// The path of the file with the root certificates from which the other side's certificate must come. If it is
    /// null, the roots of the machine are trusted. As in etcd, setting it also requires a certificate from callers.
    /// </summary>
    public string? TrustedCaFile { get; set; }

    /// <summary>
    /// Whether callers must present a certificate. The default is false, so they need none unless
    /// <see cref="TrustedCaFile"/> is set.
    /// </summary>
    public bool ClientCertificateRequired { get; set; }

    /// <summary>
    /// The common names of which the other side's certificate must have one. By default the list is empty, which allows
    /// any name.
    /// </summary>
    public IReadOnlyList<string> AllowedCommonNames { get; set; } = [];

    /// <summary>
    /// The host names for one of which the other side's certificate must be valid. By default the list is empty, which
    /// allows any name.
    /// </summary>
    public IReadOnlyList<string> AllowedHostNames { get; set; } = [];

    /// <summary>The TLS versions that may be used. The default is TLS 1.2 and 1.3.</summary>
    public SslProtocols Protocols { get; set; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>
    /// The cipher suites that may be used with TLS 1.2. Those of TLS 1.3 are always allowed. By default the list is
    /// empty, and the system chooses.
    /// </summary>
    public IReadOnlyList<TlsCipherSuite> CipherSuites { get; set; } = [];

    /// <summary>
    /// Whether any certificate of the other side is accepted without a check. The connection is then encrypted, but not
    /// protected against a man in the middle. This is meant for self-signed certificates that each member has generated
    /// (<c>--peer-auto-tls</c>). The default is false.
    /// </summary>
    public bool TrustAnyCertificate { get; set; }

    internal TlsOptions Copy() =>
        new()
        {
            CertificateFile = CertificateFile,
            KeyFile = KeyFile,
            TrustedCaFile = string.IsNullOrEmpty(TrustedCaFile) ? null : TrustedCaFile,
            ClientCertificateRequired = ClientCertificateRequired,
            AllowedCommonNames = [.. AllowedCommonNames],
            AllowedHostNames = [.. AllowedHostNames],
            Protocols = Protocols,
            CipherSuites = [.. CipherSuites],
            TrustAnyCertificate = TrustAnyCertificate,
        };
}
