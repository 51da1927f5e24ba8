namespace Loom.Server.Cli.Contexts;

/// <summary>
/// How to reach a cluster, as one source says it: the flags, the variables, or a context. Null: the source is silent.
/// </summary>
internal sealed record Connection
{
    public string? Endpoints { get; init; }

    public string? Cacert { get; init; }

    public string? Cert { get; init; }

    public string? Key { get; init; }

    public bool? InsecureSkipTlsVerify { get; init; }

    /// <summary>A name, or NAME:PASSWORD.</summary>
    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>This source, with a weaker one where it is silent.</summary>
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

    /// <summary>As <see cref="Over"/>, but a context's password belongs to its user, and its key to its certificate.</summary>
    public Connection OverContext(Connection context) =>
        Over(
            context with
            {
                Password = User is null || User == context.User ? context.Password : null,
                Key = Cert is null ? context.Key : null,
            }
        );
}
