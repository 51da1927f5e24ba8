using System.IO.Pipelines;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's Lease service. Each method translates its request into one call of the store. Any member can respond,
/// and the renewals of all streams of this member go into the log together.
/// </summary>
internal sealed class LeaseService(Callers callers, HeaderSource headers, OpenStreams streams) : Wire.Lease.LeaseBase
{
    /// <summary>
    /// The max seconds to which a requested lease TTL is clamped. It is more than the store grants, and still fits a
    /// TimeSpan.
    /// </summary>
    private static readonly long MostSeconds = (long)TimeSpan.MaxValue.TotalSeconds;

    /// <summary>
    /// The max number of renewals under way on one stream. Further requests wait until a response has gone out.
    /// </summary>
    private const int MaxPipelined = 1024;

    /// <summary>The memory of one renewal under way. A stream stays charged for the most that it has had.</summary>
    private const int RenewalBytes = 128;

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
    /// Renews leases, and sends one response for each request, in their order. Many renewals may be under way at a
    /// time.
    /// </summary>
    /// <remarks>Unlike on a watch, a half-close ends the stream once all requests have their responses. A renewal that
    /// fails ends the stream with its error, as in etcd. The client then looks for another member, and its leases live
    /// on until they expire.</remarks>
    public override Task LeaseKeepAlive(
        IAsyncStreamReader<Wire.LeaseKeepAliveRequest> requestStream,
        IServerStreamWriter<Wire.LeaseKeepAliveResponse> responseStream,
        ServerCallContext context
    )
    {
        return streams.RunAsync(context, ending =>
            KeepAliveAsync(callers.For(context), requestStream, responseStream, context.GetHttpContext(), ending)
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
        HttpContext call,
        CancellationTokenSource ending
    )
    {
        Channel<Task<LeaseRenewal>> results = Channel.CreateBounded<Task<LeaseRenewal>>(
            new BoundedChannelOptions(MaxPipelined) { SingleReader = true, SingleWriter = true }
        );
        Task reading = ReadAsync(store, requests, results, CallTicket.Of(call), ending.Token);
        try
        {
            await SendAsync(results.Reader, responses, call.Response.BodyWriter, ending.Token);
            ending.Token.ThrowIfCancellationRequested();
        }
        finally
        {
            await ending.CancelAsync();
            await reading;
        }
    }

    /// <summary>
    /// Sends the results of renewals in order. Those that are ready together, as when one log entry has renewed them,
    /// go in one packet. No response is held back for a later one that is not ready yet.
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

                // For a lease that is gone the TTL is 0, so the field is absent, in JSON too. Clients take any other
                // value for a lease that lives.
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
    /// Reads a client's keep-alive requests, starts each lease renewal as its request arrives, and writes the renewal's
    /// task to <paramref name="results"/>. It never throws, but passes an error to the reader of that channel.
    /// </summary>
    private static async Task ReadAsync(
        ILoomReplica store,
        IAsyncStreamReader<Wire.LeaseKeepAliveRequest> requests,
        Channel<Task<LeaseRenewal>> results,
        CallTicket? ticket,
        CancellationToken cancellationToken
    )
    {
        try
        {
            while (await requests.MoveNext(cancellationToken))
            {
                ticket?.Cover((long)results.Reader.Count * RenewalBytes);

                // The stream's token is not passed. The renewal is on its way anyway, and a cancellable wait would cost
                // more than the rest of it.
                Task<LeaseRenewal> result = store.KeepAliveByIdAsync(new LeaseId(requests.Current.ID));
                await results.Writer.WriteAsync(result, cancellationToken);
            }

            results.Writer.Complete();
        }
        // The stream ends in each case: the client has left, the connection has broken, or this side has cancelled.
        catch (Exception exception)
        {
            results.Writer.TryComplete(exception is OperationCanceledException ? null : exception);
        }
    }
}
