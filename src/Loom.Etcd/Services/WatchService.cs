using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's Watch service. Each call is one stream with any number of watches, and lasts until its client leaves
/// or the node stops.
/// </summary>
internal sealed class WatchService(
    ILoomReplica store,
    Callers callers,
    HeaderSource headers,
    ApiLimits limits,
    OpenStreams streams
) : Wire.Watch.WatchBase
{
    public override Task Watch(
        IAsyncStreamReader<Wire.WatchRequest> requestStream,
        IServerStreamWriter<Wire.WatchResponse> responseStream,
        ServerCallContext context
    ) => streams.RunAsync(context, async ending =>
        {
            ILoomReplica caller = callers.For(context);
            await SettleAsync(caller, ending.Token);
            CallTicket? ticket = CallTicket.Of(context.GetHttpContext());
            await using LoomWatchStream watches = caller.OpenWatches(ticket?.Watches);
            using WatchSession session = new(
                store,
                watches,
                headers,
                limits,
                new WatchResponses(responseStream, context.GetHttpContext().Response.BodyWriter),
                ticket
            );
            await session.RunAsync(requestStream, ending);
        });

    /// <summary>
    /// Waits until this member knows the caller's token, which another member may have issued just now, before the
    /// first watch is checked. An invalid token does not end the stream. As in etcd, each watch is refused instead.
    /// </summary>
    private static async Task SettleAsync(ILoomReplica caller, CancellationToken cancellationToken)
    {
        try
        {
            await caller.Auth.RequireUserAsync(cancellationToken);
        }
        catch (LoomException) { }
    }
}
