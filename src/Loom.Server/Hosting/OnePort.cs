using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Connections;

namespace Loom.Server.Hosting;

/// <summary>Serves both HTTP/2 (for gRPC) and HTTP/1.1 on one cleartext port, as etcd does.</summary>
/// <remarks>
/// <para>Kestrel chooses the protocol of a connection before its first byte arrives. So this class peeks at the first
/// bytes. If they are the HTTP/2 preface, it tells Kestrel what ALPN would have told it.</para>
/// <para>Kestrel's own timeouts start only after this step, so a silent connection needs a timeout here. It costs one
/// pending read for <see cref="Http2Preface.SilenceTimeout"/>.</para>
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
