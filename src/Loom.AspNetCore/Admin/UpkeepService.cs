using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Upkeep, through which <c>loom</c> takes backups, compares hashes, disarms alarms and moves the
/// leadership. The caller's view of the store checks the rights.
/// </summary>
internal sealed class UpkeepService(Callers callers, ApiLimits limits) : Upkeep.UpkeepBase
{
    /// <summary>Hands the leadership to a voter. It refuses unless this member is the leader.</summary>
    /// <param name="root">The view of a caller who is known to be root.</param>
    /// <param name="member">The id of the voter.</param>
    public static Task TransferAsync(ILoomReplica root, ulong member)
    {
        LoomStatus status = root.Status;

        // An observer's store refuses below, with the same code, and names the leader.
        if (status.Raft.Leader != status.Raft.MemberId && !status.Raft.IsObserver)
        {
            throw GrpcErrors.Refused(LoomErrorCode.NotLeader);
        }

        if (member == 0)
        {
            throw GrpcErrors.Refused(LoomErrorCode.InvalidMember);
        }

        return root.Cluster.TransferLeadershipAsync(new MemberId(member), CancellationToken.None);
    }

    public override Task Backup(
        BackupRequest request,
        IServerStreamWriter<BackupChunk> responseStream,
        ServerCallContext context
    ) =>
        BackupChunks.SendAsync(
            callers.For(context),
            responseStream,
            static (blob, remaining) => new BackupChunk { Blob = blob, RemainingBytes = remaining },
            limits.ResponseTimeout,
            context.CancellationToken
        );

    public override async Task<StateHashResponse> Hash(StateHashRequest request, ServerCallContext context)
    {
        ILoomReplica caller = callers.For(context);
        HashResult result = await caller.Maintenance.ComputeHashAsync(
            new Revision(request.Revision),
            context.CancellationToken
        );
        return new StateHashResponse
        {
            Member = caller.Status.Raft.MemberId.Value,
            Hash = result.Hash,
            CompactRevision = result.CompactRevision.Number,
        };
    }

    public override async Task<ListAlarmsResponse> ListAlarms(ListAlarmsRequest request, ServerCallContext context)
    {
        ILoomReplica caller = callers.For(context);
        await caller.ReadBarrierAsync(CancellationToken.None);
        return new ListAlarmsResponse
        {
            Alarms =
            {
                from alarm in caller.Status.Alarms
                select new RaisedAlarm { Kind = (int)alarm.Kind, Member = alarm.MemberId.Value },
            },
        };
    }

    public override async Task<DisarmResponse> Disarm(RaisedAlarm request, ServerCallContext context)
    {
        // The kind is checked before its cast, which could otherwise turn an unknown kind into a valid one.
        if (request.Kind is < 0 or > byte.MaxValue || !Enum.IsDefined((AlarmKind)request.Kind))
        {
            throw new LoomException(
                LoomErrorCode.InvalidRequest,
                $"This member knows no alarm of the kind {request.Kind}. Nothing was applied. Name a newer member with --endpoints."
            );
        }

        await callers
            .For(context)
            .Maintenance.SetAlarmAsync(
                (AlarmKind)request.Kind,
                new MemberId(request.Member),
                false,
                CancellationToken.None
            );
        return new DisarmResponse();
    }

    public override async Task<TransferLeadershipResponse> TransferLeadership(
        TransferLeadershipRequest request,
        ServerCallContext context
    )
    {
        await TransferAsync(await callers.RequireRootAsync(context), request.Member);
        return new TransferLeadershipResponse();
    }
}
