using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;

namespace Loom.Platform.Tls;

/// <summary>
/// Loads the certificate, key and CA files of one port, and reloads them when they change, so that a renewal needs no
/// restart.
/// </summary>
/// <remarks>
/// <para>A handshake checks the files, at most once a second. The new files may be unusable, for example if one is half
/// written, or if only the certificate has been renewed so far. Then the previous ones stay in use, and the problem is
/// logged once.</para>
/// <para>The files are small, so their contents are compared, and not their timestamps. That also detects a renewal
/// within the resolution of the clock, or one that swaps a symbolic link, as Kubernetes does.</para>
/// </remarks>
internal sealed class TlsFiles
{
    private const long TickInterval = 1_000_000_000;

    // A certificate with all its intermediates has a few KB, and the system's whole CA bundle a few hundred.
    private const long MaxFileBytes = 4 * 1024 * 1024;

    // The number of logged problems that are remembered, so that they are not logged again. A few are enough for a
    // renewal that takes twenty seconds and logs a problem for each of its two files.
    private const int KeptComplaints = 4;

    private readonly Func<long> now;
    private readonly ILogger log;
    private readonly object gate = new();
    private readonly Queue<string> complaints = new();
    private (string Certificate, string Key, string? Authorities) read;
    private volatile TlsMaterial current;
    private long looked;

    /// <summary>Reads the files for the first time.</summary>
    /// <param name="options">The names of the files, and the other TLS settings. The caller must pass a copy that does
    /// not change.</param>
    /// <param name="now">Returns the monotonic clock, in nanoseconds.</param>
    /// <param name="log">The logger for renewals and their problems.</param>
    /// <exception cref="TlsFileException">One of the files cannot be used.</exception>
    public TlsFiles(TlsOptions options, Func<long> now, ILogger log)
    {
        if (OperatingSystem.IsWindows() && options.CipherSuites.Count > 0)
        {
            throw new TlsFileException("Windows lets no program choose its cipher suites", "name no cipher suites");
        }
        Options = options;
        this.now = now;
        this.log = log;
        read = Read();
        current = TlsMaterial.Of(options, read.Certificate, read.Key, read.Authorities);
        looked = now();
        Connections = new TrustedConnections(() => Current, log);
    }

    /// <summary>The open connections that are closed if their CA is removed from the CA file.</summary>
    public TrustedConnections Connections { get; }

    public TlsOptions Options { get; }

    /// <summary>
    /// The certificates that are in use now. Reading this property reloads changed files once a second, but never waits
    /// for another thread that is doing so.
    /// </summary>
    public TlsMaterial Current
    {
        get
        {
            if (now() - Volatile.Read(ref looked) >= TickInterval && Monitor.TryEnter(gate))
            {
                try
                {
                    Refresh();
                }
                finally
                {
                    Volatile.Write(ref looked, now());
                    Monitor.Exit(gate);
                }
            }
            return current;
        }
    }

    /// <summary>Returns the options for one handshake of the side that accepts the connection.</summary>
    public SslServerAuthenticationOptions ForServer(TlsCheck check)
    {
        TlsMaterial material = Current;
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = material.Certificate,
            ClientCertificateRequired = TlsCheck.AsksForCertificate(Options),
            EnabledSslProtocols = Options.Protocols,
            CipherSuitesPolicy = SuitesOf(Options),
            CertificateChainPolicy = ChainPolicy(material.Authorities),
            // A resumed session would rely on the certificates and the CA that were valid when it started.
            AllowTlsResume = !TlsCheck.AsksForCertificate(Options),
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                check.Caller(Options, material.Authorities, certificate as X509Certificate2, errors)
                && check.Keep(material.Authorities, chain),
        };
    }

    /// <summary>
    /// Returns the options for one handshake of the side that opens the connection. <paramref name="host"/> is the name
    /// or address that was dialled.
    /// </summary>
    public SslClientAuthenticationOptions ForClient(string host, TlsCheck check)
    {
        TlsMaterial material = Current;
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ClientCertificateContext = material.Certificate,
            EnabledSslProtocols = Options.Protocols,
            CipherSuitesPolicy = SuitesOf(Options),
            CertificateChainPolicy = ChainPolicy(material.Authorities),
            AllowTlsResume = false,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                check.Dialled(Options, material.Authorities, host, certificate as X509Certificate2, errors)
                && check.Keep(material.Authorities, chain),
        };
    }

    /// <summary>
    /// Returns a policy that trusts these CAs, or those of the machine if they are null. Each handshake needs a new
    /// policy, because SslStream modifies it.
    /// </summary>
    public static X509ChainPolicy ChainPolicy(X509Certificate2Collection? authorities)
    {
        X509ChainPolicy policy = new()
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (authorities is null)
        {
            return policy;
        }
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    public static CipherSuitesPolicy? SuitesOf(TlsOptions options)
    {
        if (options.CipherSuites.Count == 0)
        {
            return null;
        }
        TlsCipherSuite[] always =
        [
            TlsCipherSuite.TLS_AES_128_GCM_SHA256,
            TlsCipherSuite.TLS_AES_256_GCM_SHA384,
            TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256,
        ];
        // CA1416: only Windows cannot choose cipher suites. It is right to throw there, because a list that cannot be
        // honoured must not be ignored.
#pragma warning disable CA1416
        return new CipherSuitesPolicy([.. options.CipherSuites, .. always]);
#pragma warning restore CA1416
    }

    private void Refresh()
    {
        try
        {
            (string, string, string?) now = Read();
            if (now == read)
            {
                return;
            }
            (string certificate, string key, string? authorities) = now;
            string before = current.Leaf.Thumbprint;
            current = TlsMaterial.Of(Options, certificate, key, authorities);
            read = now;
            complaints.Clear();
            if (current.Leaf.Thumbprint == before)
            {
                log.LogInformation(
                    TlsEvents.CaRenewed,
                    "The CA in {File} was renewed: {Count} certificates",
                    Options.TrustedCaFile,
                    current.Authorities?.Count ?? 0
                );
            }
            else
            {
                log.LogInformation(
                    TlsEvents.CertificateRenewed,
                    "The certificate in {File} was renewed: {Subject}, valid until {Until:u}",
                    Options.CertificateFile,
                    current.Leaf.Subject,
                    current.Leaf.NotAfter.ToUniversalTime()
                );
            }
        }
        catch (TlsFileException e)
        {
            if (complaints.Contains(e.Message))
            {
                return;
            }
            if (complaints.Count == KeptComplaints)
            {
                _ = complaints.Dequeue();
            }
            complaints.Enqueue(e.Message);
            log.LogWarning(
                TlsEvents.RenewalRefused,
                "The renewed certificate cannot be used, and the one before stays in use: {Problem}; {Fix}",
                e.Message,
                e.Fix
            );
        }
    }

    private (string, string, string?) Read() =>
        (
            Text(Options.CertificateFile),
            Text(Options.KeyFile),
            Options.TrustedCaFile is { } authorities ? Text(authorities) : null
        );

    /// <summary>Returns the content of a PEM file.</summary>
    /// <exception cref="TlsFileException">The file is missing, unreadable or too large.</exception>
    public static string Text(string path)
    {
        try
        {
            return new FileInfo(path).Length <= MaxFileBytes
                ? File.ReadAllText(path)
                : throw new TlsFileException(
                    $"{path} has more than {MaxFileBytes} bytes, so it is no certificate or key",
                    "name a PEM file"
                );
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new TlsFileException(
                $"{path} does not exist",
                "correct the path; paths are relative to the directory in which the process was started"
            );
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new TlsFileException($"{path} cannot be read: {e.Message}", "let the user of this process read it");
        }
    }
}
