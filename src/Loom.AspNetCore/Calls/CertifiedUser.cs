using Loom.Platform.Tls;
using Microsoft.AspNetCore.Connections;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// The user whom a client's certificate names. With <c>--client-cert-auth</c> that is its common name, as in etcd. It
/// is determined once per connection.
/// </summary>
/// <remarks>Calls of the JSON gateway ignore it and need a token, because a
/// browser presents its certificate to every page that asks.</remarks>
/// <param name="Identity">The user's identity. The store decides whether there is such a user.</param>
internal sealed record CertifiedUser(LoomIdentity Identity)
{
    /// <summary>
    /// Attaches the certificate's user to a connection, if it has one. Call it after the TLS handshake.
    /// </summary>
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
