using Grpc.Core;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>etcd's Watch: a call is one stream of watches, until its client goes or the node stops.</summary>
internal sealed class WatchService(
    ILoomReplica store,
    Callers callers,
    HeaderSource headers,
    EtcdLimits limits,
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
            await using LoomWatchStream watches = caller.OpenWatches();
            using WatchSession session = new(
                store,
                watches,
                headers,
                limits,
                new WatchResponses(responseStream, context.GetHttpContext().Response.BodyWriter)
            );
            await session.RunAsync(requestStream, ending);
        });

    /// <summary>
    /// A token that another member gave just now is known here before the first watch is checked. One that is wrong is
    /// told each watch, as in etcd, and does not end the stream.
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
