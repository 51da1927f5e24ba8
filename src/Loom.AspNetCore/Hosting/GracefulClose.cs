using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Keeps an HTTP/2 connection of a stopping node open until its client has closed it, for <see cref="Timeout"/> at
/// most.
/// </summary>
/// <remarks>The node's last frame says which calls it has accepted, so that the client can send the others to another
/// member. But Kestrel closes the socket right after that frame. A client that is sending at that moment would find a
/// broken connection, and could not tell what became of its writes.</remarks>
internal static class GracefulClose
{
    /// <summary>
    /// How long the client gets to close. It needs a one-way trip over the network, and a moment to react.
    /// </summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(500);

    public static Task RunAsync(ConnectionDelegate next, ConnectionContext connection) =>
        connection.Features.Get<ITlsApplicationProtocolFeature>() is { } protocol
        && protocol.ApplicationProtocol.Span.SequenceEqual("h2"u8)
            ? RunHttp2Async(next, connection)
            : next(connection);

    private static async Task RunHttp2Async(ConnectionDelegate next, ConnectionContext connection)
    {
        IDuplexPipe transport = connection.Transport;
        connection.Transport = new Kept(transport);
        try
        {
            await next(connection).ConfigureAwait(false);
            if (
                connection.Features.Get<IConnectionLifetimeNotificationFeature>() is
                { ConnectionClosedRequested.IsCancellationRequested: true }
            )
            {
                await AwaitClientAsync(transport.Input, connection.ConnectionClosed).ConfigureAwait(false);
            }
        }
        finally
        {
            connection.Transport = transport;
        }
    }

    /// <summary>
    /// Waits a short time for the client of a stopping node to close its connection. It discards what the client still
    /// sends, which belongs to calls that were not accepted.
    /// </summary>
    private static async Task AwaitClientAsync(PipeReader input, CancellationToken closed)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(closed);
        limit.CancelAfter(Timeout);
        try
        {
            while (await input.ReadAsync(limit.Token).ConfigureAwait(false) is { IsCompleted: false } read)
            {
                input.AdvanceTo(read.Buffer.End);
            }
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or IOException or InvalidOperationException)
        {
            // The client has not closed in time, or its connection broke, or the server has read its end already and
            // kept the buffer.
        }
    }

    /// <summary>
    /// Wraps both directions of a connection so that Kestrel cannot complete them, which would close the socket.
    /// </summary>
    private sealed class Kept(IDuplexPipe inner) : IDuplexPipe
    {
        public PipeReader Input { get; } = new KeptReader(inner.Input);

        public PipeWriter Output { get; } = new KeptWriter(inner.Output);
    }

    private sealed class KeptReader(PipeReader inner) : PipeReader
    {
        public override void AdvanceTo(SequencePosition consumed) => inner.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
            inner.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => inner.CancelPendingRead();

        public override void Complete(Exception? exception = null) { }

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            inner.ReadAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => inner.TryRead(out result);
    }

    private sealed class KeptWriter(PipeWriter inner) : PipeWriter
    {
        public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

        public override long UnflushedBytes => inner.UnflushedBytes;

        public override void Advance(int bytes) => inner.Advance(bytes);

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null) { }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            inner.FlushAsync(cancellationToken);

        public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);
    }
}
