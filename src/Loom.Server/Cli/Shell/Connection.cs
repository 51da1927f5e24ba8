using Loom.Server.Certificates;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// The settings for reaching a cluster, from one source: the flags, the variables, or a context. A property is null if
/// the source does not set it.
/// </summary>
internal sealed record Connection
{
    public string? Endpoints { get; init; }

    public string? Cacert { get; init; }

    public string? Cert { get; init; }

    public string? Key { get; init; }

    public bool? InsecureSkipTlsVerify { get; init; }

    /// <summary>The user, as a name or as NAME:PASSWORD.</summary>
    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>Whether these settings hold a password, by itself or after the user's name.</summary>
    private bool HasPassword => Password is not null || User?.Contains(':', StringComparison.Ordinal) == true;

    private IEnumerable<string> Urls =>
        (Endpoints ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(one => Client.Endpoints.Address(one, (Cacert ?? Cert) is not null || InsecureSkipTlsVerify == true))
            .Select(url => url.TrimEnd('/'));

    /// <summary>
    /// Returns these settings, with missing certificate files filled in from a client's folder of <c>loom certs</c>.
    /// </summary>
    public Connection OverFolder(string? folder) =>
        folder is null
            ? this
            : Over(
                new()
                {
                    Cacert = CertificateFiles.Certificate(folder, CertificateFiles.Ca),
                    Cert = CertificateFiles.Certificate(folder, CertificateFiles.ClientPair),
                    Key = Cert is null ? CertificateFiles.Key(folder, CertificateFiles.ClientPair) : null,
                }
            );

    /// <summary>Returns these settings, with missing ones filled in from a source of lower priority.</summary>
    public Connection Over(Connection weaker) =>
        new()
        {
            Endpoints = Endpoints ?? weaker.Endpoints,
            Cacert = Cacert ?? weaker.Cacert,
            Cert = Cert ?? weaker.Cert,
            Key = Key ?? weaker.Key,
            InsecureSkipTlsVerify = InsecureSkipTlsVerify ?? weaker.InsecureSkipTlsVerify,
            User = User ?? weaker.User,
            Password = Password ?? weaker.Password,
        };

    /// <summary>
    /// Fills in missing connection settings from a saved context (<c>loom context</c>), as <see cref="Over"/> does, but
    /// guards the context's secrets. Its private key is used only with its certificate. Its password is used only with
    /// its user, and with its endpoints and their schemes.
    /// </summary>
    /// <exception cref="CommandException">The context's password would go to another endpoint.</exception>
    public Connection OverContext(Connection context)
    {
        Connection all = Over(
            context with
            {
                Password = User is null || User == context.User ? context.Password : null,
                Key = Cert is null ? context.Key : null,
            }
        );

        // Adding TLS to an endpoint of the context is safe. Taking it away is not.
        IEnumerable<string> own = context.Urls.SelectMany(url =>
            (string[])[url, url.Replace("http://", "https://", StringComparison.OrdinalIgnoreCase)]
        );
        string? foreign = all.Urls.Except(own, StringComparer.OrdinalIgnoreCase).FirstOrDefault();
        return foreign is not null && all.HasPassword && !HasPassword
            ? throw CommandException.Usage(
                $"{foreign} is no endpoint of the context, so the context's password was not sent there",
                "give the password with --password, or leave the context out (--context, LOOM_CONTEXT)"
            )
            : all;
    }
}
