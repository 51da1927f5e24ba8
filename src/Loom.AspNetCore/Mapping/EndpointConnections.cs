using System.IO.Pipelines;
using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Mapping;

/// <summary>
/// Connection middleware for a client endpoint. It chooses between HTTP/1.1 and HTTP/2 if there is no TLS, and closes
/// the connection in bounded time when the server stops.
/// </summary>
internal static class EndpointConnections
{
    /// <summary>
    /// How long a connection may stay open after the server starts to stop, before it is aborted. Streams end by
    /// themselves at once, but a client that does not read would hold the host for its whole shutdown timeout.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(ConnectionDelegate next, ConnectionContext connection, bool isHttps)
    {
        CancellationToken stopping = connection
            .Features.Get<IConnectionLifetimeNotificationFeature>()
            ?.ConnectionClosedRequested
            ?? default;
        using CancellationTokenSource late = new();
        using CancellationTokenRegistration abort = late.Token.Register(() =>
            connection.Abort(new ConnectionAbortedException("the server stops, and the client did not finish in time"))
        );
        using CancellationTokenRegistration count = stopping.Register(() => late.CancelAfter(StopTimeout));
        await (isHttps ? next(connection) : RunCleartextAsync(next, connection, stopping)).ConfigureAwait(false);
    }

    private static async Task RunCleartextAsync(
        ConnectionDelegate next,
        ConnectionContext connection,
        CancellationToken stopping
    )
    {
        bool? isHttp2 = await Http2Preface
            .FindAsync(connection, Http2Preface.SilenceTimeout, stopping)
            .ConfigureAwait(false);
        if (isHttp2 == false)
        {
            await next(connection).ConfigureAwait(false);
        }
        else if (isHttp2 == true)
        {
            IDuplexPipe transport = connection.Transport;
            Http2Preface.Announce(connection);
            connection.Transport = new Cleartext(transport, connection.Features);
            try
            {
                await GracefulClose.RunAsync(next, connection).ConfigureAwait(false);
            }
            finally
            {
                connection.Transport = transport;
            }
        }
    }

    /// <summary>
    /// Removes the pretended TLS feature of <see cref="Http2Preface.Announce"/> at the first read, when Kestrel has
    /// chosen HTTP/2 and has no request yet. Otherwise the application would take these requests for https, and Kestrel
    /// would refuse their scheme.
    /// </summary>
    private sealed class Cleartext(IDuplexPipe inner, IFeatureCollection features) : PipeReader, IDuplexPipe
    {
        private bool hasRead;

        public PipeReader Input => this;

        public PipeWriter Output => inner.Output;

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            Reading().ReadAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => Reading().TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => inner.Input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
            inner.Input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => inner.Input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Input.Complete(exception);

        private PipeReader Reading()
        {
            if (!hasRead)
            {
                hasRead = true;
                features.Set<ITlsConnectionFeature>(null);
            }

            return inner.Input;
        }
    }
}
