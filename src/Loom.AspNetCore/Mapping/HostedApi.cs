using Grpc.AspNetCore.Server;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Clients;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Hosting;
using Loom.AspNetCore.Metrics;
using Loom.Store.Apply;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;
using Loom.Store.Model;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Options;

namespace Loom.AspNetCore.Mapping;

/// <summary>
/// Hosts the API of one store inside an application. It has a service container and routes of its own, and the
/// application gets only a plain route in front of each. So the gRPC options and interceptors of Loom and of the
/// application never affect each other.
/// </summary>
internal sealed class HostedApi : IAsyncDisposable
{
    /// <summary>The starts of the routes that are served before the store is open.</summary>
    private static readonly string[] ProbeRoutes =
    [
        "/livez",
        "/readyz",
        "/health",
        "/lb/",
        "/version",
        "/grpc.health.",
    ];

    private readonly ClientEndpoint endpoint;
    private readonly ILoomReplica store;
    private readonly ServiceProvider services;
    private readonly SharedServices shared;
    private readonly CallBodies bodies;
    private readonly CallGate gate;
    private readonly IApiAdapter? adapter;
    private readonly RouteEndpoint[] served;

    public HostedApi(IServiceProvider host, ClientEndpoint endpoint)
    {
        this.endpoint = endpoint;
        store = Stores.Find(host, endpoint.StoreName);
        LoomOptions options = host.GetRequiredService<IOptionsMonitor<LoomOptions>>().Get(endpoint.Key);
        ApiSettings settings = SettingsOf(options) with { Adapter = host.GetKeyedService<IApiAdapter>(endpoint.Key) };
        adapter = settings.Adapter;
        services = CreateServices(host, settings, store);
        services.GetRequiredService<NodeAddresses>().Advertised = options.AdvertiseClientUrls;
        shared = new SharedServices(services);

        // Kestrel does not tell how many of its connections are free, so a limit on them is left to gRPC's.
        IOptions<KestrelServerOptions> kestrel = host.GetRequiredService<IOptions<KestrelServerOptions>>();
        services.GetRequiredService<PostOffer>().HasRoom = () => kestrel.Value.Limits.MaxConcurrentConnections is null;

        RequestBudget budget = services.GetRequiredService<RequestBudget>();
        bodies = services.GetRequiredService<CallBodies>();
        gate = services.GetRequiredService<CallGate>();
        OwnRoutes routes = new(services);
        routes.MapGrpcApi();
        routes.MapHttpApi(store, bodies);
        if (
            host.GetRequiredService<IOptionsMonitor<LoomDashboardOptions>>().Get(endpoint.Key) is { Enabled: true } page
        )
        {
            LoomDashboard.Map(routes, store, [.. page.Hosts], budget);
        }

        served = [.. routes.DataSources.SelectMany(source => source.Endpoints).Cast<RouteEndpoint>()];
    }

    /// <summary>
    /// Adds a route to the application for each route of the API. Each has the <see cref="ClientEndpoint"/> as its
    /// constraint and among its metadata.
    /// </summary>
    public IEndpointConventionBuilder Map(IEndpointRouteBuilder routes)
    {
        // These routes come first on their endpoint, because the application may have a /health too, or a catch-all
        // route. They have no request timeout, because a watch lives for days.
        RouteGroupBuilder group = routes.MapGroup("").WithOrder(-1).WithMetadata(endpoint);
        group.DisableRequestTimeout();
        foreach (RouteEndpoint inner in served)
        {
            RoutePattern pattern = RoutePatternFactory.Parse(
                inner.RoutePattern.RawText!,
                defaults: null,
                parameterPolicies: new RouteValueDictionary { [nameof(ClientEndpoint)] = endpoint }
            );
            string method = inner.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method.FullName ?? "";

            // The dashboard checks the origin of its requests itself.
            RequestDelegate serve =
                pattern.RawText == LoomDashboard.Route
                    ? inner.RequestDelegate!
                    : context => ServeAsync(context, method, inner.RequestDelegate!);
            bool isApi =
                method.Length > 0
                || pattern.RawText == LoomDashboard.Route
                || adapter?.Serves(pattern.RawText!) == true;
            if (!IsProbe(pattern.RawText!))
            {
                serve = OnlyWhenOpen(serve, isCall: isApi && pattern.RawText != LoomDashboard.Route);
            }

            group.Map(pattern, context => AdmitAsync(context, isApi, serve)).WithDisplayName("Loom " + pattern.RawText);
        }

        return group;
    }

    /// <inheritdoc cref="HealthProbe.IsOpen"/>
    public bool IsStoreOpen => services.GetRequiredService<HealthProbe>().IsOpen;

    /// <summary>
    /// Records the bound address, and starts to sample metrics. Call it when the store is open and the server listens.
    /// </summary>
    public void Start()
    {
        services.GetRequiredService<NodeAddresses>().Bound = endpoint.BoundUrl is { } url ? [url] : [];
        services.GetRequiredService<NodeMetrics>().Start();
    }

    /// <summary>
    /// Makes the facts and certificates of the client port available to the doctor. Call it when the store is open.
    /// </summary>
    public void RegisterDoctorHandlers(Func<PortReport> facts, Func<IReadOnlyList<CertificateReport>> certificates) =>
        services.GetRequiredService<ClientPort>().Start(facts, certificates);

    public ValueTask DisposeAsync() => services.DisposeAsync();

    private static ApiSettings SettingsOf(LoomOptions options) =>
        new(
            options.DataDirectory,
            options.ElectionTimeout,
            new ApiLimits
            {
                MaxTxnOperations = options.MaxTransactionOperations,
                MaxRequestBytes = options.MaxRequestBytes,
            }
        );

    private static ServiceProvider CreateServices(IServiceProvider host, ApiSettings settings, ILoomReplica store)
    {
        // The host's objects are added as instances, which this container does not dispose of.
        ServiceCollection own = new();
        own.AddSingleton<ILoggerFactory>(new CallLog(host.GetRequiredService<ILoggerFactory>()));
        own.AddSingleton(host.GetRequiredService<IHostApplicationLifetime>());
        own.AddLogging();
        own.AddApi(settings, () => store);

        // gRPC's catch-all routes for unknown services would take the calls of the application's own services.
        own.Configure<GrpcServiceOptions>(grpc => grpc.IgnoreUnknownServices = true);
        return own.BuildServiceProvider();
    }

    private static bool IsProbe(string route) =>
        ProbeRoutes.Any(probe => route.StartsWith(probe, StringComparison.Ordinal));

    /// <summary>
    /// Refuses the requests of a route while the store is not open. They do not wait, because a client that is refused
    /// tries the next member at once.
    /// </summary>
    /// <param name="serve">Serves the route.</param>
    /// <param name="isCall">True for gRPC and the JSON gateway, and false for a page.</param>
    private RequestDelegate OnlyWhenOpen(RequestDelegate serve, bool isCall) =>
        context =>
        {
            if (store.WhyNotOpen() is not { } progress)
            {
                return serve(context);
            }

            return isCall
                ? gate.RefuseAsync(context, GrpcErrors.From(NodeErrors.StillOpening(progress)))
                : HealthEndpoints.WriteTextAsync(context, StatusCodes.Status503ServiceUnavailable, progress + "\n");
        };

    /// <summary>
    /// Passes a request through the gate. Probes and metrics show no keys, so they need no protection.
    /// </summary>
    private Task AdmitAsync(HttpContext context, bool isApi, RequestDelegate serve)
    {
        // This is checked for each call, because users are replicated state, and can be disabled at any time.
        LoomStateMachine? state = IsStoreOpen ? ((LoomStore)store).Replica.Machine : null;
        if (
            isApi
            && endpoint.IsUntrusted(context)
            && state is not { Current.Auth.State.IsEnabled: true }
            && !EndpointProtection.HasPolicy(context.GetEndpoint()!.Metadata)
        )
        {
            // A member without data cannot tell yet, so its clients must try again or go to another one.
            bool canTell = state is { IsAwaited: false };
            return gate.RefuseAsync(
                context,
                canTell ? EndpointProtection.NoAuthorization() : GrpcErrors.Refused(LoomErrorCode.NotInitialized)
            );
        }

        return state is not null ? gate.RunAsync(context, serve) : gate.RunBeforeOpenAsync(context, serve);
    }

    private async Task ServeAsync(HttpContext context, string method, RequestDelegate serve)
    {
        // Refuse web pages, because a browser sends a POST to any address that a page names, with the user's cookies.
        if (BrowserPage.HasSent(context.Request, context.Request.Headers.Origin.ToString()))
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            await context
                .Response.WriteAsync("Pages in a browser may not call Loom's API. Call it from a server.\n")
                .ConfigureAwait(false);
            return;
        }

        if (method.StartsWith("/loom.v1.Data/", StringComparison.Ordinal) && PostResponse.IsExpected(context.Request))
        {
            await services.GetRequiredService<PostedCalls>().ServeAsync(context, method).ConfigureAwait(false);
            return;
        }

        // Turn Kestrel's min data rate off, because the body of a quiet watch stays open and silent. A request that has
        // started to arrive has a timeout of its own.
        if (context.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate)
        {
            rate.MinDataRate = null;
        }

        IServiceProvidersFeature? ofApplication = context.Features.Get<IServiceProvidersFeature>();
        context.Features.Set<IServiceProvidersFeature>(shared);
        try
        {
            await bodies.RunAsync(context, method, serve).ConfigureAwait(false);
        }
        finally
        {
            context.Features.Set(ofApplication);
        }
    }

    /// <summary>A route builder that collects the API's routes apart from those of the application.</summary>
    private sealed class OwnRoutes(IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(services);
    }
}
