using System.Text.Json;
using Loom.Client.Calls;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Raft;
using Loom.Store;
using Loom.Store.Diagnostics;

namespace Loom.Client;

/// <summary>The calls of <see cref="ILoomMaintenance"/> that do not depend on which server the client has chosen.</summary>
internal sealed class ClientMaintenance(CallerCalls calls) : ILoomMaintenance, IMeasuresJobs
{
    public JobMetrics JobMetrics => calls.Core.JobMetrics;

    public async ValueTask<LoomStatus> StatusAsync(CancellationToken cancellationToken = default)
    {
        ReplicaStatusResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new ReplicaStatusRequest { MinRevision = calls.Core.Seen.Number },
                static (server, request, options) => server.Data.StatusAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        LoomStatus status = JsonSerializer.Deserialize(response.Json.Span, StatusJson.Default.LoomStatus)!;
        calls.See(status.Revision.Number);
        return status with { Client = (Environment.MachineName, calls.Core.Settings.Datacenter ?? "") };
    }

    public async ValueTask<Revision> CompactAsync(
        Revision revision,
        bool physical = false,
        CancellationToken cancellationToken = default
    )
    {
        StoreWrite write = new()
        {
            Compact = new() { Revision = revision.Number, Physical = physical },
        };
        return new Revision((await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false)).Revision);
    }

    public ValueTask<HashResult> HashAsync(
        Revision revision = default,
        CancellationToken cancellationToken = default
    ) => throw CallerCalls.NotSupported("hash the history of a member", "loom member hash");

    public ValueTask<Alarm?> RaiseAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => throw CallerCalls.NotSupported("raise an alarm", "the store of a member");

    public ValueTask<Alarm?> DisarmAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => throw CallerCalls.NotSupported("disarm an alarm", "loom alarm disarm");

    public ValueTask<Stream> OpenBackupAsync(CancellationToken cancellationToken = default) =>
        throw CallerCalls.NotSupported("take a backup", "loom backup");
}
