using Grpc.Core;
using Loom.Client.Protos;

namespace Loom.AspNetCore.Health;

/// <summary>
/// Serves gRPC's standard health service. Like etcd, it knows only the empty service name, which means the whole
/// server.
/// </summary>
internal sealed class GrpcHealthService(HealthProbe probe) : Loom.Client.Protos.Health.HealthBase
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(500);

    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context)
    {
        if (request.Service.Length > 0)
        {
            throw new RpcException(new Status(StatusCode.NotFound, "unknown service"));
        }

        return Task.FromResult(new HealthCheckResponse { Status = Current() });
    }

    /// <summary>
    /// Streams whether the server is serving, at once and at each change, until the client disconnects or the node
    /// stops.
    /// </summary>
    public override async Task Watch(
        HealthCheckRequest request,
        IServerStreamWriter<HealthCheckResponse> responseStream,
        ServerCallContext context
    )
    {
        HealthCheckResponse.Types.ServingStatus sent = HealthCheckResponse.Types.ServingStatus.Unknown;
        using PeriodicTimer timer = new(WatchInterval);
        do
        {
            HealthCheckResponse.Types.ServingStatus now =
                request.Service.Length > 0 ? HealthCheckResponse.Types.ServingStatus.ServiceUnknown : Current();
            if (now != sent)
            {
                await responseStream.WriteAsync(new HealthCheckResponse { Status = now }, context.CancellationToken);
                sent = now;
            }
        } while (!probe.Stopping && await timer.WaitForNextTickAsync(context.CancellationToken));
    }

    private HealthCheckResponse.Types.ServingStatus Current() =>
        probe.Stopping || !probe.IsOpen || probe.Failure is not null
            ? HealthCheckResponse.Types.ServingStatus.NotServing
            : HealthCheckResponse.Types.ServingStatus.Serving;
}
