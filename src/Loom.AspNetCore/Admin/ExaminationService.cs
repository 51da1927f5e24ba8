using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Admin.Protos;
using Loom.AspNetCore.Etcd;
using Loom.Raft;
using Loom.Store;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// loom.v1.Examination: gathers what the members say of themselves. Paths, settings and events are for root only.
/// </summary>
internal sealed class ExaminationService(Callers callers) : Examination.ExaminationBase
{
    /// <summary>Older events are left out, and the answer says how many.</summary>
    private const int MaxEvents = 10_000;

    public override async Task<GreetResponse> Greet(GreetRequest request, ServerCallContext context)
    {
        RaftNodeStatus raft = (await callers.RequireUserAsync(context).ConfigureAwait(false)).Status.Raft;
        return new GreetResponse
        {
            ClusterId = raft.ClusterId,
            MemberId = raft.MemberId.Value,
            HasData = raft.AppliedIndex > 0 && raft.Role != NodeRole.Learner,
            Problem = raft.Problem ?? "",
        };
    }

    public override async Task<ExamineResponse> Examine(ExamineRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context).ConfigureAwait(false);
        ClusterFacts facts = await GatherAsync(
                store,
                DoctorQuestions.Wait(request.WaitMilliseconds),
                context.CancellationToken
            )
            .ConfigureAwait(false);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(facts, FactsJson.Default.ClusterFacts);
        return new ExamineResponse { Facts = UnsafeByteOperations.UnsafeWrap(json) };
    }

    public override async Task<CollectResponse> Collect(CollectRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireRootAsync(context).ConfigureAwait(false);
        Task<IReadOnlyList<MemberAnswer>> metrics = store.Cluster.Questions.AskAllAsync(
            DoctorQuestions.Metrics,
            default,
            DoctorQuestions.Wait(request.WaitMilliseconds),
            context.CancellationToken
        );
        IReadOnlyList<LoomEvent> events = await store
            .Diagnostics.EventsAsync(DateTimeOffset.UtcNow.AddDays(-1), context.CancellationToken)
            .ConfigureAwait(false);
        return new CollectResponse
        {
            Metrics = { (await metrics.ConfigureAwait(false)).Select(Describe) },
            Events = { events.TakeLast(MaxEvents).Select(Describe) },
            EventsLeftOut = Math.Max(0, events.Count - MaxEvents),
        };
    }

    internal static CollectedEvent Describe(LoomEvent happened) =>
        new()
        {
            UnixMilliseconds = happened.Time.ToUnixTimeMilliseconds(),
            Member = happened.Member,
            Level = happened.Level.ToString(),
            Id = happened.Id,
            Name = happened.Name,
            Text = happened.Text,
        };

    private static async Task<ClusterFacts> GatherAsync(ILoomReplica store, TimeSpan wait, CancellationToken stop)
    {
        MemberQuestions questions = store.Cluster.Questions;
        IReadOnlyList<MemberAnswer>[] answers = await Task.WhenAll(
                questions.AskAllAsync(DoctorQuestions.Member, DoctorQuestions.Wait(wait), wait, stop),
                questions.AskAllAsync(DoctorQuestions.Port, default, wait, stop)
            )
            .ConfigureAwait(false);
        LoomStatus status = store.Status;
        return new ClusterFacts
        {
            ClusterId = $"{status.Raft.ClusterId:x}",
            AskedMember = status.Configuration.Find(status.Raft.MemberId)?.Name ?? "",
            NeedsTwoDatacenters = status.Configuration.Goal == PlacementGoal.TwoDatacenters,
            Members =
            [
                .. answers[0]
                    .Select(own =>
                        Describe(own, answers[1].FirstOrDefault(port => port.Member.Id == own.Member.Id), status.Raft)
                    ),
            ],
        };
    }

    private static ExaminedMember Describe(MemberAnswer own, MemberAnswer? port, RaftNodeStatus raft)
    {
        Member member = own.Member;
        string name = member.Name.Length > 0 ? member.Name : member.Id.ToString();
        MemberFacts? facts = own.Problem is null ? FactsJson.Read(own.Bytes.Span, FactsJson.Default.MemberFacts) : null;
        return new ExaminedMember
        {
            Id = member.Id.ToString(),
            Name = name,
            Datacenter = member.Datacenter,
            Role = member.Role.ToString().ToLowerInvariant(),
            PeerUrls = member.PeerUrls,
            ClientUrls = member.ClientUrls,
            IsHeard = member.Id == raft.MemberId || DoctorQuestions.Hears(raft, member.Id),
            Facts = facts,
            Problem = facts is null ? own.Problem ?? $"{name} gave an answer that this version cannot read." : null,
            Port = port is { Problem: null } ? FactsJson.Read(port.Bytes.Span, FactsJson.Default.PortFacts) : null,
        };
    }

    private static CollectedMetrics Describe(MemberAnswer answer) =>
        new()
        {
            MemberId = answer.Member.Id.Value,
            Text = UnsafeByteOperations.UnsafeWrap(answer.Bytes),
            Problem = answer.Problem ?? "",
        };
}
