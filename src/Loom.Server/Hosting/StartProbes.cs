using System.Net;
using System.Net.Sockets;
using Loom.AspNetCore.Health;
using Loom.Server.Configuration;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// Answers health probes on the http addresses of <c>--listen-metrics-urls</c> while the store opens. It reports the
/// member as live, but not ready.
/// </summary>
/// <remarks>
/// Opening takes long with a large state. A supervisor that killed the member meanwhile would make it start over, again
/// and again. The client port stays closed, because a client that is refused tries the next member at once.
/// </remarks>
internal sealed class StartProbes : IHttpApplication<HttpContext>
{
    private const int MaxConnections = 32;

    private readonly RestoreStatus? restore;

    private StartProbes(RestoreStatus? restore) => this.restore = restore;

    /// <summary>
    /// Serves the probes while the store opens. It returns when the store is open or has failed, and the ports are free
    /// again.
    /// </summary>
    public static async Task ServeUntilAsync(Task opening, ServeSettings settings, RestoreStatus? restore)
    {
        Uri[] urls =
        [
            .. settings
                .ListenMetricsUrls.Select(url => new Uri(url))
                .Where(url => url is { Scheme: "http", Port: > 0 }),
        ];
        if (urls.Length == 0 || opening.IsCompleted)
        {
            return;
        }

        KestrelServerOptions options = new()
        {
            AddServerHeader = false,
            Limits = { MaxConcurrentConnections = MaxConnections },
        };
        foreach (Uri url in urls)
        {
            IPAddress address = url.Host == "localhost" ? IPAddress.Loopback : IPAddress.Parse(url.Host.Trim('[', ']'));
            options.Listen(address, url.Port, listen => listen.Protocols = HttpProtocols.Http1);
        }

        NullLoggerFactory quiet = NullLoggerFactory.Instance;
        using KestrelServer server = new(
            Options.Create(options),
            new SocketTransportFactory(Options.Create(new SocketTransportOptions()), quiet),
            quiet
        );
        try
        {
            await server.StartAsync(new StartProbes(restore), CancellationToken.None);
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            // The node's own server binds the same ports next, and explains the failure.
            return;
        }

        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context)
    {
        // No connection is kept, so none is cut when the node's own server takes over.
        context.Response.Headers.Connection = "close";
        return context.Request.Path.StartsWithSegments("/livez", StringComparison.Ordinal)
            ? HealthEndpoints.WriteTextAsync(context, 200, "ok\n")
            : HealthEndpoints.WriteTextAsync(context, 503, $"{restore?.Text ?? "this member is opening its store"}\n");
    }

    public void DisposeContext(HttpContext context, Exception? exception) { }
}
