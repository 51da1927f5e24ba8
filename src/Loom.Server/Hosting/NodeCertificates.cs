using Loom.Core.Options;
using Loom.Platform.Tls;
using Loom.Server.Certificates;
using Loom.Server.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Server.Hosting;

/// <summary>
/// Loads the certificates of a node before its store opens, so that an unusable certificate does not leave a newly
/// formed cluster behind.
/// </summary>
internal static class NodeCertificates
{
    /// <summary>
    /// Loads the certificates of the client port, after creating those of <c>--auto-tls</c>. Returns null if no client
    /// address uses TLS.
    /// </summary>
    /// <exception cref="ConfigurationException">A file cannot be used.</exception>
    public static TlsPort? OpenClients(ServeSettings settings, ILoggerFactory loggers, Action<string> say)
    {
        if (settings.ClientTls is not { } options)
        {
            return null;
        }

        if (settings.ClientAutoTls)
        {
            AutoCertificates.Ensure(
                settings.Store.DataDirectory,
                options,
                [.. settings.ListenClientUrls, .. settings.ListenSockets.Select(socket => socket.HttpUrl.AbsoluteUri)],
                settings.SelfSignedYears
            );
        }

        ILogger log = loggers.CreateLogger("Loom.Server.Tls");
        return new TlsPort(Open(options, log, say), log);
    }

    /// <summary>
    /// Checks the certificates for the connections between members, after creating those of <c>--peer-auto-tls</c>. It
    /// does not keep them, because the store loads them itself.
    /// </summary>
    /// <exception cref="ConfigurationException">A file cannot be used.</exception>
    public static void CheckPeers(ServeSettings settings, ILoggerFactory loggers, Action<string> say)
    {
        if (settings.Store.PeerTls is not { } options)
        {
            return;
        }

        if (settings.PeerAutoTls)
        {
            AutoCertificates.Ensure(
                settings.Store.DataDirectory,
                options,
                settings.Store.InitialCluster.FirstOrDefault(m => m.Name == settings.Store.Name)?.PeerUrls
                    ?? settings.Store.ListenPeerUrls,
                settings.SelfSignedYears
            );
        }

        _ = Open(options, loggers.CreateLogger("Loom.Server.Tls"), say);
    }

    /// <summary>
    /// Checks the certificate files that the settings name. It creates none, and so skips the self-signed ones.
    /// </summary>
    /// <exception cref="ConfigurationException">A file cannot be used.</exception>
    public static void CheckFiles(ServeSettings settings, Action<string> say)
    {
        TlsOptions?[] given =
        [
            settings.ClientAutoTls ? null : settings.ClientTls,
            settings.PeerAutoTls ? null : settings.Store.PeerTls,
        ];
        foreach (TlsOptions options in given.OfType<TlsOptions>())
        {
            _ = Open(options, NullLogger.Instance, say);
        }
    }

    private static TlsFiles Open(TlsOptions options, ILogger log, Action<string> say)
    {
        try
        {
            TlsFiles files = new(options, static () => Environment.TickCount64 * 1_000_000, log);
            DateTime from = files.Current.Leaf.NotBefore.ToUniversalTime();
            DateTime until = files.Current.Leaf.NotAfter.ToUniversalTime();
            DateTime now = DateTime.UtcNow;
            if (now < from || now > until)
            {
                say(
                    $"warning: the certificate in {options.CertificateFile} {(now < from ? $"is not valid before {from:u}" : $"expired at {until:u}")}. "
                        + $"This machine's date is {now:u}. If that is wrong, set the clock. Otherwise replace the file: clients and members that check it refuse this member"
                );
            }

            return files;
        }
        catch (TlsFileException exception)
        {
            throw new ConfigurationException(exception.Message, exception.Fix);
        }
    }
}
