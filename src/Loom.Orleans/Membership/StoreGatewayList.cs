using System.Net;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Loom.Orleans.Membership;

/// <summary>
/// Lists the gateways for an Orleans client, which are the active silos that have a port for clients.
/// </summary>
internal sealed class StoreGatewayList(StoreMembershipTable table, IOptions<GatewayOptions> options)
    : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => InitializeGatewayListProviderAsync();

    public Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default) =>
        table.InitializeMembershipTableAsync(false, cancellationToken);

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync();

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken = default) =>
        [
            .. (await table.ReadAllAsync(cancellationToken).ConfigureAwait(false))
                .Members.Select(row => row.Item1)
                .Where(silo => silo is { Status: SiloStatus.Active, ProxyPort: > 0 })
                .Select(silo =>
                    SiloAddress
                        .New(
                            new IPEndPoint(silo.SiloAddress.Endpoint.Address, silo.ProxyPort),
                            silo.SiloAddress.Generation
                        )
                        .ToGatewayUri()
                ),
        ];
}
