using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Loom.Core.Options;
using Loom.Raft.Platform;

namespace Loom.Server.Certificates;

/// <summary>
/// Creates the self-signed certificates of <c>--auto-tls</c> and <c>--peer-auto-tls</c>. As in etcd, they are kept in
/// the data directory, under fixtures/client and fixtures/peer. They encrypt a connection, but prove nothing to a
/// caller that does not already know the certificate.
/// </summary>
internal static class AutoCertificates
{
    private const string Fixtures = "fixtures";

    public static TlsOptions Paths(string dataDirectory, string port)
    {
        string directory = Path.Combine(dataDirectory, Fixtures, port);
        return new TlsOptions
        {
            CertificateFile = Path.Combine(directory, "cert.pem"),
            KeyFile = Path.Combine(directory, "key.pem"),
        };
    }

    /// <summary>
    /// Creates a self-signed certificate and its key, unless both exist and the certificate is still valid.
    /// </summary>
    /// <exception cref="ConfigurationException">The files cannot be written.</exception>
    public static void Ensure(string dataDirectory, TlsOptions paths, IEnumerable<string> urls, int years)
    {
        try
        {
            if (IsValid(paths))
            {
                return;
            }

            // .NET gives the mode to the last directory of a path only, so each is made by itself.
            Posix.CreatePrivateDirectory(dataDirectory);
            Posix.CreatePrivateDirectory(Path.Combine(dataDirectory, Fixtures));
            Posix.CreatePrivateDirectory(Path.GetDirectoryName(paths.CertificateFile)!);
            File.Delete(paths.CertificateFile);
            File.Delete(paths.KeyFile);
            IEnumerable<string> hosts = urls.Select(url => new Uri(url).Host.Trim('[', ']'))
                .SelectMany(host =>
                    host is "0.0.0.0" or "::"
                        ? (string[])["localhost", "127.0.0.1", "::1", Environment.MachineName]
                        : [host]
                );
            PairFiles.Write(
                Issuer.SelfSigned(Environment.MachineName, hosts, TimeSpan.FromDays(365 * years)),
                paths.CertificateFile,
                paths.KeyFile
            );
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"the certificate of --auto-tls or --peer-auto-tls cannot be made: {exception.Message}",
                "let this user write --data-dir"
            );
        }
    }

    /// <summary>
    /// Returns whether both files exist, and the certificate is readable and has not expired. An expired one is
    /// useless, and only this class would renew it.
    /// </summary>
    private static bool IsValid(TlsOptions paths)
    {
        if (!File.Exists(paths.CertificateFile) || !File.Exists(paths.KeyFile))
        {
            return false;
        }

        try
        {
            using X509Certificate2 certificate = X509CertificateLoader.LoadCertificateFromFile(paths.CertificateFile);
            return certificate.NotAfter > DateTime.Now;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }
}
