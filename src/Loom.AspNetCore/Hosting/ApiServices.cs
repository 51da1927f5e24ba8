using Grpc.Reflection;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Clients;
using Loom.AspNetCore.Counting;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Metrics;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Registers and maps the services of the API, both for the node and for <c>MapLoom</c>. All are singletons, because
/// they hold no state of a call, and gRPC would otherwise create one for each call.
/// </summary>
internal static class ApiServices
{
    /// <summary>Registers the gRPC services and all that they share.</summary>
    /// <param name="services">The container to add them to.</param>
    /// <param name="settings">The member's settings for the API.</param>
    /// <param name="store">Returns the store, and is called once the store is open. The store is not registered as a
    /// service, because the container would dispose of it.</param>
    public static void AddApi(this IServiceCollection services, ApiSettings settings, Func<ILoomReplica> store)
    {
        CallMetrics calls = new(settings.ExtensiveMetrics);
        services.AddSingleton(calls);
        services.AddSingleton(settings.Limits);
        services.AddSingleton(new NodeAddresses());
        services.AddSingleton(
            new ResponseBudget(settings.Limits.ResponseMemoryBytes, settings.Limits.QueueTimeout)
            {
                LargestBytes = settings.Limits.LargestResponseBytes,
            }
        );
        if (settings.SignedTokens is { } signed)
        {
            services.AddSingleton(_ => signed.By(store().Time));
        }

        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<HealthProbe>(provider, store()));
        services.AddSingleton(_ => new MemberFacts(store()));
        services.AddSingleton(_ => new ClientPositions(store()));
        services.AddSingleton(_ => new FormationGate(store(), settings.ElectionTimeout, settings.Adapter));
        services.AddSingleton(_ => new MeterReadings(settings.DataDirectory));
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<NodeMetrics>(provider, store()));
        services.AddSingleton(provider => new Callers(store(), provider.GetRequiredService<Logins>()));
        services.AddSingleton<CallInterceptor>();
        services.AddSingleton<LeaderLoss>();
        services.AddSingleton<OpenStreams>();
        services.AddSingleton<RefusedLogins>();
        services.AddSingleton(_ => new LoginPace(TimeProvider.System));
        services.AddSingleton<Logins>();
        services.AddSingleton(RequestBudget.For(settings.Limits));
        services.AddSingleton<CallBodies>();

        // The gate also admits calls before the store is open, when no caller can be identified yet.
        services.AddSingleton(provider => new Lazy<Callers>(
            provider.GetRequiredService<Callers>,
            LazyThreadSafetyMode.PublicationOnly
        ));
        services.AddSingleton<CallGate>();

        services.AddSingleton<WritesService>();
        services.AddSingleton<InspectionService>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ClientPort>(provider, store(), settings));
        services.AddSingleton<UpkeepService>();
        services.AddSingleton<UsersService>();
        services.AddSingleton<EventsService>();
        services.AddSingleton<AuditService>();
        services.AddSingleton<ImportService>();
        services.AddSingleton<ClusterStatusService>();
        services.AddSingleton(provider =>
            ActivatorUtilities.CreateInstance<DataService>(provider, store(), settings.ElectionTimeout)
        );
        services.AddSingleton<PostOffer>();
        services.AddSingleton<PostedCalls>();
        services.AddSingleton<GrpcHealthService>();
        services.AddSingleton(new ReflectionServiceImpl(GrpcServices.With(settings.Adapter)));
        services.AddSingleton(new ReflectionV1ServiceImpl(GrpcServices.With(settings.Adapter)));
        if (settings.Adapter is { } adapter)
        {
            services.AddSingleton(adapter);
            adapter.AddServices(services, store);
        }

        services.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = settings.Limits.MaxMessageBytes;
            options.MaxSendMessageSize = null;
            options.Interceptors.Add<CallInterceptor>();
        });
    }

    /// <summary>
    /// Maps all gRPC services. The store need not be open yet, because a service is created at its first call.
    /// </summary>
    public static void MapGrpcApi(this IEndpointRouteBuilder routes)
    {
        routes.MapGrpcService<WritesService>();
        routes.MapGrpcService<InspectionService>();
        routes.MapGrpcService<UpkeepService>();
        routes.MapGrpcService<UsersService>();
        routes.MapGrpcService<EventsService>();
        routes.MapGrpcService<AuditService>();
        routes.MapGrpcService<ImportService>();
        routes.MapGrpcService<ClusterStatusService>();
        routes.MapGrpcService<DataService>();
        routes.MapGrpcService<GrpcHealthService>();
        routes.MapGrpcService<ReflectionServiceImpl>();
        routes.MapGrpcService<ReflectionV1ServiceImpl>();
        routes.ServiceProvider.GetService<IApiAdapter>()?.MapGrpc(routes);
    }

    /// <summary>
    /// Maps the plain HTTP endpoints: health, metrics, probes and those of the adapter. Call it after
    /// <see cref="MapGrpcApi"/>.
    /// </summary>
    /// <param name="routes">The routes to add to. Their service provider must have the services of
    /// <see cref="AddApi"/>.</param>
    /// <param name="store">The store that is served.</param>
    /// <param name="bodies">The middleware for gRPC's bodies, which is told here which methods there are.</param>
    public static void MapHttpApi(this IEndpointRouteBuilder routes, ILoomReplica store, CallBodies bodies)
    {
        HealthProbe health = routes.ServiceProvider.GetRequiredService<HealthProbe>();
        routes.MapHealth(health);
        routes.ServiceProvider.GetRequiredService<NodeMetrics>().Map(routes);
        routes.MapBalancer(new BalancerProbe(store, health));
        Endpoint[] served = [.. routes.DataSources.SelectMany(source => source.Endpoints)];
        IApiAdapter? adapter = routes.ServiceProvider.GetService<IApiAdapter>();
        bodies.Bind(served, GrpcServices.With(adapter));
        adapter?.MapHttp(routes, served);
    }
}
