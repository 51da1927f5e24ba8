using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd;
using Loom.Client.Protos.Admin;
using Loom.Store;

namespace Loom.AspNetCore.Admin;

/// <summary>loom.v1.Writes: what <c>loom why</c> shows. The store decides who may see the keys.</summary>
internal sealed class WritesService(Callers callers) : Writes.WritesBase
{
    private const int DefaultLimit = 10;

    public override async Task<SlowestWritesResponse> Slowest(SlowestWritesRequest request, ServerCallContext context)
    {
        TimeSpan within = TimeSpan.FromSeconds(request.WithinSeconds);
        if (request.Limit is < 0 or > SlowWrites.MaxCount || within < TimeSpan.Zero || within > SlowWrites.MaxAge)
        {
            throw new RpcException(
                new Status(
                    StatusCode.InvalidArgument,
                    $"Set limit to at most {SlowWrites.MaxCount}, and within_seconds to at most {SlowWrites.MaxAge.TotalSeconds}. Neither may be negative."
                )
            );
        }

        SlowWrites slow = await callers
            .For(context)
            .Diagnostics.SlowestWritesAsync(
                request.Limit == 0 ? DefaultLimit : request.Limit,
                within == TimeSpan.Zero ? null : within,
                context.CancellationToken
            );
        return new SlowestWritesResponse { Writes = { slow.Writes.Select(Describe) }, Problems = { slow.Problems } };
    }

    private static SlowWrite Describe(WriteReport report) =>
        new()
        {
            Member = report.Member,
            Operation = report.Operation,
            Key = ByteString.CopyFrom(report.Key.Span),
            Size = report.Bytes,
            BeganUnixMs = report.Began.ToUnixTimeMilliseconds(),
            DurationMs = report.Duration.TotalMilliseconds,
            Failure = report.Failure ?? "",
            Index = report.Index,
            Term = report.Term,
            Leader = report.Leader,
            Stages = { report.Stages is { } stages ? Describe(stages) : [] },
            Members = { report.Members.Select(Describe) },
            Cause = report.Cause.ToString().ToLowerInvariant(),
            CauseMember = report.CauseMember,
            Explanation = report.Explanation,
            Advice = report.Advice,
            TraceId = report.TraceId ?? "",
        };

    private static SlowWriteStage[] Describe(WriteStages stages) =>
        [
            Stage("election", stages.Election),
            Stage("queue", stages.Queue),
            Stage("forward", stages.Forward),
            Stage("commit", stages.Commit),
            Stage("flush", stages.Flush),
            Stage("apply", stages.Apply),
        ];

    private static SlowWriteStage Stage(string name, TimeSpan took) =>
        new() { Name = name, DurationMs = took.TotalMilliseconds };

    private static SlowWriteMember Describe(MemberWrite member)
    {
        SlowWriteMember described = new()
        {
            Name = member.Name,
            Datacenter = member.Datacenter,
            Role = member.Role.ToString().ToLowerInvariant(),
            Durable = member.IsDurable,
            Problem = member.Problem ?? "",
        };
        Set(member.DurableAfter, ms => described.DurableAfterMs = ms);
        Set(member.AcknowledgedAfter, ms => described.AcknowledgedAfterMs = ms);
        Set(member.Network, ms => described.NetworkMs = ms);
        Set(member.Disk, ms => described.DiskMs = ms);
        return described;
    }

    private static void Set(TimeSpan? time, Action<double> set)
    {
        if (time is { } known)
        {
            set(known.TotalMilliseconds);
        }
    }
}
