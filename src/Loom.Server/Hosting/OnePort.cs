using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Connections;

namespace Loom.Server.Hosting;

/// <summary>
/// h2c (gRPC) and HTTP/1.1 on one cleartext port, as etcd does. Kestrel chooses the protocol of a connection before its
/// first byte arrives, so this reads the first bytes, gives them back, and if they are HTTP/2's preface tells Kestrel
/// what ALPN would have told it.
/// </summary>
/// <remarks>
/// Kestrel's own time-outs start behind this, so a connection that says nothing has a bound of its own here: it costs
/// one pending read for <see cref="Http2Preface.SilenceTimeout"/>.
/// </remarks>
internal sealed class OnePort(ClientConnections connections, TimeSpan? timeout = null)
{
    public async Task RunAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        bool? http2;
        connections.Begin(connection);
        try
        {
            http2 = await Http2Preface.FindAsync(connection, timeout ?? Http2Preface.SilenceTimeout);
        }
        finally
        {
            connections.Finish(connection);
        }

        if (http2 is null)
        {
            return;
        }

        if (http2 == true)
        {
            Http2Preface.Announce(connection);
        }

        await next(connection);
    }
}
