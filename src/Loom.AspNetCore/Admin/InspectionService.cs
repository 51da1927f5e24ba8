using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Records;
using Loom.Client.Protos.Admin;
using Loom.Jobs;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Examination, which gathers the reports, metrics and events of all members, and starts and follows an
/// erase. Only root may call it, because the reports hold paths, settings and events.
/// </summary>
internal sealed class InspectionService(Callers callers) : Examination.ExaminationBase
{
    /// <summary>
    /// The max number of events in a response. Older events are left out, and the response says how many.
    /// </summary>
    private const int MaxEvents = 10_000;

    public override async Task<ExamineResponse> Examine(ExamineRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        ClusterReport facts = await GatherAsync(
            store,
            DoctorRpc.Wait(request.WaitMilliseconds),
            context.CancellationToken
        );
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(facts, ClusterReportJson.Default.ClusterReport);
        return new ExamineResponse { Facts = UnsafeByteOperations.UnsafeWrap(json) };
    }

    public override async Task<CollectResponse> Collect(CollectRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        Task<IReadOnlyList<MemberResponse>> metrics = store.Cluster.Rpc.CallAllAsync(
            DoctorRpc.Metrics,
            default,
            DoctorRpc.Wait(request.WaitMilliseconds),
            context.CancellationToken
        );
        IReadOnlyList<LoomEvent> events = await store.Diagnostics.GetEventsAsync(
            DateTimeOffset.UtcNow.AddDays(-1),
            context.CancellationToken
        );
        return new CollectResponse
        {
            Metrics = { (await metrics).Select(Describe) },
            Events = { events.TakeLast(MaxEvents).Select(EventsService.Describe) },
            EventsLeftOut = Math.Max(0, events.Count - MaxEvents),
        };
    }

    /// <summary>Ends the pause that follows a restore.</summary>
    public override async Task<ResumeResponse> Resume(ResumeRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        return new ResumeResponse
        {
            Changed = await store.Maintenance.ResumeAfterRestoreAsync(context.CancellationToken),
        };
    }

    public override async Task<EraseTarget> Erase(EraseRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        (long erased, long began) = await store.Maintenance.BeginEraseAsync(
            new Revision(request.Revision),
            context.CancellationToken
        );
        return new EraseTarget { Revision = erased, Began = began };
    }

    public override async Task<EraseProgressResponse> GetEraseProgress(EraseTarget request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        EraseReport report = await store.GatherEraseAsync(request.Revision, request.Began, context.CancellationToken);
        return new EraseProgressResponse
        {
            Replicas =
            {
                from replica in report.Replicas
                select new ReplicaProgress
                {
                    Name = replica.Name,
                    IsObserver = replica.IsObserver,
                    IsErased = replica.IsErased,
                    Problem = replica.Problem ?? "",
                },
            },
            OtherCopies = { report.OtherCopies },
            IsUnderWay = report.IsUnderWay,
        };
    }

    /// <summary>
    /// Asks all members for their reports, and adds what this replica knows of indexes, queues and subscriptions. The
    /// caller must have checked that the user is root.
    /// </summary>
    internal static async Task<ClusterReport> GatherAsync(ILoomReplica store, TimeSpan wait, CancellationToken stop)
    {
        IReadOnlyList<MemberResponse> responses = await store.Cluster.Rpc.CallAllAsync(
            DoctorRpc.RootReport,
            DoctorRpc.Wait(wait),
            wait,
            stop
        );
        List<IndexReport> indexes = await IndexSurvey.OfAsync(store, store.Time.GetUtcNow(), stop);
        LoomStatus status = store.Status;
        return new ClusterReport
        {
            ClusterId = $"{status.Raft.ClusterId:x}",
            AskedMember = status.Listed.Find(status.Raft.MemberId)?.Name ?? "",
            IsOfObserver = status.Raft.IsObserver,
            Indexes = indexes,
            Updates = await UpdateSurvey.StoppedAsync(store, store.Time.GetUtcNow(), stop),
            Orphans = await OrphanSurvey.OfAsync(store, stop),
            NeedsTwoDatacenters = status.Configuration.Goal == PlacementGoal.TwoDatacenters,
            Queues = await QueueSurvey.OfAllAsync(store, stop),
            Subscriptions = store.Subscriptions(),
            LargestPrefix = await PrefixSurvey.IfNearQuotaAsync(store, stop),
            Members = [.. responses.Select(own => Describe(own, status.Raft))],
        };
    }

    private static ExaminedMember Describe(MemberResponse own, RaftNodeStatus raft)
    {
        Member member = own.Member;
        string name = member.Name.Length > 0 ? member.Name : member.Id.ToString();
        MemberReport? facts = ReportJson.Read(own) is { Activity: not null, Root: not null } whole ? whole : null;
        return new ExaminedMember
        {
            Id = member.Id.ToString(),
            Name = name,
            Datacenter = member.Datacenter,
            Role = member.Role.ToString().ToLowerInvariant(),
            Change = ClusterMember.ChangeOf(member),
            PeerUrls = member.PeerUrls,
            ClientUrls = member.ClientUrls,
            IsHeard = member.Id == raft.MemberId || DoctorRpc.Hears(raft, member.Id),
            Facts = facts,
            Problem = facts is null ? own.Problem ?? $"{name} gave a response that this version cannot read." : null,
        };
    }

    private static CollectedMetrics Describe(MemberResponse response) =>
        new()
        {
            MemberId = response.Member.Id.Value,
            Text = UnsafeByteOperations.UnsafeWrap(response.Bytes),
            Problem = response.Problem ?? "",
        };
}
