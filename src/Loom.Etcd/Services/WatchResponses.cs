using System.IO.Pipelines;
using Grpc.Core;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Writes the responses of one watch stream, and flushes them in batches, so that a burst for many watches is a few
/// packets and not thousands. Events are flushed when no more are ready, or when <see cref="MaxUnflushed"/> bytes wait.
/// </summary>
/// <remarks>Events bypass gRPC's writer and are framed here. That writer prepares each message for a cancellation, a
/// compression and a flush of its own, which for an event of a few bytes costs more than all the rest. Only one caller
/// may use this class at a time.</remarks>
/// <param name="responses">gRPC's writer, which starts the HTTP response, and flushes after each message.</param>
/// <param name="body">The body to which that writer writes.</param>
internal sealed class WatchResponses(IServerStreamWriter<Wire.WatchResponse> responses, PipeWriter body)
{
    private const long MaxUnflushed = 32 * 1024;

    private long unflushed;

    /// <summary>True if responses were written that have not been flushed yet.</summary>
    public bool HasUnflushed => unflushed > 0;

    /// <summary>
    /// Writes a response, and flushes it with all that was written before. The first response of a stream must use this
    /// method, because it starts the HTTP response.
    /// </summary>
    public Task WriteAsync(Wire.WatchResponse response, CancellationToken cancellationToken)
    {
        unflushed = 0;
        return responses.WriteAsync(response, cancellationToken);
    }

    /// <summary>Writes a response without flushing it, unless the unflushed bytes have reached their limit.</summary>
    public Task AddAsync(Wire.WatchResponse response, CancellationToken cancellationToken)
    {
        int bytes = response.CalculateSize();
        GrpcFrame.Write(body, response, bytes);
        unflushed += GrpcFrame.HeaderBytes + bytes;
        return unflushed >= MaxUnflushed ? FlushAsync(cancellationToken) : Task.CompletedTask;
    }

    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        unflushed = 0;
        await body.FlushAsync(cancellationToken);
    }
}
