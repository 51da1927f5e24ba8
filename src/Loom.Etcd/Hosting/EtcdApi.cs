using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Metrics;
using Loom.Etcd.Gateway;
using Loom.Etcd.Metrics;
using Loom.Etcd.Services;
using Loom.Etcd.Translation;
using Loom.Platform;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Hosting;

/// <summary>Joins etcd's API to the client port, for the node and for an application alike.</summary>
/// <param name="version">The version of etcd that the member reports to clients.</param>
/// <param name="hasGateway">Whether the API is also served as JSON.</param>
internal sealed class EtcdApi(EtcdVersion version, bool hasGateway) : IApiAdapter
{
    /// <summary>How the paths of all calls start: those of the gRPC services, and those of the JSON gateway.</summary>
    private static readonly string[] CallPaths = ["/etcdserverpb.", "/v3lockpb.", "/v3electionpb.", "/v3/", "/v3beta/"];

    private static readonly string[] WritingServices =
    [
        "/etcdserverpb.KV/",
        "/etcdserverpb.Lease/",
        "/etcdserverpb.Auth/",
    ];

    public IReadOnlyList<ServiceDescriptor> Services { get; } =
    [
        Wire.KV.Descriptor,
        Wire.Watch.Descriptor,
        Wire.Lease.Descriptor,
        Wire.Locks.Lock.Descriptor,
        Wire.Election.Descriptor,
        Wire.Maintenance.Descriptor,
        Wire.Cluster.Descriptor,
        Wire.Auth.Descriptor,
    ];

    public void AddServices(IServiceCollection services, Func<ILoomReplica> store)
    {
        services.AddSingleton(version);
        services.AddSingleton<HeaderSource>();
        services.AddSingleton<SharedClaims>();
        services.AddSingleton<ShortCalls>();
        services.AddSingleton<KvService>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<WatchService>(provider, store()));
        services.AddSingleton<LeaseService>();
        services.AddSingleton<LockService>();
        services.AddSingleton<ElectionService>();
        services.AddSingleton<MaintenanceService>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ClusterService>(provider, store()));
        services.AddSingleton<AuthService>();
        services.AddSingleton<JsonGateway>();
        services.AddSingleton<IAdapterMetrics>(provider =>
            ActivatorUtilities.CreateInstance<EtcdMetrics>(provider, store())
        );
    }

    public void MapGrpc(IEndpointRouteBuilder routes)
    {
        routes.MapGrpcService<KvService>();
        routes.MapGrpcService<WatchService>();
        routes.MapGrpcService<LeaseService>();
        routes.MapGrpcService<LockService>();
        routes.MapGrpcService<ElectionService>();
        routes.MapGrpcService<MaintenanceService>();
        routes.MapGrpcService<ClusterService>();
        routes.MapGrpcService<AuthService>();
    }

    public void MapHttp(IEndpointRouteBuilder routes, IReadOnlyList<Endpoint> served)
    {
        string versions =
            $$"""{"etcdserver":"{{version.Server}}","etcdcluster":"{{version.Line}}.0","loom":"{{NodeVersion.Text}}"}""";
        HealthEndpoints.Map(routes, "/version", context =>
            HealthEndpoints.WriteAsync(context, StatusCodes.Status200OK, "application/json", versions)
        );
        if (hasGateway)
        {
            JsonGateway gateway = routes.ServiceProvider.GetRequiredService<JsonGateway>();
            gateway.Map(routes);
            gateway.Bind(served);
        }
    }

    // Routing ignores the case of a path.
    public bool Serves(string path) =>
        CallPaths.Any(start => path.StartsWith(start, StringComparison.OrdinalIgnoreCase));

    public bool IsWrite(string method) =>
        method != "/etcdserverpb.KV/Range"
        && WritingServices.Any(service => method.StartsWith(service, StringComparison.Ordinal));

    public string? TokenOf(IHeaderDictionary headers) => GatewayContext.MetadataTokenOf(headers);

    public RpcException? ErrorOf(string method, LoomException error) =>
        Serves(method) ? CallError.From(method, error) : null;

    public RpcException Reword(string path, RpcException error) =>
        error switch
        {
            CallRefusedException refusal when Serves(path) => EtcdError.Reword(refusal),

            // Only a transaction has good reasons for many fields, so only it gets etcd's error for too many operations.
            TooManyFieldsException when path == "/etcdserverpb.KV/Txn" => EtcdError.Refused(
                LoomErrorCode.TooManyOperations
            ),
            _ => error,
        };
}
