using Loom.Client.Calls;
using Loom.Client.Protos;
using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Client;

/// <summary>
/// Implements <see cref="ILoomLeases"/> through a server. A lease belongs to the cluster, so any server can renew it.
/// </summary>
internal sealed class ClientLeases(CallerCalls calls) : ILoomLeases
{
    public Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id = default,
        CancellationToken cancellationToken = default
    ) => GrantAsync(timeToLive, id, LeaseTraits.None, cancellationToken);

    public async Task<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        LeaseId id,
        LeaseTraits traits,
        CancellationToken cancellationToken
    )
    {
        // The client chooses the random id, so that each retry names the same lease.
        GrantWrite grant = new()
        {
            Lease = id != LeaseId.None ? id.Number : LeaseIds.Draw(),
            Seconds = (long)Math.Ceiling(timeToLive.TotalSeconds),
            Traits = (int)traits,
        };
        WriteResponse response = await calls
            .WriteAsync(new() { Grant = grant }, cancellationToken)
            .ConfigureAwait(false);
        return new LeaseGrant(
            new Revision(response.Revision),
            new LeaseId(grant.Lease),
            TimeSpan.FromSeconds(response.GrantedSeconds)
        );
    }

    public async Task<Revision> RevokeAsync(LeaseId id, CancellationToken cancellationToken = default) =>
        new(
            (
                await calls
                    .WriteAsync(new() { Revoke = new() { Lease = id.Number } }, cancellationToken)
                    .ConfigureAwait(false)
            ).Revision
        );

    public Task<LeaseRenewal> KeepAliveAsync(LeaseId id, CancellationToken cancellationToken = default) =>
        HeartbeatAsync(id, 0, cancellationToken);

    public async Task<LeaseRenewal> HeartbeatAsync(
        LeaseId id,
        int silenceMilliseconds,
        CancellationToken cancellationToken
    )
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        RenewResponse response = await calls
            .CallAsync(
                call,
                new RenewRequest { Lease = id.Number, SilenceMs = silenceMilliseconds },
                static (server, request, options) => server.Data.RenewAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseRenewal(call.See(response.Revision), id, TimeSpan.FromSeconds(response.Seconds));
    }

    public async Task<LeaseState> GetAsync(
        LeaseId id,
        bool includeKeys = false,
        CancellationToken cancellationToken = default
    )
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        GetLeaseResponse response = await calls
            .CallAsync(
                call,
                new GetLeaseRequest { Lease = id.Number, IncludeKeys = includeKeys },
                static (server, request, options) => server.Data.GetLeaseAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseState
        {
            Revision = call.See(response.Revision),
            Id = id,
            Exists = response.Exists,
            Remaining = TimeSpan.FromSeconds(response.RemainingSeconds),
            TimeToLive = TimeSpan.FromSeconds(response.GrantedSeconds),
            Keys = [.. response.Keys.Select(key => key.Memory)],
        };
    }

    public async Task<LeaseList> ListAsync(CancellationToken cancellationToken = default)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        ListLeasesResponse response = await calls
            .CallAsync(call, new ListLeasesRequest(), static (server, request, options) =>
                server.Data.ListLeasesAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseList(call.See(response.Revision), [.. response.Leases.Select(lease => new LeaseId(lease))]);
    }
}
