using Grpc.Reflection;
using Loom.Server.Configuration;
using Loom.Server.Counting;
using Loom.Server.Etcd;
using Loom.Server.Health;
using Loom.Server.Metrics;
using Loom.Store;

namespace Loom.Server.Hosting;

/// <summary>
/// The gRPC services of a node, and what they share. All are singletons: they hold no state of a call, and gRPC would
/// make one for each call otherwise.
/// </summary>
internal static class NodeServices
{
    /// <param name="services">The host's.</param>
    /// <param name="settings">The node's.</param>
    /// <param name="store">
    /// Called once the store is open. The store is no service itself: the host would dispose of it.
    /// </param>
    public static void AddNode(this IServiceCollection services, ServeSettings settings, Func<ILoomStore> store)
    {
        CallMetrics calls = new(settings.ExtensiveMetrics);
        services.AddSingleton(calls);
        services.AddSingleton(settings.Limits);
        services.AddSingleton(new NodeAddresses());
        services.AddSingleton(new AnswerRoom(settings.Limits.AnswerMemoryBytes, settings.Limits.TurnPatience));
        if (settings.SignedTokens is { } signed)
        {
            services.AddSingleton(signed);
        }

        services.AddSingleton(_ => new HealthProbe(store()));
        services.AddSingleton(_ => new HeaderSource(store()));
        services.AddSingleton(_ => new FormationGate(store(), settings.Store.ElectionTimeout));
        services.AddSingleton(_ => new NodeMetrics(store(), settings.Store.Name, calls));
        services.AddSingleton(_ => new Callers(store(), settings.SignedTokens));
        services.AddSingleton<EtcdCalls>();
        services.AddSingleton<LeaderLoss>();
        services.AddSingleton<OpenStreams>();
        services.AddSingleton<SharedClaims>();
        services.AddSingleton<RefusedLogins>();

        services.AddSingleton<KvService>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<WatchService>(provider, store()));
        services.AddSingleton<LeaseService>();
        services.AddSingleton<LockService>();
        services.AddSingleton<ElectionService>();
        services.AddSingleton<MaintenanceService>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ClusterService>(provider, store()));
        services.AddSingleton<AuthService>();
        services.AddSingleton<ClusterStatusService>();
        services.AddSingleton<GrpcHealthService>();
        services.AddSingleton(new ReflectionServiceImpl(GrpcServices.All));
        services.AddSingleton(new ReflectionV1ServiceImpl(GrpcServices.All));
        services.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = settings.Limits.MaxMessageBytes;
            options.MaxSendMessageSize = null;
            options.Interceptors.Add<EtcdCalls>();
        });
    }

    /// <summary>Needs no store yet: a service is made for its first call.</summary>
    public static void MapNode(this IEndpointRouteBuilder routes)
    {
        routes.MapGrpcService<KvService>();
        routes.MapGrpcService<WatchService>();
        routes.MapGrpcService<LeaseService>();
        routes.MapGrpcService<LockService>();
        routes.MapGrpcService<ElectionService>();
        routes.MapGrpcService<MaintenanceService>();
        routes.MapGrpcService<ClusterService>();
        routes.MapGrpcService<AuthService>();
        routes.MapGrpcService<ClusterStatusService>();
        routes.MapGrpcService<GrpcHealthService>();
        routes.MapGrpcService<ReflectionServiceImpl>();
        routes.MapGrpcService<ReflectionV1ServiceImpl>();
    }
}
