using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;
using Loom.Store.State;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Import, the member's side of <c>loom import</c>. The store checks that the caller is root.
/// </summary>
internal sealed class ImportService(Callers callers, ApiLimits limits) : Import.ImportBase
{
    public override async Task<ImportStatusResponse> Status(ImportStatusRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        StateGeneration state = await store.Import().StateAsync(context.CancellationToken);
        ImportState? import = state.Import;
        return new()
        {
            Running = import is not null,
            Source = import?.Source ?? 0,
            Run = import?.Run ?? 0,
            NextSub = import?.NextSub ?? 0,
            Revision = state.Revision,
            CompactRevision = state.CompactRevision,
            Keys = state.Index.LiveKeys,
            Leases = state.Leases,
            MaxStepBytes = Math.Min(store.Import().MaxStepBytes, limits.MaxEncodedBytes),
            MaxTxnOps = limits.MaxTxnOperations,
            QuotaBytes = store.Status.QuotaBytes,
            ClusterId = store.Status.Raft.ClusterId,
            UsersEnabled = state.Auth.State.IsEnabled,
            CertifiedUser = store.Import().CertifiedUser ?? "",
        };
    }

    public override async Task<ImportApplyResponse> Apply(ImportApplyRequest request, ServerCallContext context)
    {
        await callers.For(context).Import().ApplyAsync(request.Step.Memory, context.CancellationToken);
        return new();
    }

    public override async Task<ImportKeysResponse> Keys(ImportKeysRequest request, ServerCallContext context)
    {
        List<byte[]> keys = await callers
            .For(context)
            .Import()
            .KeysAsync(request.After.Memory, context.CancellationToken);
        return new() { Keys = { keys.Select(key => UnsafeByteOperations.UnsafeWrap(key)) } };
    }

    public override async Task<ImportHashResponse> Hash(ImportHashRequest request, ServerCallContext context) =>
        new() { Hash = await callers.For(context).Import().HashAboveAsync(request.Above, context.CancellationToken) };
}
