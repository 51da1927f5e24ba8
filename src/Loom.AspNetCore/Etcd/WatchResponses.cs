using System.IO.Pipelines;
using Grpc.Core;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// The responses of one stream of watches on their way out. Events are written one response after another into the
/// connection's buffer, and leave together: when no more is ready, or
/// <see cref="MaxUnflushed"/> bytes wait. So a burst for many watches is a few packets and not thousands.
/// </summary>
/// <remarks>
/// Events are framed here. gRPC's writer prepares each message for a cancellation, a compression and a flush of its
/// own, and for an event of a few bytes that costs more than the rest of its way.
/// One caller at a time.
/// </remarks>
/// <param name="responses">gRPC's writer: begins the response, and flushes each response.</param>
/// <param name="body">Where it writes to.</param>
internal sealed class WatchResponses(IServerStreamWriter<Wire.WatchResponse> responses, PipeWriter body)
{
    private const long MaxUnflushed = 32 * 1024;

    private long unflushed;

    /// <summary>Something waits for a flush.</summary>
    public bool HasUnflushed => unflushed > 0;

    /// <summary>
    /// Writes, and lets everything go that was written before. The first response of a stream goes this way: it begins
    /// the response.
    /// </summary>
    public Task WriteAsync(Wire.WatchResponse response, CancellationToken cancellationToken)
    {
        unflushed = 0;
        return responses.WriteAsync(response, cancellationToken);
    }

    /// <summary>Writes a response that may wait for more.</summary>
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
