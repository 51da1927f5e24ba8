using System.Net;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Hosting;
using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>
/// The middleware that keeps foreign web pages from calling the node. A page may call only if its origin is in
/// <c>--cors</c>. A request without TLS must also name a host in <c>--host-whitelist</c>, which allows all by default.
/// Programs other than browsers send no origin, and need none.
/// </summary>
/// <remarks>
/// The origin is checked before the request runs, for two reasons. A browser sends a simple request (a POST of text) to
/// any address and only hides the response from the page, but by then a write is done. And a page can reach this
/// machine by a name that its own DNS server resolves to it. Those requests carry the page's origin too.
/// </remarks>
internal sealed class CrossOrigin(ServeSettings settings)
{
    private const string Any = "*";

    private readonly bool anyOrigin = settings.Cors.Contains(Any, StringComparer.Ordinal);
    private readonly bool anyHost = settings.HostWhitelist.Contains(Any, StringComparer.Ordinal);

    public Task RunAsync(HttpContext context, RequestDelegate next)
    {
        // Let gRPC pass, but test the protocol as well as the content type. A page can set any content type, but no
        // browser speaks HTTP/2 without TLS, and the list of host names applies only without TLS.
        if (
            HttpProtocol.IsHttp2(context.Request.Protocol)
            && context.Request.ContentType?.StartsWith("application/grpc", StringComparison.Ordinal) == true
        )
        {
            return next(context);
        }

        if (
            !anyHost
            && !context.Request.IsHttps
            && !settings.HostWhitelist.Contains(context.Request.Host.Host, StringComparer.OrdinalIgnoreCase)
        )
        {
            return RefuseAsync(
                context,
                HttpStatusCode.MisdirectedRequest,
                $"The host name '{context.Request.Host.Host}' is not on this node's list. Use TLS, or add the name to --host-whitelist.\n"
            );
        }

        // The dashboard takes requests of its own origin only, whatever --cors says.
        if (settings.EnableDashboard && LoomDashboard.Serves(context.Request.Path))
        {
            return next(context);
        }

        string origin = context.Request.Headers.Origin.ToString();
        string? allowed =
            anyOrigin ? Any
            : settings.Cors.Contains(origin, StringComparer.Ordinal) ? origin
            : null;
        if (allowed is null && BrowserPage.HasSent(context.Request, origin))
        {
            return RefuseAsync(
                context,
                HttpStatusCode.Forbidden,
                "Pages of this origin may not call this node. To let them, add the origin to --cors.\n"
            );
        }

        if (allowed is not null)
        {
            HttpResponse response = context.Response;
            response.Headers.AccessControlAllowOrigin = allowed;
            response.Headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
            response.Headers.AccessControlAllowHeaders = "accept, content-type, authorization";
        }

        return HttpMethods.IsOptions(context.Request.Method) ? Task.CompletedTask : next(context);
    }

    private static Task RefuseAsync(HttpContext context, HttpStatusCode status, string text)
    {
        context.Response.StatusCode = (int)status;
        return context.Response.WriteAsync(text);
    }
}
