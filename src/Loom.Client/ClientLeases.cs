using Loom.Client.Calls;
using Loom.Client.Protos;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Wire = Loom.Client.Protos.Etcd;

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
        Wire.LeaseGrantRequest grant = new()
        {
            ID = id != LeaseId.None ? id.Number : LeaseIds.Draw(),
            TTL = (long)Math.Ceiling(timeToLive.TotalSeconds),
        };
        WriteResponse response = await calls
            .WriteAsync(new() { Grant = grant, LeaseTraits = (int)traits }, cancellationToken)
            .ConfigureAwait(false);
        return new LeaseGrant(
            new Revision(response.Revision),
            new LeaseId(grant.ID),
            TimeSpan.FromSeconds(response.GrantedSeconds)
        );
    }

    public async Task<Revision> RevokeAsync(LeaseId id, CancellationToken cancellationToken = default) =>
        new(
            (
                await calls
                    .WriteAsync(new() { Revoke = new() { ID = id.Number } }, cancellationToken)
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
        Wire.LeaseKeepAliveResponse response = await calls
            .CallAsync(
                call,
                new RenewRequest { Lease = id.Number, SilenceMs = silenceMilliseconds },
                static (server, request, options) => server.Data.RenewAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseRenewal(call.See(response.Header.Revision), id, TimeSpan.FromSeconds(response.TTL));
    }

    public async Task<LeaseState> GetAsync(
        LeaseId id,
        bool includeKeys = false,
        CancellationToken cancellationToken = default
    )
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        Wire.LeaseTimeToLiveResponse response = await calls
            .CallAsync(
                call,
                new Wire.LeaseTimeToLiveRequest { ID = id.Number, Keys = includeKeys },
                static (server, request, options) =>
                    new Wire.Lease.LeaseClient(server.Invoker).LeaseTimeToLiveAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseState
        {
            Revision = call.See(response.Header.Revision),
            Id = id,
            Exists = response.GrantedTTL > 0,
            Remaining = TimeSpan.FromSeconds(Math.Max(0, response.TTL)),
            TimeToLive = TimeSpan.FromSeconds(response.GrantedTTL),
            Keys = [.. response.Keys.Select(key => key.Memory)],
        };
    }

    public async Task<LeaseList> ListAsync(CancellationToken cancellationToken = default)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        Wire.LeaseLeasesResponse response = await calls
            .CallAsync(call, new Wire.LeaseLeasesRequest(), static (server, request, options) =>
                new Wire.Lease.LeaseClient(server.Invoker).LeaseLeasesAsync(request, options)
            )
            .ConfigureAwait(false);
        return new LeaseList(
            call.See(response.Header.Revision),
            [.. response.Leases.Select(lease => new LeaseId(lease.ID))]
        );
    }
}
