using Grpc.Core;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Translation;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's Maintenance service: status, hashes, alarms, snapshots and the transfer of leadership. Each method
/// translates its request into a call of the store.
/// </summary>
internal sealed class MaintenanceService(Callers callers, HeaderSource headers, ApiLimits limits, EtcdVersion version)
    : Wire.Maintenance.MaintenanceBase
{
    /// <summary>
    /// Returns this member's status. As in etcd it is local, so a member without a quorum serves it too, and says so
    /// among the errors.
    /// </summary>
    public override async Task<Wire.StatusResponse> Status(Wire.StatusRequest request, ServerCallContext context)
    {
        LoomStatus status = (await callers.RequireUserAsync(context)).Status;
        Wire.StatusResponse response = new()
        {
            Header = headers.At(status.Revision),
            Version = version.Server,
            DbSize = status.SizeBytes,
            DbSizeInUse = status.SizeInUseBytes,
            Leader = status.Raft.Leader.Value,
            RaftIndex = (ulong)status.Raft.CommitIndex,
            RaftTerm = (ulong)status.Raft.Term,
            RaftAppliedIndex = (ulong)status.Raft.AppliedIndex,
            IsLearner = status.Raft.Role == ReplicaRole.Learner,
            StorageVersion = version.Storage,
            DbSizeQuota = status.QuotaBytes,

            // etcdctl 3.6 reads its fields. No downgrade is ever under way.
            DowngradeInfo = new Wire.DowngradeInfo(),
        };
        if (status.Raft.Leader.IsNone || status.Raft.NoQuorum)
        {
            response.Errors.Add(EtcdError.NoLeader);
        }

        if (status.Raft.Failure is { } failure)
        {
            response.Errors.Add(failure);
        }

        // Each alarm has the text that Go prints for its message, as in etcd.
        response.Errors.Add(
            AlarmTranslation
                .All(status.Alarms)
                .Select(alarm => $"memberID:{alarm.MemberID} alarm:{AlarmTranslation.Name(alarm.Alarm)} ")
        );

        return response;
    }

    public override async Task<Wire.HashKVResponse> HashKV(Wire.HashKVRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        HashResult result = await store.Maintenance.ComputeHashAsync(
            new Revision(request.Revision),
            context.CancellationToken
        );
        return new Wire.HashKVResponse
        {
            Header = headers.At(result.Revision),
            Hash = result.Hash,
            CompactRevision = result.CompactRevision.Number,
            HashRevision = result.HashedRevision.Number,
        };
    }

    /// <summary>
    /// Returns the hash of the history, which is equal on all members at one revision. etcd hashes its database file
    /// instead, which no other member has byte for byte.
    /// </summary>
    public override async Task<Wire.HashResponse> Hash(Wire.HashRequest request, ServerCallContext context)
    {
        HashResult result = await callers.For(context).Maintenance.ComputeHashAsync(default, context.CancellationToken);
        return new Wire.HashResponse { Header = headers.At(result.Revision), Hash = result.Hash };
    }

    /// <summary>
    /// Does nothing but check that the caller is root, because the node returns the space that compaction has freed
    /// while it runs. The response has no header, as in etcd.
    /// </summary>
    public override async Task<Wire.DefragmentResponse> Defragment(
        Wire.DefragmentRequest request,
        ServerCallContext context
    )
    {
        await callers.For(context).Auth.RequireRootAsync(CancellationToken.None);
        return new Wire.DefragmentResponse();
    }

    public override Task<Wire.DowngradeResponse> Downgrade(Wire.DowngradeRequest request, ServerCallContext context) =>
        throw new RpcException(
            new Status(
                StatusCode.Unimplemented,
                "loom: there is no older version that a cluster could be taken back to; backup and restore lead from one version to another"
            )
        );

    /// <summary>
    /// Lists, raises or disarms alarms. As in etcd, a list is read through the quorum, so that it has each alarm that
    /// was raised before the call.
    /// </summary>
    public override async Task<Wire.AlarmResponse> Alarm(Wire.AlarmRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        if (
            request.Action
            is not (Wire.AlarmRequest.Types.AlarmAction.Activate or Wire.AlarmRequest.Types.AlarmAction.Deactivate)
        )
        {
            Revision revision = await store.ReadBarrierAsync(CancellationToken.None);
            return new Wire.AlarmResponse
            {
                Header = headers.At(revision),
                Alarms = { AlarmTranslation.Only(request.Alarm, store.Status.Alarms) },
            };
        }

        Wire.AlarmResponse response = new() { Header = headers.WithoutRevision() };
        bool raises = request.Action == Wire.AlarmRequest.Types.AlarmAction.Activate;
        foreach (AlarmKind kind in AlarmTranslation.Kinds(request.Alarm, raises))
        {
            Alarm? changed = await store.Maintenance.SetAlarmAsync(
                kind,
                new MemberId(request.MemberID),
                raises,
                CancellationToken.None
            );
            response.Header = headers.At(store.Status.Revision);
            if (changed is { } alarm && response.Alarms.Count == 0)
            {
                response.Alarms.Add(AlarmTranslation.Of(alarm));
            }
        }

        return response;
    }

    /// <summary>
    /// Streams this member's state as one backup file. As in etcd the snapshot is not linearizable, so a member without
    /// a quorum sends what it has.
    /// </summary>
    public override Task Snapshot(
        Wire.SnapshotRequest request,
        IServerStreamWriter<Wire.SnapshotResponse> responseStream,
        ServerCallContext context
    ) =>
        BackupChunks.SendAsync(
            callers.For(context),
            responseStream,
            (blob, remaining) =>
                new Wire.SnapshotResponse
                {
                    Blob = blob,
                    RemainingBytes = (ulong)remaining,
                    Version = version.Storage,
                },
            limits.ResponseTimeout,
            context.CancellationToken
        );

    /// <summary>
    /// Transfers leadership to another member. As in etcd, only the leader accepts this call, and the response has no
    /// header.
    /// </summary>
    public override async Task<Wire.MoveLeaderResponse> MoveLeader(
        Wire.MoveLeaderRequest request,
        ServerCallContext context
    )
    {
        await UpkeepService.TransferAsync(await callers.RequireRootAsync(context), request.TargetID);
        return new Wire.MoveLeaderResponse();
    }
}
