using System.IO.Pipelines;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// etcd's Lease: each method is one translation and one call; any member responds, and renewals of all streams of this
/// one go into the log together.
/// </summary>
internal sealed class LeaseService(Callers callers, HeaderSource headers, OpenStreams streams) : Wire.Lease.LeaseBase
{
    /// <summary>More than the store grants, and not more than a span of time holds.</summary>
    private static readonly long MostSeconds = (long)TimeSpan.MaxValue.TotalSeconds;

    /// <summary>Renewals of one stream that are under way; who sends more waits until a response has gone out.</summary>
    private const int MaxPipelined = 1024;

    private static readonly WriteOptions Unflushed = new(WriteFlags.BufferHint);

    public override async Task<Wire.LeaseGrantResponse> LeaseGrant(
        Wire.LeaseGrantRequest request,
        ServerCallContext context
    )
    {
        LeaseGrant lease = await callers
            .For(context)
            .Leases.GrantAsync(
                TimeSpan.FromSeconds(Math.Clamp(request.TTL, 0, MostSeconds)),
                new LeaseId(request.ID),
                CancellationToken.None
            );
        return new Wire.LeaseGrantResponse
        {
            Header = headers.At(lease.Revision),
            ID = lease.Id.Number,
            TTL = (long)lease.TimeToLive.TotalSeconds,
        };
    }

    public override async Task<Wire.LeaseRevokeResponse> LeaseRevoke(
        Wire.LeaseRevokeRequest request,
        ServerCallContext context
    )
    {
        return new Wire.LeaseRevokeResponse
        {
            Header = headers.At(
                await callers.For(context).Leases.RevokeAsync(new LeaseId(request.ID), CancellationToken.None)
            ),
        };
    }

    /// <summary>
    /// One response per request, in their order; many may be under way at a time. A half-close ends the stream once all
    /// have their responses (unlike a watch's). A renewal that fails ends it with the error, as etcd's does:
    /// the client then looks for another member, and its leases live on until they are due.
    /// </summary>
    public override Task LeaseKeepAlive(
        IAsyncStreamReader<Wire.LeaseKeepAliveRequest> requestStream,
        IServerStreamWriter<Wire.LeaseKeepAliveResponse> responseStream,
        ServerCallContext context
    )
    {
        PipeWriter body = context.GetHttpContext().Response.BodyWriter;
        return streams.RunAsync(context, ending =>
            KeepAliveAsync(callers.For(context), requestStream, responseStream, body, ending)
        );
    }

    public override async Task<Wire.LeaseTimeToLiveResponse> LeaseTimeToLive(
        Wire.LeaseTimeToLiveRequest request,
        ServerCallContext context
    )
    {
        LeaseState lease = await callers
            .For(context)
            .Leases.GetAsync(new LeaseId(request.ID), request.Keys, CancellationToken.None);
        Wire.LeaseTimeToLiveResponse response = new()
        {
            Header = headers.At(lease.Revision),
            ID = lease.Id.Number,
            TTL = -1,
        };
        if (lease.Exists)
        {
            response.TTL = (long)lease.Remaining.TotalSeconds;
            response.GrantedTTL = (long)lease.TimeToLive.TotalSeconds;
            response.Keys.Add(lease.Keys.Select(UnsafeByteOperations.UnsafeWrap));
        }

        return response;
    }

    public override async Task<Wire.LeaseLeasesResponse> LeaseLeases(
        Wire.LeaseLeasesRequest request,
        ServerCallContext context
    )
    {
        LeaseList list = await callers.For(context).Leases.ListAsync(CancellationToken.None);
        Wire.LeaseLeasesResponse response = new() { Header = headers.At(list.Revision) };
        response.Leases.Add(list.Ids.Select(id => new Wire.LeaseStatus { ID = id.Number }));
        return response;
    }

    private async Task KeepAliveAsync(
        ILoomReplica store,
        IAsyncStreamReader<Wire.LeaseKeepAliveRequest> requests,
        IServerStreamWriter<Wire.LeaseKeepAliveResponse> responses,
        PipeWriter body,
        CancellationTokenSource ending
    )
    {
        Channel<Task<LeaseRenewal>> results = Channel.CreateBounded<Task<LeaseRenewal>>(
            new BoundedChannelOptions(MaxPipelined) { SingleReader = true, SingleWriter = true }
        );
        Task reading = ReadAsync(store, requests, results.Writer, ending.Token);
        try
        {
            await SendAsync(results.Reader, responses, body, ending.Token);
            ending.Token.ThrowIfCancellationRequested();
        }
        finally
        {
            await ending.CancelAsync();
            await reading;
        }
    }

    /// <summary>
    /// What one log entry renewed is sent back in one packet, as far as it is next in order: nothing is held back for an
    /// response that is not there yet.
    /// </summary>
    private async Task SendAsync(
        ChannelReader<Task<LeaseRenewal>> results,
        IServerStreamWriter<Wire.LeaseKeepAliveResponse> responses,
        PipeWriter body,
        CancellationToken ending
    )
    {
        responses.WriteOptions = Unflushed;
        while (await results.WaitToReadAsync(ending))
        {
            bool isHeldBack = false;
            while (results.TryRead(out Task<LeaseRenewal>? result))
            {
                if (isHeldBack && !result.IsCompleted)
                {
                    await body.FlushAsync(ending);
                }

                LeaseRenewal lease = await result.WaitAsync(ending);

                // Of a lease that is gone the field is absent, in JSON too: clients take anything else there for a
                // lease that lives.
                Wire.LeaseKeepAliveResponse response = new()
                {
                    Header = headers.At(lease.Revision),
                    ID = lease.Id.Number,
                    TTL = (long)lease.TimeToLive.TotalSeconds,
                };
                await responses.WriteAsync(response, ending);
                isHeldBack = true;
            }

            await body.FlushAsync(ending);
        }
    }

    /// <summary>
    /// Asks for each renewal as its request comes; never throws: what is wrong goes to the reader of the responses.
    /// </summary>
    private static async Task ReadAsync(
        ILoomReplica store,
        IAsyncStreamReader<Wire.LeaseKeepAliveRequest> requests,
        ChannelWriter<Task<LeaseRenewal>> results,
        CancellationToken cancellationToken
    )
    {
        try
        {
            while (await requests.MoveNext(cancellationToken))
            {
                // Not with the stream's token: the renewal is on its way, and each such wait would cost more than the
                // rest of it.
                Task<LeaseRenewal> result = store.Leases.KeepAliveAsync(
                    new LeaseId(requests.Current.ID),
                    CancellationToken.None
                );
                await results.WriteAsync(result, cancellationToken);
            }

            results.Complete();
        }
        // A client that goes, a connection that breaks, a stream that this side ends: each is the end of the stream.
        catch (Exception exception)
        {
            results.TryComplete(exception is OperationCanceledException ? null : exception);
        }
    }
}
