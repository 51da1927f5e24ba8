using System.Net;
using Loom.AspNetCore.Calls.Admission;
using Loom.Platform.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Loom.Server.Hosting;

/// <summary>
/// Accepts a few connections beyond the limits of <see cref="ClientConnections"/>, each for one probe over HTTP/1. The
/// health checks of a load balancer come from the address whose share its clients have used up, and must not fail for
/// that.
/// </summary>
/// <remarks>Such a connection is closed as soon as it shows that it is no probe. One that speaks HTTP/2 is closed before
/// the server has sent a frame, so a gRPC client tries another member, as after any refused connection.</remarks>
/// <param name="places">How many are kept. A further one closes the oldest of the machine that has the most.</param>
internal sealed class SpareConnections(int places)
{
    private readonly UnfinishedHandshakes<ConnectionContext> kept = new(places);
    private int open;

    public static bool Includes(ConnectionContext connection) => connection.Features.Get<Place>() is not null;

    /// <summary>The connection middleware that runs after the handshake, and ends a spare connection of HTTP/2.</summary>
    public static Task RunAsync(ConnectionDelegate next, ConnectionContext connection) =>
        Includes(connection)
        && connection.Features.Get<ITlsApplicationProtocolFeature>() is { } protocol
        && protocol.ApplicationProtocol.Span.SequenceEqual("h2"u8)
            ? Task.CompletedTask
            : next(connection);

    /// <summary>The middleware that lets a spare connection have one probe, and no other request.</summary>
    public static Task RunAsync(HttpContext context, RequestDelegate next)
    {
        if (HttpProtocol.IsHttp2(context.Request.Protocol) || context.Features.Get<Place>() is null)
        {
            return next(context);
        }

        if (!Probes.Includes(context.Request))
        {
            context.Abort();
            return Task.CompletedTask;
        }

        context.Response.Headers.Connection = "close";
        return next(context);
    }

    /// <summary>Returns false if so many closed connections still hold their sockets that there is no place.</summary>
    public bool TryEnter(ConnectionContext connection, IPAddress? from)
    {
        if (Interlocked.Increment(ref open) > 2 * places)
        {
            Interlocked.Decrement(ref open);
            return false;
        }

        connection.Features.Set(new Place(kept.Add(connection, from, out ConnectionContext? evicted)));
        evicted?.Abort(new ConnectionAbortedException("too many connections are open"));
        return true;
    }

    /// <summary>Frees the place of a connection whose socket has been closed.</summary>
    public void Leave(ConnectionContext connection)
    {
        kept.Remove(connection.Features.Get<Place>()!.Node);
        Interlocked.Decrement(ref open);
    }

    private sealed record Place(LinkedListNode<UnfinishedHandshakes<ConnectionContext>.Entry> Node);
}
