using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>etcd's Maintenance: each method is one translation and one call.</summary>
internal sealed class MaintenanceService(Callers callers, HeaderSource headers, EtcdLimits limits, EtcdVersion version)
    : Wire.Maintenance.MaintenanceBase
{
    /// <summary>Few messages, and none whose bytes are a large object in a .NET client.</summary>
    private const int SnapshotBlobBytes = 80 * 1024;

    /// <summary>Local, like etcd's: a member without a quorum serves it too, and says so among the errors.</summary>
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

        // Go's text of the message, as etcd puts it there.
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
    /// etcd hashes its database file, which no other member has byte by byte; here it is the hash of the history, equal
    /// on all members at one revision.
    /// </summary>
    public override async Task<Wire.HashResponse> Hash(Wire.HashRequest request, ServerCallContext context)
    {
        HashResult result = await callers.For(context).Maintenance.ComputeHashAsync(default, context.CancellationToken);
        return new Wire.HashResponse { Header = headers.At(result.Revision), Hash = result.Hash };
    }

    /// <summary>
    /// Nothing is to be done: space that compaction freed is given back as the node runs. etcd's response has no header
    /// either.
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
    /// Asks through the quorum as etcd does, so that what was raised before the call is in the response.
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
    /// This member's state as one archive (docs/contribute/data-files.md), made while it is sent; one blob is in memory
    /// at a time, and who reads slowly slows only this call down. Like etcd's it is not linearizable, and a member
    /// without a quorum gives what it has. Two at a time.
    /// </summary>
    public override async Task Snapshot(
        Wire.SnapshotRequest request,
        IServerStreamWriter<Wire.SnapshotResponse> responseStream,
        ServerCallContext context
    )
    {
        ILoomReplica store = callers.For(context);
        await using LoomBackupStream backup = (LoomBackupStream)
            await store.Maintenance.OpenBackupAsync(context.CancellationToken);
        byte[] blob = new byte[SnapshotBlobBytes],
            next = new byte[SnapshotBlobBytes];
        int length = await backup.ReadAtLeastAsync(
            blob,
            blob.Length,
            throwOnEndOfStream: false,
            context.CancellationToken
        );
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(
            context.CancellationToken
        );
        while (length > 0)
        {
            // The last message must say so: a client that reads by remaining bytes would end too early, or never.
            int following = await backup.ReadAtLeastAsync(
                next,
                next.Length,
                throwOnEndOfStream: false,
                context.CancellationToken
            );
            long remaining =
                following == 0 ? 0 : Math.Max(following, backup.EstimatedBytes - backup.Position + following);
            await SendAsync(
                responseStream,
                new Wire.SnapshotResponse
                {
                    Blob = UnsafeByteOperations.UnsafeWrap(blob.AsMemory(0, length)),
                    RemainingBytes = (ulong)remaining,
                    Version = version.Storage,
                },
                timeout,
                context.CancellationToken
            );

            // The message has been copied into the response, so its buffer is free.
            (blob, next, length) = (next, blob, following);
        }
    }

    /// <summary>
    /// A reader that has stopped would hold one of two places, and history that compaction should free. Ending the
    /// write resets its stream: it finds the call cancelled.
    /// </summary>
    private async Task SendAsync(
        IServerStreamWriter<Wire.SnapshotResponse> stream,
        Wire.SnapshotResponse message,
        CancellationTokenSource timeout,
        CancellationToken cancellationToken
    )
    {
        timeout.CancelAfter(limits.ResponseTimeout);
        try
        {
            await stream.WriteAsync(message, timeout.Token);
            timeout.CancelAfter(Timeout.Infinite);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RpcException(
                new Status(
                    StatusCode.DeadlineExceeded,
                    $"the snapshot was not read on for {limits.ResponseTimeout.TotalSeconds} s"
                )
            );
        }
    }

    /// <summary>Only the leader hands over, as etcd's; its response has no header.</summary>
    public override async Task<Wire.MoveLeaderResponse> MoveLeader(
        Wire.MoveLeaderRequest request,
        ServerCallContext context
    )
    {
        ILoomReplica store = await callers.RequireRootAsync(context);
        LoomStatus status = store.Status;

        // An observer's store refuses below, with the same code, and names the leader.
        if (status.Raft.Leader != status.Raft.MemberId && !status.Raft.IsObserver)
        {
            throw EtcdError.Refused(LoomErrorCode.NotLeader);
        }

        if (request.TargetID == 0)
        {
            throw EtcdError.Refused(LoomErrorCode.InvalidMember);
        }

        await store.Cluster.TransferLeadershipAsync(new MemberId(request.TargetID), CancellationToken.None);
        return new Wire.MoveLeaderResponse();
    }
}
