using System.Diagnostics.Metrics;
using Loom.Client.Calls;
using Loom.Client.Protos;
using Loom.Store.Model;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.Client;

/// <summary>The calls of <see cref="ILoomLeases"/> through a server. A lease belongs to the cluster, so any server renews it.</summary>
internal sealed class ClientLeases(CallerCalls calls) : ILoomLeases, IStorePart
{
    public object Shared => calls.Core;

    public StoreHistory History => calls.Core.Servers.History;

    public Meter Meter => calls.Core.Meter;

    public async ValueTask<LeaseGrant> GrantAsync(
        TimeSpan timeToLive,
        long id = 0,
        CancellationToken cancellationToken = default
    )
    {
        // Drawn here, so that each attempt names the same lease.
        Wire.LeaseGrantRequest grant = new()
        {
            ID = id != 0 ? id : LeaseIds.Draw(),
            TTL = (long)Math.Ceiling(timeToLive.TotalSeconds),
        };
        WriteResponse response = await calls
            .WriteAsync(new() { Grant = grant }, cancellationToken)
            .ConfigureAwait(false);
        return new LeaseGrant(new Revision(response.Revision), grant.ID, TimeSpan.FromSeconds(response.GrantedSeconds));
    }

    public async ValueTask<Revision> RevokeAsync(long id, CancellationToken cancellationToken = default) =>
        new(
            (
                await calls.WriteAsync(new() { Revoke = new() { ID = id } }, cancellationToken).ConfigureAwait(false)
            ).Revision
        );

    public async ValueTask<LeaseRenewal> KeepAliveAsync(long id, CancellationToken cancellationToken = default)
    {
        Wire.LeaseKeepAliveResponse response = await calls
            .CallAsync(
                CallKind.Renewal,
                new Wire.LeaseKeepAliveRequest { ID = id },
                static (server, request, options) => server.Data.RenewAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        return new LeaseRenewal(calls.See(response.Header.Revision), id, TimeSpan.FromSeconds(response.TTL));
    }

    public async ValueTask<LeaseState> GetAsync(
        long id,
        bool keys = false,
        CancellationToken cancellationToken = default
    )
    {
        Wire.LeaseTimeToLiveResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new Wire.LeaseTimeToLiveRequest { ID = id, Keys = keys },
                static (server, request, options) =>
                    new Wire.Lease.LeaseClient(server.Invoker).LeaseTimeToLiveAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        return new LeaseState
        {
            Revision = calls.See(response.Header.Revision),
            Id = id,
            Exists = response.GrantedTTL > 0,
            Remaining = TimeSpan.FromSeconds(Math.Max(0, response.TTL)),
            TimeToLive = TimeSpan.FromSeconds(response.GrantedTTL),
            Keys = [.. response.Keys.Select(key => key.Memory)],
        };
    }

    public async ValueTask<LeaseList> ListAsync(CancellationToken cancellationToken = default)
    {
        Wire.LeaseLeasesResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new Wire.LeaseLeasesRequest(),
                static (server, request, options) =>
                    new Wire.Lease.LeaseClient(server.Invoker).LeaseLeasesAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        return new LeaseList(calls.See(response.Header.Revision), [.. response.Leases.Select(lease => lease.ID)]);
    }
}
