using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Loom.Raft;
using Loom.Raft.Tls;

namespace Loom.Server.Cli.Client;

/// <summary>
/// TLS of the command line as a client, with etcdctl's options. Any of them makes "host:port" mean https, as etcdctl
/// reads it; without any, a https endpoint is checked against the machine's CAs.
/// </summary>
internal sealed class ClientTls(
    X509Certificate2Collection? authorities,
    SslStreamCertificateContext? certificate,
    TlsOptions options,
    bool isAsked
)
{
    /// <summary>Nothing was given.</summary>
    public static ClientTls Default { get; } = new(null, null, new TlsOptions(), isAsked: false);

    /// <summary>An endpoint without a scheme is https.</summary>
    public bool IsAsked { get; } = isAsked;

    /// <param name="cacert">Empty: the machine's.</param>
    /// <param name="cert">Empty: none is shown.</param>
    /// <param name="key">Its key.</param>
    /// <param name="skipVerify">Take any certificate.</param>
    /// <exception cref="CommandException">A file cannot be used.</exception>
    public static ClientTls Of(string cacert, string cert, string key, bool skipVerify)
    {
        if (cert.Length > 0 != key.Length > 0)
        {
            throw CommandException.Usage(
                cert.Length > 0 ? "--cert is given without --key" : "--key is given without --cert",
                "name both: the certificate and its private key"
            );
        }

        try
        {
            TlsOptions options = new()
            {
                CertificateFile = cert,
                KeyFile = key,
                TrustedCaFile = cacert.Length > 0 ? cacert : null,
                TrustAnyCertificate = skipVerify,
            };
            return new ClientTls(
                cacert.Length > 0 ? TlsMaterial.Roots(cacert, TlsFiles.Text(cacert)) : null,
                cert.Length > 0
                    ? TlsMaterial.Of(options, TlsFiles.Text(cert), TlsFiles.Text(key), null).Certificate
                    : null,
                options,
                isAsked: cacert.Length > 0 || cert.Length > 0 || skipVerify
            );
        }
        catch (TlsFileException exception)
        {
            throw CommandException.Usage(exception.Message, exception.Fix);
        }
    }

    /// <summary>For one channel.</summary>
    public SslClientAuthenticationOptions Options(string host) =>
        new()
        {
            ClientCertificateContext = certificate,
            CertificateChainPolicy = TlsFiles.ChainPolicy(authorities),
            RemoteCertificateValidationCallback = (_, shown, _, errors) =>
            {
                TlsCheck check = new();
                return check.Dialled(options, authorities, host, shown as X509Certificate2, errors) ? true
                    : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                        ? throw new WrongHostException(check.Refusal)
                    : throw new AuthenticationException(check.Refusal);
            },
        };
}
