using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Loom.Server.Hosting;

/// <summary>
/// Restricts the addresses of <c>--listen-metrics-urls</c> to the metrics, the health checks and the version. They
/// exist because Kubernetes probes and scrapers have no certificate, and the client port may ask for one.
/// </summary>
internal static class MetricsPort
{
    private static readonly object Key = new();
    private static readonly string[] Served = ["/metrics", "/health", "/livez", "/readyz", "/version"];

    /// <summary>Returns a connection middleware that marks each connection as one to a metrics address.</summary>
    public static ConnectionDelegate Mark(ConnectionDelegate next) =>
        connection =>
        {
            connection.Items[Key] = Key;
            return next(connection);
        };

    /// <summary>
    /// Responds with 404 if a request at an address of <c>--listen-metrics-urls</c> asks for a path that is not served
    /// there, and passes all other requests on.
    /// </summary>
    public static Task RunAsync(HttpContext context, RequestDelegate next)
    {
        bool isMarked = context.Features.Get<IConnectionItemsFeature>()?.Items.ContainsKey(Key) == true;
        if (!isMarked || Served.Any(path => context.Request.Path.StartsWithSegments(path, StringComparison.Ordinal)))
        {
            return next(context);
        }

        context.Response.StatusCode = StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }
}
