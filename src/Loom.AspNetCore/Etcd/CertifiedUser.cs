using Loom.Platform.Tls;
using Microsoft.AspNetCore.Connections;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// The user whom a client's certificate names: with <c>--client-cert-auth</c> its common name, as in etcd. It is found
/// once per connection. Calls of the JSON gateway run without it (<see cref="Gateway.GatewayContext"/>): a browser
/// shows its certificate to every page that asks, so there a caller shows a token.
/// </summary>
/// <param name="Identity">For the store, which knows whether there is such a user.</param>
internal sealed record CertifiedUser(LoomIdentity Identity)
{
    /// <summary>After the handshake.</summary>
    public static void Find(ConnectionContext connection, TlsOptions options)
    {
        if (
            options.ClientCertificateRequired && connection.Features.Get<TlsCheck>()?.CommonName is { Length: > 0 } name
        )
        {
            connection.Features.Set(new CertifiedUser(LoomIdentity.FromUser(name)));
        }
    }
}
