using Loom.Client.Options;
using Loom.Platform.Tls;

namespace Loom.Server.Cli.Client;

/// <summary>
/// TLS of the command line as a client, with etcdctl's options. Any of them makes "host:port" mean https, as etcdctl
/// reads it; without any, a https endpoint is checked against the machine's CAs.
/// </summary>
/// <param name="Handshakes">Made once, because a file may be a pipe.</param>
/// <param name="IsAsked">An endpoint without a scheme is https.</param>
internal sealed record ClientTls(ClientHandshakes Handshakes, bool IsAsked)
{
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
            return new ClientTls(new ClientHandshakes(options), cacert.Length > 0 || cert.Length > 0 || skipVerify);
        }
        catch (TlsFileException exception)
        {
            throw CommandException.Usage(exception.Message, exception.Fix);
        }
    }
}
