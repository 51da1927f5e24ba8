using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Counting;
using Loom.AspNetCore.Health;
using Loom.Client.Protos;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Raft.Model;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Serves loom.v1.Data, the gRPC service that Loom.Client calls. Each call goes through the caller's view of the store,
/// which checks the caller's rights.
/// </summary>
internal sealed class DataService(
    ILoomReplica store,
    Callers callers,
    ResponseBudget responses,
    NodeAddresses addresses,
    OpenStreams streams,
    HealthProbe health,
    ClientPositions positions,
    CallMetrics metrics,
    PostOffer posts,
    TimeSpan electionTimeout
) : Data.DataBase
{
    private readonly DataOperations operations = new(responses);

    public override Task<HelloResponse> Hello(HelloRequest request, ServerCallContext context)
    {
        LoomStatus status = store.Status;
        RaftNodeStatus raft = status.Raft;
        HelloResponse hello = new()
        {
            ClusterId = raft.ClusterId,
            CopyOf = store.Lineage().CopyOf,
            Datacenter = status.Listed.Find(raft.MemberId)?.Datacenter ?? raft.ObserverDatacenter ?? "",
            Ready = health.Refusal is null,
            ElectionTimeoutMs = (uint)electionTimeout.TotalMilliseconds,
            FeatureLevel = FeatureLevel.Newest,
            PostOffer = posts.Current,
            Members =
            {
                from member in status.Listed.Members
                from url in addresses.Of(member, raft)
                select new MemberAddress { Datacenter = member.Datacenter, ClientUrl = url },
            },
        };
        if (StoreTime.IsAgreed(store.Time))
        {
            hello.DateMicros = (store.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        }

        Lineage lineage = store.Lineage();
        if (lineage.Cluster == raft.ClusterId)
        {
            Relate(hello, lineage.Ancestry, AncestryOf(request));
        }

        return Task.FromResult(hello);
    }

    public override async Task<IdentifyResponse> Identify(IdentifyRequest request, ServerCallContext context)
    {
        ILoomReplica caller = request.Root ? await callers.RequireRootAsync(context) : callers.For(context);
        return new IdentifyResponse { User = await caller.Auth.RequireUserAsync(CancellationToken.None) ?? "" };
    }

    public override async Task<InfoResponse> Info(InfoRequest request, ServerCallContext context)
    {
        ILoomReplica caller = await callers.RequireUserAsync(context);
        await caller.ReachAsync(new Revision(request.MinRevision), context.CancellationToken);
        StoreInfo info = await caller.GetInfoAsync(context.CancellationToken);
        return new InfoResponse
        {
            Revision = info.Revision.Number,
            Epoch = info.Epoch,
            ClusterMicroseconds = info.ClusterTime.Ticks / TimeSpan.TicksPerMicrosecond,
            HasQuorum = info.HasQuorum,
            PausedAfterRestore = info.IsPausedAfterRestore,
            QuotaBytes = info.QuotaBytes,
        };
    }

    public override async Task<RevisionAtResponse> RevisionAt(RevisionAtRequest request, ServerCallContext context)
    {
        long date = Math.Clamp(request.Date, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
        Revision revision = await callers
            .For(context)
            .RevisionAtAsync(DateTimeOffset.FromUnixTimeMilliseconds(date), context.CancellationToken);
        return new RevisionAtResponse { Revision = revision.Number };
    }

    public override async Task<TimeOfResponse> TimeOf(TimeOfRequest request, ServerCallContext context) =>
        await callers.For(context).TimeOfAsync(new Revision(request.Revision), context.CancellationToken) is { } time
            ? new TimeOfResponse { Date = time.ToUnixTimeMilliseconds() }
            : new TimeOfResponse();

    public override Task<ReadResponse> Read(ReadRequest request, ServerCallContext context) =>
        operations.ReadAsync(callers.For(context), request, context);

    public override async Task<OpenSessionResponse> OpenSession(OpenSessionRequest request, ServerCallContext context)
    {
        Account from = Account.OfAddress(context.GetHttpContext().Connection.RemoteIpAddress);
        return new()
        {
            Session = await callers.For(context).OpenSessionAsync(request.Secret.Memory, $"{from.Network}"),
        };
    }

    public override Task<WriteResponse> Write(WriteRequest request, ServerCallContext context) =>
        operations.WriteAsync(callers.For(context), request, context);

    public override Task Batch(
        BatchRequest request,
        IServerStreamWriter<BatchResponse> responseStream,
        ServerCallContext context
    )
    {
        DataBatch batch = new(callers.For(context), context, responses, metrics);
        return batch.RunAsync(request, responseStream, positions.After);
    }

    public override async Task<PaceResponse> Pace(PaceRequest request, ServerCallContext context)
    {
        ILoomReplica caller = await callers.RequireUserAsync(context);
        TimeSpan allowed = await caller.AskPaceAsync(context.CancellationToken);
        return new PaceResponse { AllowedMicroseconds = allowed.Ticks / TimeSpan.TicksPerMicrosecond };
    }

    public override async Task<CursorKeyResponse> CursorKey(CursorKeyRequest request, ServerCallContext context)
    {
        ILoomReplica caller = await callers.RequireUserAsync(context);
        byte[] key = await caller.GetCursorKeyAsync(request.Map, context.CancellationToken);
        return new CursorKeyResponse { Key = Google.Protobuf.ByteString.CopyFrom(key) };
    }

    public override async Task<RenewResponse> Renew(RenewRequest request, ServerCallContext context)
    {
        LeaseRenewal lease = await callers
            .For(context)
            .Leases.HeartbeatAsync(new LeaseId(request.Lease), request.SilenceMs, CancellationToken.None);
        return new RenewResponse { Revision = lease.Revision.Number, Seconds = (long)lease.TimeToLive.TotalSeconds };
    }

    public override async Task<GetLeaseResponse> GetLease(GetLeaseRequest request, ServerCallContext context)
    {
        LeaseState lease = await callers
            .For(context)
            .Leases.GetAsync(new LeaseId(request.Lease), request.IncludeKeys, CancellationToken.None);
        return new GetLeaseResponse
        {
            Revision = lease.Revision.Number,
            Exists = lease.Exists,
            RemainingSeconds = (long)lease.Remaining.TotalSeconds,
            GrantedSeconds = (long)lease.TimeToLive.TotalSeconds,
            Keys = { lease.Keys.Select(UnsafeByteOperations.UnsafeWrap) },
        };
    }

    public override async Task<ListLeasesResponse> ListLeases(ListLeasesRequest request, ServerCallContext context)
    {
        LeaseList list = await callers.For(context).Leases.ListAsync(CancellationToken.None);
        return new ListLeasesResponse
        {
            Revision = list.Revision.Number,
            Leases = { list.Ids.Select(id => id.Number) },
        };
    }

    public override Task Watch(
        WatchRequest request,
        IServerStreamWriter<WatchNews> responseStream,
        ServerCallContext context
    ) =>
        streams.RunAsync(context, async ending =>
            await DataWatch.RunAsync(
                await callers.RequireUserAsync(context),
                CallTicket.Of(context.GetHttpContext()),
                request,
                responseStream,
                ending.Token
            )
        );

    /// <summary>
    /// Adds this cluster's ancestry to the response, and whether this cluster continues the client's, as a restored one
    /// does (rule H2).
    /// </summary>
    private static void Relate(HelloResponse hello, Ancestry own, Ancestry? theirs)
    {
        WireWriter bytes = new();
        own.Encode(bytes);
        hello.Ancestry = ByteString.CopyFrom(bytes.Written);
        if (theirs is not null && theirs.Cluster != own.Cluster)
        {
            hello.Continues = own.Continues(theirs);
            hello.WhyNot = hello.Continues ? "" : own.WhyNot(theirs);
        }
    }

    private static Ancestry? AncestryOf(HelloRequest request)
    {
        try
        {
            WireReader reader = new(request.Ancestry.Span);
            return request.Ancestry.IsEmpty ? null : Ancestry.Decode(ref reader);
        }
        catch (WireException)
        {
            throw new LoomException(LoomErrorCode.InvalidRequest, "The request holds no ancestry of a cluster.");
        }
    }
}
