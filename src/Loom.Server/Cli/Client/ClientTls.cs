using Loom.Client.Options;
using Loom.Platform.Tls;

namespace Loom.Server.Cli.Client;

/// <summary>The TLS settings with which a command calls a member, built from the same options as etcdctl's.</summary>
/// <remarks>
/// As in etcdctl, any TLS option makes "host:port" mean https. Without any, an https endpoint is verified against the
/// machine's CAs.
/// </remarks>
/// <param name="Handshakes">The loaded certificates. They are read only once, because a file may be a pipe.</param>
/// <param name="IsAsked">Whether a TLS option was given, so that an endpoint without a scheme is https.</param>
internal sealed record ClientTls(ClientHandshakes Handshakes, bool IsAsked)
{
    /// <summary>Loads the files that the TLS options name.</summary>
    /// <param name="cacert">The CA file, or empty to trust the machine's CAs.</param>
    /// <param name="cert">The client's certificate file, or empty to present none.</param>
    /// <param name="key">The private key of that certificate.</param>
    /// <param name="skipVerify">Whether to accept any certificate of the server.</param>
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
