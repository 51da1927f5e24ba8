using System.Net.Security;
using System.Security.Authentication;
using Loom.Core.Options;
using Loom.Server.Certificates;

namespace Loom.Server.Configuration;

/// <summary>Reads etcd's TLS flags for clients or, with the prefix "peer-", for members.</summary>
/// <remarks>
/// As in etcd, the scheme of each URL decides whether it is served with TLS. A certificate is not used for an http URL,
/// which gives a warning. An https URL without a certificate is an error.
/// </remarks>
internal sealed class TlsSettings(SettingSources sources, string prefix, string port)
{
    public const string MinimumVersion = "tls-min-version";
    public const string MaximumVersion = "tls-max-version";
    public const string Suites = "cipher-suites";
    private const string Tls12 = "TLS1.2";
    private const string Tls13 = "TLS1.3";

    /// <summary>Returns the TLS options for serving clients, or null if no URL uses TLS.</summary>
    /// <param name="listening">The validated URLs on which the node listens for clients.</param>
    /// <param name="metrics">The URLs that serve only metrics and health checks. Cleartext is usual there, and gives no
    /// warning.</param>
    /// <param name="dataDirectory">The directory under which <c>--auto-tls</c> keeps its certificate and key.</param>
    public TlsOptions? Of(IReadOnlyList<string> listening, IReadOnlyList<string> metrics, string dataDirectory)
    {
        CheckPair();
        WarnOfCleartext(listening);
        return Required([.. listening, .. metrics]) ? Options(dataDirectory) : null;
    }

    /// <summary>
    /// Returns the TLS options for the connections between members, both incoming and outgoing, or null if they use no
    /// TLS.
    /// </summary>
    /// <remarks>
    /// A certificate that is given counts even if none of these URLs is https, because a data directory that has been
    /// used knows the members better than the flags do (rule N5).
    /// </remarks>
    /// <param name="listening">The validated URLs on which the node listens for members.</param>
    /// <param name="members">The URLs at which all members are reached.</param>
    /// <param name="dataDirectory">The directory under which <c>--peer-auto-tls</c> keeps its certificate and
    /// key.</param>
    public TlsOptions? OfMembers(IReadOnlyList<string> listening, IReadOnlyList<string> members, string dataDirectory)
    {
        CheckPair();
        if (
            sources.Find(Name("client-cert-auth"))?.Origin == SettingSources.CertificateFolder
            && listening.FirstOrDefault(url => !IsSecure(url)) is { } open
        )
        {
            throw new ConfigurationException(
                $"--certs is given, but the peer URL {open} is http. Every caller of that port could read all keys",
                "write https:// in the peer URLs; while you switch a running cluster to TLS, give --peer-client-cert-auth=true yourself"
            );
        }

        WarnOfCleartext(listening);
        return Required([.. listening, .. members]) || IsGiven || IsAuto ? Options(dataDirectory) : null;
    }

    /// <summary>Whether the node should create a self-signed certificate and key if it has none.</summary>
    public bool IsAuto => sources.IsOn(Name("auto-tls")) && !sources.IsGiven(Name("cert-file"));

    private bool IsGiven => sources.IsGiven(Name("cert-file"));

    private static bool IsSecure(string url) =>
        url.StartsWith("https:", StringComparison.Ordinal) || url.StartsWith("unixs:", StringComparison.Ordinal);

    private string Name(string name) =>
        name == "cert-allowed-hostname" && prefix.Length == 0 ? "client-cert-allowed-hostname" : prefix + name;

    /// <summary>
    /// Returns whether one of the URLs uses TLS. It throws if one does and no certificate is configured.
    /// </summary>
    private bool Required(IReadOnlyList<string> urls) =>
        urls.FirstOrDefault(IsSecure) is { } secure
        && (
            IsGiven || IsAuto
                ? true
                : throw new ConfigurationException(
                    $"--{Name("cert-file")} and --{Name("key-file")} must be given for {secure}, which is {secure.Split(':')[0]}",
                    $"name the two files, or a folder of loom certs init with --certs, or write http://; for a try: --{Name("auto-tls")}"
                )
        );

    private TlsOptions Options(string dataDirectory)
    {
        TlsOptions options = IsAuto
            ? AutoCertificates.Paths(dataDirectory, port)
            : new TlsOptions
            {
                CertificateFile = sources.Text(Name("cert-file")),
                KeyFile = sources.Text(Name("key-file")),
            };
        options.TrustedCaFile = sources.IsGiven(Name("trusted-ca-file")) ? sources.Text(Name("trusted-ca-file")) : null;
        options.ClientCertificateRequired = sources.IsOn(Name("client-cert-auth"));
        options.AllowedHostNames = Words(Name("cert-allowed-hostname"));
        options.AllowedCommonNames = prefix.Length > 0 ? Words(Name("cert-allowed-cn")) : [];
        options.Protocols = Protocols();
        options.CipherSuites = CipherSuites(options.Protocols);

        RequireAuthority(options);

        // Members with self-signed certificates cannot verify each other. etcd's members do not either.
        options.TrustAnyCertificate = prefix.Length > 0 && IsAuto && options.TrustedCaFile is null;
        return options.AllowedHostNames.Count == 0 || options.AllowedCommonNames.Count == 0
            ? options
            : throw new ConfigurationException(
                $"--{Name("cert-allowed-cn")} and --{Name("cert-allowed-hostname")} are both given",
                "give one of them"
            );
    }

    /// <summary>Throws if callers must show a certificate, but neither a CA nor allowed names are given.</summary>
    /// <remarks>
    /// etcd would then accept the certificates of every CA that the machine trusts. A certificate from a public CA is
    /// free, so nothing would be protected. With allowed names, trusting those CAs is a deliberate choice.
    /// </remarks>
    private void RequireAuthority(TlsOptions options)
    {
        if (
            options is
            {
                ClientCertificateRequired: true,
                TrustedCaFile: null,
                AllowedCommonNames.Count: 0,
                AllowedHostNames.Count: 0
            }
        )
        {
            throw new ConfigurationException(
                $"--{Name("client-cert-auth")} is given without --{Name("trusted-ca-file")}{sources.Origin(Name("client-cert-auth"))}, so a certificate of any public CA would do",
                $"name the CA of the {(prefix.Length > 0 ? "members" : "clients")}' certificates in --{Name("trusted-ca-file")}"
            );
        }
    }

    private void CheckPair()
    {
        string certificate = sources.Text(Name("cert-file"));
        string key = sources.Text(Name("key-file"));
        if (sources.IsOn(Name("auto-tls")) && certificate.Length > 0)
        {
            sources.Warn(
                $"--{Name("auto-tls")} is ignored, since --{Name("cert-file")} and --{Name("key-file")} are given"
            );
        }

        if (certificate.Length > 0 == key.Length > 0)
        {
            return;
        }

        (string present, string missing) =
            certificate.Length > 0 ? ("cert-file", "key-file") : ("key-file", "cert-file");
        throw new ConfigurationException(
            $"--{Name(present)} is given without --{Name(missing)}{sources.Origin(Name(present))}",
            "name both: the certificate and its private key"
        );
    }

    private void WarnOfCleartext(IReadOnlyList<string> listening)
    {
        foreach (string url in listening.Where(url => !IsSecure(url)))
        {
            if (IsGiven)
            {
                sources.Warn(
                    $"{url} is {url.Split(':')[0]}, so --{Name("cert-file")} and --{Name("key-file")} are not used for it"
                );
            }

            if (sources.IsOn(Name("client-cert-auth")))
            {
                sources.Warn(
                    $"{url} is {url.Split(':')[0]}, so --{Name("client-cert-auth")} is not in force for it: clients need no certificate there"
                );
            }
        }
    }

    private string[] Words(string name) =>
        sources.Text(name).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private SslProtocols Protocols()
    {
        bool from13 = Version(MinimumVersion) == Tls13;
        bool to12 = Version(MaximumVersion) == Tls12;
        return (from13, to12) switch
        {
            (true, true) => throw new ConfigurationException(
                $"--{MinimumVersion} is {Tls13} and --{MaximumVersion} is {Tls12}",
                "make the least version no higher than the highest"
            ),
            (true, false) => SslProtocols.Tls13,
            (false, true) => SslProtocols.Tls12,
            _ => SslProtocols.Tls12 | SslProtocols.Tls13,
        };
    }

    private string Version(string name)
    {
        string text = sources.Text(name);
        return text is "" or Tls12 or Tls13 ? text : throw sources.Bad(name, text, $"{Tls12} or {Tls13}");
    }

    private TlsCipherSuite[] CipherSuites(SslProtocols protocols)
    {
        string[] names = Words(Suites);
        if (names.Length > 0 && protocols == SslProtocols.Tls13)
        {
            throw new ConfigurationException(
                $"--{Suites} is given, and only TLS 1.3 may be spoken, whose suites are not chosen",
                $"leave --{Suites} out"
            );
        }

        return
        [
            .. names.Select(name =>
                CipherSuiteNames.Find(name) ?? throw sources.Bad(Suites, name, CipherSuiteNames.Expected)
            ),
        ];
    }
}
