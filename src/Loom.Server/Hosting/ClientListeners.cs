using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.Server.Hosting;

/// <summary>
/// Wraps Kestrel's socket listeners, so that <see cref="ClientConnections"/> admits or refuses each connection as soon
/// as it is accepted.
/// </summary>
/// <remarks>
/// Kestrel's own limit counts a connection later, when it gets a thread of the pool. In a flood, the process would be
/// out of file descriptors by then. Here a slot is taken before the next connection is accepted, and freed when the
/// socket is closed.
/// </remarks>
internal sealed class ClientListeners(IConnectionListenerFactory sockets, ClientConnections connections)
    : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint,
        CancellationToken cancellationToken = default
    ) => new Listener(await sockets.BindAsync(endpoint, cancellationToken), connections);

    private static IPAddress? AddressOf(ConnectionContext connection) =>
        (connection.RemoteEndPoint as IPEndPoint)?.Address;

    private sealed class Listener(IConnectionListener inner, ClientConnections connections) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken) is { } accepted)
            {
                IPAddress? from = AddressOf(accepted);
                if (connections.TryEnter(from) || connections.Spares.TryEnter(accepted, from))
                {
                    return new Counted(accepted, connections);
                }

                await accepted.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    /// <summary>
    /// Wraps a connection, and frees its slot when its socket is closed. All other members only delegate.
    /// </summary>
    private sealed class Counted(ConnectionContext inner, ClientConnections connections) : ConnectionContext
    {
        private int left;

        public override string ConnectionId
        {
            get => inner.ConnectionId;
            set => inner.ConnectionId = value;
        }

        public override IFeatureCollection Features => inner.Features;

        public override IDictionary<object, object?> Items
        {
            get => inner.Items;
            set => inner.Items = value;
        }

        public override IDuplexPipe Transport
        {
            get => inner.Transport;
            set => inner.Transport = value;
        }

        public override CancellationToken ConnectionClosed
        {
            get => inner.ConnectionClosed;
            set => inner.ConnectionClosed = value;
        }

        public override EndPoint? LocalEndPoint
        {
            get => inner.LocalEndPoint;
            set => inner.LocalEndPoint = value;
        }

        public override EndPoint? RemoteEndPoint
        {
            get => inner.RemoteEndPoint;
            set => inner.RemoteEndPoint = value;
        }

        public override void Abort() => inner.Abort();

        public override void Abort(ConnectionAbortedException abortReason) => inner.Abort(abortReason);

        public override async ValueTask DisposeAsync()
        {
            IPAddress? from = AddressOf(inner);
            await inner.DisposeAsync();
            await base.DisposeAsync();
            if (Interlocked.Exchange(ref left, 1) != 0)
            {
                return;
            }

            if (SpareConnections.Includes(inner))
            {
                connections.Spares.Leave(inner);
            }
            else
            {
                connections.Leave(from);
            }
        }
    }
}
